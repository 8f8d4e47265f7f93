package accesscmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/extension"
	"chronik/protocol/provision"
)

const defaultSecurityDir = "chronik-security"

// Secure returns the command `cluster secure`.
func Secure() command.Command {
	return command.Command{
		Name: "secure", Run: secure, OwnLogin: true,
		Summary: "turn on TLS, SCRAM and ACLs in a running cluster or single node, without a restart",
		Details: `The first run encrypts the links between nodes, and creates a CA, an administrator and client files. Each Kafka port
then serves SASL_SSL beside plaintext. Later runs list who still uses plaintext, and --finish ends it.

After an interruption, run the same command again. It logs in with the files in --dir, and takes no other credentials.`,
		Timeout:        time.Minute,
		AfterInterrupt: "run the same command again to resume",
		Options: []command.Option{
			command.StringOr("dir", "DIRECTORY", defaultSecurityDir, "where secrets and client files are kept"),
			command.String("admin", "NAME", "the administrator that the first run creates (default: admin)"),
			command.List("client", "NAME", "create a user without ACLs, and its client files; can be repeated"),
			command.Bool("finish", "refuse plaintext clients from now on; this cannot be undone"),
			command.Duration("quiet-period", time.Minute, "--finish needs this much time without a plaintext client; at most 1h"),
			command.Bool("force", "finish although clients still use plaintext or nodes are down"),
			command.Bool("dry-run", "only show the state of each node, with its key"),
			command.List("node-keys", "KEY", "send secrets only to nodes with these keys; each node logs its own at --dry-run"),
			command.Bool("export-ca", "print the certificate of the CA that the cluster uses; needs no login"),
			command.Bool("new-ca", "create the next CA, and make the client files trust both"),
			command.Bool("switch-ca", "make the nodes use that CA, once all clients have the new files"),
			command.Bool("recover", "make a lost --dir again, from --ca and --password-file"),
			command.String("ca", "FILE", "the CA's certificate, from a client or from --export-ca"),
			command.String("password-file", "FILE", "the administrator's password"),
		},
	}
}

func secure(r *command.Run) error {
	s, err := newSecurer(r)
	if err != nil {
		return err
	}
	if r.CLI.Bool("export-ca") {
		return s.exportCA()
	}
	if err := s.run(r.CLI); err != nil {
		return err
	}
	return r.Show(secureResult{s.latest.nodes[0].ClusterID, s.latest.states(), s.latest.plaintext(provision.History)}, nil)
}

// securer is one run of `cluster secure`. Package provision describes the steps.
type securer struct {
	*command.Run
	dir                   *securityDir
	dirFlag, admin        string
	clients, nodeKeys     []string
	finish, force, dryRun bool
	quiet                 time.Duration
	latest                *survey
}

func newSecurer(r *command.Run) (s *securer, err error) {
	c := r.CLI
	s = &securer{Run: r, dirFlag: c.String("dir"), clients: c.StringSlice("client"), nodeKeys: c.StringSlice("node-keys"),
		finish: c.Bool("finish"), force: c.Bool("force"), dryRun: c.Bool("dry-run"),
		quiet: c.Duration("quiet-period")}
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
		return nil, term.Usage("--admin: the cluster's administrator is %q; give others their rights with ACLs",
			have.Administrator)
	case slices.Contains(s.clients, s.admin):
		return nil, term.Usage("--client %s: that is the administrator; give applications their own users", s.admin)
	case s.quiet < 0 || s.quiet > provision.History:
		return nil, term.Usage("--quiet-period must be between 0s and %v", provision.History)
	case s.force && !s.finish:
		return nil, term.Usage("--force needs --finish")
	}
	return s, checkSecureMode(c, have)
}

// rerun returns step, a suggested `cluster secure` command, with this run's directory and cluster filled in.
func (s *securer) rerun(step remedy.Remedy) remedy.Remedy {
	if s.dirFlag != defaultSecurityDir {
		step = step.WithOptions("--dir", s.dirFlag)
	}
	return s.Remedy(step)
}

