package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/credentials"
	"chronik/protocol/sasl"
)

const userUsage = `chronik-server user COMMAND [OPTIONS]

Manages the users who log in with SCRAM or PLAIN, through the Kafka API of any node.

  create NAME   create a user; without --password-file, a password is generated and printed
  list          list users and their mechanisms
  delete NAME   delete a user and close their connections; their ACLs stay
  logout NAME   close a user's connections on all nodes, however the user has logged in

Options
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  --password-file FILE              file with the new password; /dev/stdin reads it from standard input
  --update                          replace the password if the user exists; open connections stay until logout
  --mechanism NAME                  store only SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)
  --iterations N                    4096 to 16384 (default: 4096)
  -o, --output table|json           output format (default: table)

Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

// userCommand returns the command that manages SCRAM credentials.
func userCommand() *cli.Command {
	sub := func(name, summary, args string, action func(*operator, *cli.Context) error, flags ...cli.Flag) *cli.Command {
		output := &cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table or json"}
		return &cli.Command{
			Name: name, Usage: summary, ArgsUsage: args, Flags: append([]cli.Flag{bootstrapFlag(), output}, flags...),
			OnUsageError: term.WrongUsage, HideHelpCommand: true,
			Action: func(c *cli.Context) error {
				if format := c.String("output"); format != "table" && format != "json" {
					return term.Usage("--output: invalid value %q; use table or json", format)
				}
				if c.Args().Len() != len(strings.Fields(args)) {
					return term.Usage("usage: chronik-server user %s [OPTIONS]", strings.TrimSpace(name+" "+args))
				}
				return operate(c, action)
			},
		}
	}
	return commandGroup("user", "manage users", userUsage,
		sub("create", "create a user", "NAME", (*operator).createUser,
			&cli.StringFlag{Name: "password-file", Usage: "file with the new password"},
			&cli.BoolFlag{Name: "update", Usage: "replace the password if the user exists"},
			&cli.StringFlag{Name: "mechanism", Usage: "SCRAM-SHA-256 or SCRAM-SHA-512"},
			&cli.IntFlag{Name: "iterations", Value: sasl.MinIterations, Usage: "4096 to 16384"}),
		sub("list", "list users", "", (*operator).listUsers),
		sub("delete", "delete a user", "NAME", (*operator).deleteUser),
		sub("logout", "close a user's connections", "NAME", (*operator).logOutUser))
}

// userView is a user in the output of the commands.
type userView struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
	// Password is set only if it was generated.
	Password string `json:"password,omitempty"`

	hashes []sasl.Hash
}

func (u *userView) add(h sasl.Hash) {
	u.hashes, u.Mechanisms = append(u.hashes, h), append(u.Mechanisms, h.String())
}

// users returns those of the named users who exist, or all users.
func (o *operator) users(names ...string) ([]userView, error) {
	if err := o.meet(); err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	ctx, cancel := o.call()
	defer cancel()
	resp, err := req.RequestWith(ctx, o.cl)
	if err == nil {
		err = refusalOf(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read users: %w", err)
	}
	out := []userView{}
	for _, r := range resp.Results {
		if r.ErrorCode == kerr.ResourceNotFound.Code {
			continue
		}
		if err := refusalOf(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, fmt.Errorf("cannot read user %q: %w", r.User, err)
		}
		u := userView{Name: r.User}
		for _, info := range r.CredentialInfos {
			u.add(sasl.Hash(info.Mechanism))
		}
		out = append(out, u)
	}
	return out, nil
}

// alterUser sends one change: a request cannot have two for the same user.
func (o *operator) alterUser(req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	ctx, cancel := o.call()
	defer cancel()
	resp, err := req.RequestWith(ctx, o.cl)
	switch {
	case err != nil:
		return err
	case len(resp.Results) != 1:
		return errors.New("the response has no result")
	case resp.Results[0].ErrorCode == kerr.ResourceNotFound.Code: // deleted by an attempt whose response was lost
		return nil
	}
	return refusalOf(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
}

func (o *operator) deleteCredentials(name string, hashes []sasl.Hash) error {
	for _, h := range hashes {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: int8(h)}}
		if err := o.alterUser(req); err != nil {
			return fmt.Errorf("cannot delete the %s credential of user %q: %w", h, name, err)
		}
	}
	return nil
}

func (o *operator) createUser(c *cli.Context) (err error) {
	u, iterations := userView{Name: c.Args().First()}, c.Int("iterations")
	for _, h := range sasl.Hashes {
		if m := c.String("mechanism"); m == "" || strings.EqualFold(m, h.String()) {
			u.add(h)
		}
	}
	var password string
	switch err = sasl.CheckUserName(u.Name); {
	case err != nil:
		return term.Usage("%v", err)
	case len(u.hashes) == 0:
		return term.Usage("--mechanism: invalid value %q; use SCRAM-SHA-256 or SCRAM-SHA-512", c.String("mechanism"))
	case iterations < sasl.MinIterations || iterations > sasl.MaxIterations:
		return term.Usage("--iterations %d: must be between %d and %d", iterations, sasl.MinIterations, sasl.MaxIterations)
	case c.IsSet("password-file"):
		if password, err = credentials.ReadPassword(c.String("password-file")); err != nil {
			return term.Usage("--password-file: %v", err)
		}
	default:
		password = rand.Text()
		u.Password = password
	}
	old, err := o.users(u.Name)
	if err != nil {
		return err
	}
	verb := "created"
	if len(old) > 0 {
		if verb = "updated"; !c.Bool("update") {
			return fmt.Errorf("user %q exists; add --update to replace the password", u.Name)
		}
	}
	for _, h := range u.hashes {
		if err := o.setPassword(u.Name, h, password, iterations); err != nil {
			return fmt.Errorf("cannot store the %s credential of user %q: %w", h, u.Name, err)
		}
	}
	if len(old) > 0 { // the old password would still work with another mechanism
		stale := slices.DeleteFunc(old[0].hashes, func(h sasl.Hash) bool { return slices.Contains(u.hashes, h) })
		if err := o.deleteCredentials(u.Name, stale); err != nil {
			return err
		}
	}
	return o.showUser(c, verb, u)
}

func (o *operator) setPassword(name string, h sasl.Hash, password string, iterations int) error {
	salt := make([]byte, sasl.SaltSize)
	_, _ = rand.Read(salt) // never fails
	salted, err := h.SaltPassword(password, salt, iterations)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: name, Mechanism: int8(h), Iterations: int32(iterations), Salt: salt, SaltedPassword: salted}}
	return o.alterUser(req)
}

func (o *operator) showUser(c *cli.Context, verb string, u userView) error {
	if c.String("output") == "json" {
		return term.WriteJSONLine(o.out, u)
	}
	text := fmt.Sprintf("%s user %q\n", verb, u.Name)
	if u.Password != "" {
		text += "password: " + u.Password + "\n"
	}
	_, err := fmt.Fprint(o.out, text)
	return err
}

func (o *operator) deleteUser(c *cli.Context) error {
	name := c.Args().First()
	if o.credentials.User == name {
		return fmt.Errorf("user %q is the one that this command logs in as; log in as another user to delete it", name)
	}
	found, err := o.users(name)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("user %q does not exist; see chronik-server user list", name)
	}
	if err := o.confirmOnTerminal(c, fmt.Sprintf("delete user %q and close their connections", name)); err != nil {
		return err
	}
	if err := o.deleteCredentials(name, found[0].hashes); err != nil {
		return err
	}
	return o.showUser(c, "deleted", found[0])
}

func (o *operator) listUsers(c *cli.Context) error {
	all, err := o.users()
	if err != nil {
		return err
	}
	if c.String("output") == "json" {
		return term.WriteJSONLine(o.out, all)
	}
	rows := [][]string{{"USER", "MECHANISMS"}}
	for _, u := range all {
		rows = append(rows, []string{u.Name, strings.Join(u.Mechanisms, ", ")})
	}
	return printRows(o.out, rows)
}
