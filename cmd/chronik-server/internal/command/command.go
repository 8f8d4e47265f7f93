package command

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/internal/numflag"
)

const (
	program        = "chronik-server"
	defaultSeeds   = "localhost:9092"
	defaultTimeout = 30 * time.Second
)

var formats = []string{"table", "json", "yaml"}

// Command describes a command. It has exactly one of Subcommands, Run and Local.
type Command struct {
	Name string
	// Aliases are alternative names of the command, and Spellings are alternative names of its options and arguments.
	Aliases   []string
	Spellings []Spelling
	// Args names the arguments, and so determines their number: REQUIRED [OPTIONAL] REPEATED...
	Args string
	// Summary is one line. Details are further paragraphs of the help.
	Summary, Details string
	// Example is what follows the name in a typical call. Tests run it, so it must have all that is required.
	Example string
	Options []Option
	// Complete offers values for the first argument, or for all if it is repeated.
	Complete NameSource

	Subcommands []Command
	// Run is the action of a client command, which gets the options for connection, credentials, timeout and output.
	Run func(*Run) error
	// Local is the action of a command that connects to no node.
	Local cli.ActionFunc
	// NodeHelp marks a command that starts a node, and returns its help. Its options are not reordered.
	NodeHelp func() string

	// Confirm is the kind of confirmation that Run.Confirm requires.
	Confirm Confirmation
	// Timeout overrides the default of --timeout. If WaitsFor is set, --timeout bounds the wait that it names, not each step.
	Timeout  time.Duration
	WaitsFor string
	// AfterInterrupt tells the user what continues after Ctrl-C, or how to resume.
	AfterInterrupt string
	// FailureCode replaces the exit codes of failures and usage errors. Details must then list the codes.
	FailureCode int
	// IfCutOff applies if no bootstrap server has contact with the metadata quorum.
	IfCutOff admin.Fallback
	// HTTP commands connect to a node's HTTP port, and have no Run.Client.
	HTTP bool
	// OwnLogin commands create their credentials, and take no others.
	OwnLogin bool
	// JSONLine prints JSON on one line.
	JSONLine bool
}

// Find returns a subcommand, or nil.
func (c *Command) Find(name string) *Command {
	if i := slices.Index(c.Names(), name); i >= 0 {
		return &c.Subcommands[i]
	}
	if i := slices.IndexFunc(c.Subcommands, func(sub Command) bool { return slices.Contains(sub.aliases(), name) }); i >= 0 {
		return &c.Subcommands[i]
	}
	return nil
}

// Names returns the names of the subcommands.
func (c *Command) Names() (names []string) {
	for _, sub := range c.Subcommands {
		names = append(names, sub.Name)
	}
	return names
}

// Walk visits all commands below c, parents first, with paths such as "topic create".
func (c *Command) Walk(visit func(path string, c *Command)) {
	for _, sub := range c.Subcommands {
		visit(sub.Name, &sub)
		sub.Walk(func(path string, c *Command) { visit(sub.Name+" "+path, c) })
	}
}

// Build returns the subcommands for the parser. Options store their parsed values, so a tree can parse only one command
// line. If args are given, the commands that they do not name get only a name and a summary, which saves most of Build's
// time.
func (c *Command) Build(args ...string) []*cli.Command { return c.build(program, args) }

func (c *Command) build(path string, args []string) (out []*cli.Command) {
	for _, sub := range c.Subcommands {
		if args != nil && !slices.Contains(args, sub.Name) {
			out = append(out, &cli.Command{Name: sub.Name, Usage: sub.Summary})
			continue
		}
		path := path + " " + sub.Name
		out = append(out, &cli.Command{
			Name: sub.Name, Usage: sub.Summary, Flags: sub.flags(), Subcommands: sub.build(path, args),
			CustomHelpTemplate: sub.help(path), HideHelpCommand: true,
			Action: func(line *cli.Context) error { return sub.withExitCode(sub.execute(line)) },
			OnUsageError: func(line *cli.Context, err error, nested bool) error {
				return sub.withExitCode(term.WrongUsage(line, err, nested))
			},
		})
	}
	return out
}

// options returns all options but the credentials.
func (c *Command) options() []Option {
	if c.Run == nil {
		return c.Options
	}
	all := slices.Clone(c.Options)
	if usage, asks := yesUsage[c.Confirm]; asks {
		all = append(all, Option{Flag: &cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: usage}})
	}
	return append(all, c.server(), String("profile", "NAME", "saved connection options; or set "+profileVariable).
		Completing(profileNames), outputOption(),
		Duration("timeout", cmp.Or(c.Timeout, defaultTimeout), "how long to wait for "+cmp.Or(c.WaitsFor, "each step")))
}

func outputOption() Option {
	output := &cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: formats[0], Usage: "output format"}
	return Option{Flag: output, value: strings.Join(formats, "|"), fallback: output.Value}
}

// server returns the option that says where to connect.
func (c *Command) server() Option {
	if c.HTTP {
		return StringOr("metrics-server", "HOST:PORT", "localhost:9093", "metrics address of the node")
	}
	return StringOr("bootstrap-server", "HOST:PORT[,…]", defaultSeeds,
		"Kafka addresses of one or more running nodes; or set "+serverVariable)
}

func (c *Command) takesCredentials() bool { return c.Run != nil && !c.OwnLogin }

func (c *Command) flags() (flags []cli.Flag) {
	for _, o := range c.options() {
		flags = append(flags, o.Flag)
	}
	if c.takesCredentials() {
		flags = append(flags, credentials.Flags()...)
	}
	return numflag.Wrap(flags)
}

func (c *Command) execute(line *cli.Context) error {
	n, most := line.NArg(), len(strings.Fields(c.Args))
	least := most - strings.Count(c.Args, "[")
	switch names := strings.Join(c.Names(), ", "); {
	case names != "" && n == 0:
		return term.Usage("missing command for %s; available: %s", c.Name, names)
	case names != "":
		return term.Usage("unknown command %q for %s; available: %s", line.Args().First(), c.Name, names)
	case c.Local != nil && most == 0: // these have always ignored arguments
	case n < least || (n > most && !strings.Contains(c.Args, "...")):
		return term.Usage("wrong number of arguments for %s (got %d); usage:\n  %s", c.Name, n,
			strings.TrimSpace(line.Command.HelpName+" "+c.Args))
	}
	if c.Local != nil {
		return c.Local(line)
	}
	return c.run(line, c.Run)
}

func (c *Command) withExitCode(err error) error {
	if _, decided := errors.AsType[*term.ExitError](err); err == nil || decided || c.FailureCode == 0 {
		return err
	}
	return &term.ExitError{Code: c.FailureCode, Cause: err}
}