func (s *securer) run(c *cli.Context) error {
	if c.Bool("recover") {
		if err := s.recoverDir(c.String("ca"), c.String("password-file")); err != nil {
			return err
		}
	}
	v, err := s.survey()
	refusal, refused := errors.AsType[*extension.Error](err)
	switch {
	case refused && refusal.NotChronik:
		return err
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
	_, err = s.await(upAt(provision.Close))
	if err == nil {
		s.Say("The cluster is secured: it serves only SASL_SSL, and enforces ACLs.")
	}
	return err
}

// enable runs the steps up to provision.Enable, after which the cluster serves both plaintext and SASL_SSL.
func (s *securer) enable(v *survey) error {
	if len(v.down) > 0 {
		s.Say("Waiting for node %d.", v.down[0])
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
	s.Say("Every node has the cluster secret.")
	if v, err = s.await(allAt(provision.Enroll)); err != nil {
		return err
	}
	for _, n := range v.nodes { // one at a time, since each loses its peer connections for a moment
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
	s.Say("Links between nodes are encrypted.")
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
	return s.dir.markEnabled()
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
		return fmt.Errorf("node %d is down, and would come back open; start it, or see `%s`",
			v.down[0], s.Suggest("cluster doctor"))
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

// retryStep makes a node perform a step, with retries, unless it has already completed it. secret, if any, is encrypted
// with the node's public key.
func (s *securer) retryStep(n *secureNode, r provision.Request, secret []byte) (err error) {
	if r.Step != provision.ReplaceCA && n.Reached(r.Step) {
		return nil
	}
	r.Controller = n.controller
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
		s.Say("Client files of user %s: %s and %s", user, filepath.Join(s.dirFlag, javaFile(user)),
			filepath.Join(s.dirFlag, librdkafkaFile(user)))
	}
	return nil
}

func (s *securer) createClient(user, addr string) error {
	login, err := s.dir.login(s.admin)
	if err != nil {
		return err
	}
	return s.exchange(login, addr, func(ctx context.Context, c *admin.Client) error {
		existing, err := c.Users.List(ctx, user)
		switch {
		case err != nil:
			return err
		case len(existing) > 0 && !s.dir.has(user+".password"):
			return fmt.Errorf("the user exists; to get client files, write its password to %s", s.dir.file(user+".password"))
		}
		password, err := s.dir.secret(user + ".password")
		if err != nil {
			return err
		}
		u := admin.User{Name: user}
		if len(existing) > 0 {
			u = existing[0]
		}
		return c.Users.AddMechanisms(ctx, u, password)
	})
}

const registryNotice = "Anonymous clients of the schema registry are not listed, and --finish cuts them off too.\n" +
	"Give each a user and password (basic.auth.user.info)."

func (s *securer) closePlaintext(v *survey) error {
	s.Say(registryNotice)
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
	s.Say("Every Kafka port serves SASL_SSL, and ACLs apply to users. Plaintext clients still have access to all data.")
	for _, id := range v.down {
		s.Say("Node %d is down.", id)
	}
	s.showPlaintext(v, provision.History)
	s.Say(registryNotice)
	const user = "NAME"
	allow := remedy.AllowClient.With("User:"+user, "TOPIC", "GROUP").WithOptions("--command-config",
		filepath.Join(s.dirFlag, javaFile(s.admin)))
	if s.Seeds != "localhost:9092" {
		allow = allow.WithOptions("--bootstrap-server", s.Seeds)
	}
	s.Say("\nGive each application a user and ACLs, and switch it to its client file:\n  %s\n  %s\n"+
		"Then end plaintext:\n  %s", s.rerun(remedy.AddClient.With(user)).Line(), allow.Line(),
		s.rerun(remedy.FinishSecuring.With()).Line())
}
