package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/protocol/provision"
	"chronik/protocol/sasl"
)

const defaultSecurityDir = "chronik-security"

const secureUsage = `chronik-server cluster secure [OPTIONS]

Takes a running open cluster, or a single node, to TLS, SCRAM and enforced ACLs. No node restarts.

The first run encrypts the links between nodes, and creates a CA, an administrator and client files. Each Kafka port
then serves SASL_SSL beside plaintext. Later runs list who still uses plaintext, and --finish ends it.

Options
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  --dir DIRECTORY                   where secrets and client files are kept (default: chronik-security)
  --admin NAME                      the administrator that the first run creates (default: admin)
  --client NAME                     create a user without ACLs, and its client files; can be repeated
  --finish                          refuse plaintext clients from now on; this cannot be undone
  --quiet-period DURATION           --finish needs this much time without a plaintext client (default: 1m; at most 1h)
  --force                           finish although clients still use plaintext or nodes are down
  --dry-run                         only show the state of each node, with its key
  --node-keys KEY,…                 send secrets only to nodes with these keys; each node logs its own at --dry-run
  --timeout DURATION                how long to wait for each step (default: 1m)

Options for a secured cluster
  --export-ca                       print the certificate of the CA that the cluster uses; needs no login
  --new-ca                          create the next CA, and make the client files trust both
  --switch-ca                       make the nodes use that CA, once all clients have the new files
  --recover                         make a lost --dir again, from --ca and --password-file
  --ca FILE                         the CA's certificate, from a client or from --export-ca
  --password-file FILE              the administrator's password

After an interruption, run the same command again. It logs in with the files in --dir, not with other credentials.
Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

func secureCommand() *cli.Command {
	return &cli.Command{
		Name: "secure", Usage: "turn on TLS, SCRAM and ACLs in a running cluster",
		CustomHelpTemplate: secureUsage, OnUsageError: term.WrongUsage, HideHelpCommand: true,
		Flags: []cli.Flag{bootstrapFlag(),
			&cli.StringFlag{Name: "dir", Value: defaultSecurityDir, Usage: "where secrets and client files are kept"},
			&cli.StringFlag{Name: "admin", Usage: "the administrator that the first run creates"},
			&cli.StringSliceFlag{Name: "client", Usage: "create a user and its client files"},
			&cli.BoolFlag{Name: "finish", Usage: "refuse plaintext clients from now on"},
			&cli.DurationFlag{Name: "quiet-period", Value: time.Minute, Usage: "time without a plaintext client"},
			&cli.BoolFlag{Name: "force", Usage: "finish although clients use plaintext or nodes are down"},
			&cli.BoolFlag{Name: "export-ca", Usage: "print the CA's certificate"},
			&cli.BoolFlag{Name: "new-ca", Usage: "create the next CA"},
			&cli.BoolFlag{Name: "switch-ca", Usage: "make the nodes use the next CA"},
			&cli.BoolFlag{Name: "recover", Usage: "make a lost directory again"},
			&cli.StringFlag{Name: "ca", Usage: "the CA's certificate, for --recover"},
			&cli.StringFlag{Name: "password-file", Usage: "the administrator's password, for --recover"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show the state of each node"},
			&cli.StringSliceFlag{Name: "node-keys", Usage: "send secrets only to nodes with these keys"},
			&cli.DurationFlag{Name: "timeout", Value: time.Minute, Usage: "how long to wait for each step"}},
		Action: func(c *cli.Context) (err error) {
			s, err := newSecurer(c)
			if err != nil {
				return err
			}
			var result error // kept from operate, which explains an interruption for other commands
			err = operate(c, func(o *operator, _ *cli.Context) error {
				s.operator = o
				if result = s.run(c); result != nil && o.ctx.Err() != nil {
					result = errors.New("interrupted; run the same command again to resume")
				}
				return nil
			})
			return cmp.Or(err, result)
		},
	}
}

// securer is one run of `cluster secure`. Package provision describes the steps.
type securer struct {
	*operator
	dir                   *securityDir
	dirFlag, admin        string
	clients, nodeKeys     []string
	finish, force, dryRun bool
	quiet, timeout        time.Duration
}

func newSecurer(c *cli.Context) (s *securer, err error) {
	s = &securer{dirFlag: c.String("dir"), clients: c.StringSlice("client"), nodeKeys: c.StringSlice("node-keys"),
		finish: c.Bool("finish"), force: c.Bool("force"), dryRun: c.Bool("dry-run"),
		quiet: c.Duration("quiet-period"), timeout: c.Duration("timeout")}
	if s.dir, err = openSecurityDir(s.dirFlag); err != nil {
		return nil, term.Usage("--dir: %v", err)
	}
	have := s.dir.progress
	s.admin = cmp.Or(c.String("admin"), have.Administrator, "admin")
	for _, name := range append([]string{s.admin}, s.clients...) {
		if err := checkFileUser(name); err != nil {
			return nil, term.Usage("%v", err)
		}
	}
	switch {
	case have.Enabled && s.admin != have.Administrator:
		return nil, term.Usage("--admin: the cluster's administrator is %q; give others rights with `acl add`",
			have.Administrator)
	case slices.Contains(s.clients, s.admin):
		return nil, term.Usage("--client %s: that is the administrator; give applications their own users", s.admin)
	case s.quiet < 0 || s.quiet > provision.History:
		return nil, term.Usage("--quiet-period must be between 0s and %v", provision.History)
	case s.timeout <= 0:
		return nil, term.Usage("--timeout must be positive")
	case s.force && !s.finish:
		return nil, term.Usage("--force needs --finish")
	}
	return s, cmp.Or(checkSecureMode(c, have), arguments(c, 0, 0))
}

func (s *securer) say(format string, args ...any) {
	_, _ = fmt.Fprintln(s.out, term.PrintableLines(fmt.Sprintf(format, args...)))
}

// again returns this command with other options, to suggest it.
func (s *securer) again(options string) string {
	if s.dirFlag != defaultSecurityDir {
		options += " --dir " + config.Quote(s.dirFlag)
	}
	return s.command("secure %s", options)
}

func (s *securer) run(c *cli.Context) error {
	if c.Bool("export-ca") {
		return s.exportCA(c.App.ErrWriter)
	}
	if c.Bool("recover") {
		if err := s.recoverDir(c.String("ca"), c.String("password-file")); err != nil {
			return err
		}
	}
	v, err := s.survey()
	switch {
	case err != nil && s.dir.progress.ClusterID == "":
		return fmt.Errorf("%w; if `cluster secure` has run before, name its directory with --dir, or use --recover", err)
	case err != nil:
		return err
	case s.dryRun:
		s.showNodes(v)
		s.showPlaintext(v, provision.History)
		return nil
	case v.reached(provision.Enable) == 0:
		if err := s.enable(v); err != nil {
			return err
		}
	}
	if v, err = s.awaitLogin(); err != nil {
		return err
	}
	if err := s.followRestore(v); err != nil {
		return err
	}
	for _, user := range append([]string{s.admin}, s.clients...) {
		if err := s.addUser(user, v); err != nil {
			return err
		}
	}
	switch {
	case c.Bool("new-ca"):
		return s.newCA(v)
	case c.Bool("switch-ca"):
		return s.switchCA(v)
	case v.reached(provision.Close) > 0:
	case s.finish:
		if err := s.closePlaintext(v); err != nil {
			return err
		}
	default:
		s.showNext(v)
		return nil
	}
	if _, err = s.await(upAt(provision.Close)); err == nil {
		s.say("The cluster is secured: it serves only SASL_SSL, and enforces ACLs.")
	}
	return err
}

// enable takes the cluster to where it serves both plaintext and SASL_SSL.
func (s *securer) enable(v *survey) error {
	if len(v.down) > 0 {
		s.say("Waiting for node %d.", v.down[0])
	}
	v, err := s.await(s.ready)
	if err != nil {
		return err
	}
	setup, err := s.dir.create(v.nodes[0].ClusterID, s.admin)
	if err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	if err := s.enroll(v); err != nil {
		return err
	}
	s.say("Every node has the cluster secret.")
	if v, err = s.await(allAt(provision.Enroll)); err != nil {
		return err
	}
	for _, n := range v.nodes { // one at a time, since each loses its links for a moment
		if err := s.retryStep(n, provision.Request{Step: provision.Require}, nil); err != nil {
			return err
		}
		if _, err = s.await(allAt(provision.Enroll)); err != nil {
			return err
		}
	}
	if v, err = s.await(allAt(provision.Require)); err != nil {
		return err
	}
	s.say("Links between nodes are encrypted.")
	r := provision.Request{Step: provision.Enable}
	for _, n := range v.nodes {
		r.Nodes = append(r.Nodes, n.Node)
	}
	text, err := json.Marshal(setup)
	if err != nil {
		return err
	}
	if err := s.retryStep(v.nodes[0], r, text); err != nil {
		return err
	}
	return s.dir.enabled()
}

// ready returns an error unless all members can be secured.
func (s *securer) ready(v *survey) error {
	for _, n := range v.nodes {
		switch err := s.checkKey(n); {
		case err != nil:
			return permanentError{err}
		case n.Obstacle != "" && n.Retriable:
			return fmt.Errorf("node %d: %s", n.Node, n.Obstacle)
		case n.Obstacle != "":
			return permanentError{fmt.Errorf("node %d: %s", n.Node, n.Obstacle)}
		}
	}
	if len(v.down) > 0 {
		return fmt.Errorf("node %d is down, and would come back open; start it, or remove it with `%s`",
			v.down[0], s.command("remove-node %d --force", v.down[0]))
	}
	return nil
}

func (s *securer) checkKey(n *secureNode) error {
	if key := provision.Fingerprint(n.PublicKey); len(s.nodeKeys) > 0 && !slices.Contains(s.nodeKeys, key) {
		return fmt.Errorf("node %d answers with the key %s, which is not in --node-keys; it has restarted, or the "+
			"connection is intercepted", n.Node, key)
	}
	return nil
}

// enroll gives the cluster secret to the nodes whose settings have none.
func (s *securer) enroll(v *survey) (err error) {
	var secret string
	if slices.ContainsFunc(v.nodes, func(n *secureNode) bool { return !n.OwnSecret }) {
		if secret, err = s.dir.secret(secretFile); err != nil {
			return fmt.Errorf("--dir: %w", err)
		}
	}
	for _, n := range v.nodes {
		if !n.OwnSecret && n.Secret != "" && n.Secret != provision.Fingerprint([]byte(secret)) {
			return fmt.Errorf("node %d has the secret of an earlier run; use that run's --dir, or copy the secret from "+
				"security.json in the node's data directory to %s", n.Node, s.dir.file(secretFile))
		}
	}
	for _, n := range v.nodes {
		if err := s.retryStep(n, provision.Request{Step: provision.Enroll}, []byte(secret)); err != nil {
			return err
		}
	}
	return nil
}

// retryStep has a node take a step, unless it has. A secret is sealed for it.
func (s *securer) retryStep(n *secureNode, r provision.Request, secret []byte) (err error) {
	if r.Step != provision.ReplaceCA && n.Reached(r.Step) {
		return nil
	}
	if len(secret) > 0 {
		if err := s.checkKey(n); err != nil {
			return err
		}
		if r.Sealed, err = provision.Seal(n.PublicKey, r.Step, secret); err != nil {
			return fmt.Errorf("node %d: %w", n.Node, err)
		}
	}
	return s.retry(func() error {
		if _, err := s.step(n.addr, r); err != nil {
			return fmt.Errorf("node %d at %w", n.Node, err)
		}
		return nil
	})
}

// awaitLogin returns once the administrator has logged in on every node that is up. No option skips this, so no
// later step can lock the administrator out.
func (s *securer) awaitLogin() (*survey, error) {
	loggedIn := s.dir.progress.Enabled // else a survey may be partly in plaintext
	return s.await(func(v *survey) error {
		if !loggedIn {
			loggedIn = s.dir.progress.Enabled
			return errors.New("the administrator has not logged in on every node")
		}
		return upAt(provision.Enable)(v)
	})
}

// addUser writes a user's client files, after creating the user unless it is the administrator.
func (s *securer) addUser(user string, v *survey) error {
	if user != s.admin {
		if err := s.createClient(user, v.nodes[0].addr); err != nil {
			return fmt.Errorf("--client %s: %w", user, err)
		}
	}
	isNew := !s.dir.has(librdkafkaFile(user))
	if err := s.dir.writeClientFiles(user, v.addrs()); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	if isNew || user != s.admin {
		s.say("Client files of user %s: %s and %s", user, filepath.Join(s.dirFlag, javaFile(user)),
			filepath.Join(s.dirFlag, librdkafkaFile(user)))
	}
	return nil
}

func (s *securer) createClient(user, addr string) error {
	admin, err := s.dir.login(s.admin)
	if err != nil {
		return err
	}
	o := *s.operator
	o.seeds, o.credentials = addr, admin
	if o.cl, err = secureClient(admin, addr); err != nil {
		return err
	}
	defer o.cl.Close()
	existing, err := o.users(user)
	switch {
	case err != nil:
		return err
	case len(existing) > 0 && !s.dir.has(user+".password"):
		return fmt.Errorf("the user exists; to get client files, write its password to %s", s.dir.file(user+".password"))
	}
	password, err := s.dir.secret(user + ".password")
	for _, h := range sasl.Hashes {
		if err == nil && (len(existing) == 0 || !slices.Contains(existing[0].hashes, h)) {
			err = o.setPassword(user, h, password, sasl.MinIterations)
		}
	}
	return err
}

func (s *securer) closePlaintext(v *survey) error {
	switch remaining := s.showPlaintext(v, s.quiet); {
	case s.force:
	case remaining > 0:
		return fmt.Errorf("plaintext is still in use; move those clients and wait for %v, or add --force to cut them off",
			s.quiet)
	case len(v.down) > 0:
		return fmt.Errorf("node %d is down, so its plaintext clients are unknown; start it, or add --force", v.down[0])
	}
	return s.retryStep(v.nodes[0], provision.Request{Step: provision.Close}, nil)
}

func (s *securer) showNext(v *survey) {
	s.say("Every Kafka port serves SASL_SSL, and ACLs apply to users. Plaintext clients still have access to all data.")
	for _, id := range v.down {
		s.say("Node %d is down.", id)
	}
	s.showPlaintext(v, provision.History)
	at := ""
	if s.seeds != "localhost:9092" {
		at = " --bootstrap-server " + s.seeds
	}
	s.say("\nGive each application a user and ACLs, and switch it to its client file:\n  %s\n"+
		"  chronik-server acl add --principal User:NAME --operation read,write --topic TOPIC --command-config %s%s\n"+
		"Then end plaintext:\n  %s", s.again("--client NAME"),
		config.Quote(filepath.Join(s.dirFlag, javaFile(s.admin))), at, s.again("--finish"))
}

func (s *securer) showNodes(v *survey) {
	states := map[provision.Step]string{provision.Describe: "open", provision.Enroll: "open; has the secret",
		provision.Require: "open; links encrypted", provision.Enable: "SASL_SSL and plaintext", provision.Close: "secured"}
	w := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "NODE\tADDRESS\tKEY\tSTATE")
	for _, n := range v.nodes {
		key, state := "-", states[n.Done]
		if n.PublicKey != nil {
			key = provision.Fingerprint(n.PublicKey)
		}
		if n.Obstacle != "" {
			state = "cannot be secured: " + n.Obstacle
		}
		_, _ = fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", n.Node, term.Printable(n.addr), key, term.Printable(state))
	}
	for _, id := range v.down {
		_, _ = fmt.Fprintf(w, "%d\t-\t-\tdown\n", id)
	}
	_ = w.Flush()
}

// showPlaintext lists the clients that have used plaintext within a time, and returns how many rows that took.
func (s *securer) showPlaintext(v *survey, within time.Duration) int {
	var rows []string
	for _, n := range v.nodes {
		for _, c := range n.Plaintext {
			seen := "now"
			if c.Connections == 0 {
				seen = c.Gone.Round(time.Second).String() + " ago"
			}
			if c.Connections > 0 || c.Gone < within {
				rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%d\t%s", term.Printable(cmp.Or(c.Host, "(others)")),
					term.Printable(cmp.Or(c.ClientID, "-")), n.Node, c.Connections, seen))
			}
		}
	}
	if len(rows) == 0 {
		s.say("No client uses plaintext.")
		return 0
	}
	slices.Sort(rows)
	s.say("Plaintext clients:")
	w := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(w, "HOST\tCLIENT ID\tNODE\tCONNECTIONS\tSEEN\n%s\n", strings.Join(rows, "\n"))
	_ = w.Flush()
	return len(rows)
}
