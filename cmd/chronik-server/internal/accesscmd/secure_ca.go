package accesscmd

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/provision"
)

// checkSecureMode checks the options that select what `cluster secure` does.
func checkSecureMode(c *cli.Context, have secureProgress) error {
	modes := slices.DeleteFunc([]string{"finish", "export-ca", "new-ca", "switch-ca", "recover"},
		func(name string) bool { return !c.Bool(name) })
	switch recovers := c.Bool("recover"); {
	case len(modes) > 1:
		return term.Usage("--%s excludes --%s", modes[0], modes[1])
	case recovers != c.IsSet("ca") || recovers != c.IsSet("password-file"):
		return term.Usage("--recover, --ca and --password-file need each other")
	case recovers && c.Bool("dry-run"):
		return term.Usage("--recover excludes --dry-run")
	case recovers && have.Administrator != "":
		return term.Usage("--dir is a security directory already; leave out --recover, or name a new directory")
	case (c.Bool("new-ca") || c.Bool("switch-ca")) && !have.Enabled:
		return term.Usage("--%s needs the --dir of a secured cluster", modes[0])
	}
	return nil
}

// exportCA prints the CA that a node presents. Only the operator can tell whether that is the right one.
func (s *securer) exportCA() (err error) {
	for _, seed := range s.Addresses() {
		var ca *x509.Certificate
		ca, err = presentedCA(seed, min(s.Timeout, admin.RequestTimeout))
		if err == nil {
			text, fingerprint := string(certificatePEM(ca.Raw)), provision.Fingerprint(ca.Raw)
			s.Note("before you trust this certificate, check that a node's log has ca=%s", fingerprint)
			return s.Show(struct {
				Certificate string `json:"certificate"`
				Fingerprint string `json:"fingerprint"`
			}{text, fingerprint}, func(out *term.Sheet) { out.Lines("%s", strings.TrimSpace(text)) })
		}
	}
	return fmt.Errorf("cannot get the CA of a secured cluster at %s: %w", s.Seeds, err)
}

func presentedCA(addr string, timeout time.Duration) (*x509.Certificate, error) {
	unverified := &tls.Config{InsecureSkipVerify: true} // nothing is sent
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", addr, unverified)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	chain := conn.ConnectionState().PeerCertificates
	if len(chain) != 2 {
		return nil, errors.New("the node has certificates of its own, or runs an older release")
	}
	return chain[1], chain[0].CheckSignatureFrom(chain[1])
}

// newCA creates the next CA, and makes the client files trust it alongside the current one. It does not change the cluster.
func (s *securer) newCA(v *survey) error {
	var next provision.Setup
	if err := s.dir.loadCA(nextCAFile, &next); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	trusted, err := s.dir.read(caFile)
	if err != nil {
		return err
	}
	if added := certificatePEM(next.Certificate); !bytes.Contains(trusted, added) {
		trusted = slices.Concat(bytes.TrimSpace(trusted), []byte("\n"), added)
	}
	if err := s.dir.trust(trusted, v.addrs()); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	s.Say("%s and the client files trust the current CA and the next one. Restart all clients with them, then run:\n  %s",
		caFile, s.rerun(remedy.SwitchCA.With()).Line())
	return nil
}

func (s *securer) switchCA(v *survey) error {
	var next provision.Setup
	trusted, err := s.dir.read(caFile)
	if err == nil && s.dir.has(nextCAFile) {
		err = s.dir.loadCA(nextCAFile, &next)
	}
	if err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	if next.Certificate == nil || !bytes.Contains(trusted, certificatePEM(next.Certificate)) {
		return fmt.Errorf("no next CA is prepared; run %s first", s.rerun(remedy.NewCA.With()))
	}
	if slices.ContainsFunc(v.nodes, func(n *secureNode) bool { return n.CA == "" }) {
		return errors.New("a node runs an older release; complete the upgrade first")
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := s.retryStep(v.nodes[0], provision.Request{Step: provision.ReplaceCA}, text); err != nil {
		return err
	}
	if v, err = s.await(usingCA(provision.Fingerprint(next.Certificate))); err != nil {
		return err
	}
	if err := s.dir.trust(certificatePEM(next.Certificate), v.addrs()); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	s.Say("Cluster %s uses the new CA. %s and the client files trust only that one; give them to all clients.",
		v.nodes[0].ClusterID, caFile)
	return os.Remove(s.dir.file(nextCAFile))
}

// usingCA returns a condition for await: all nodes that are up use the CA with this fingerprint.
func usingCA(fingerprint string) func(*survey) error {
	return func(v *survey) error {
		for _, n := range v.nodes {
			if n.CA != fingerprint {
				return fmt.Errorf("node %d still uses the old CA", n.Node)
			}
		}
		return nil
	}
}

// trust replaces the certificates that the directory's clients trust.
func (d *securityDir) trust(certificates []byte, servers []string) error {
	if err := d.write(caFile, certificates, os.Rename); err != nil {
		return err
	}
	return d.rewriteClientFiles(servers)
}

func (d *securityDir) rewriteClientFiles(servers []string) error {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		if user, ok := strings.CutSuffix(e.Name(), ".password"); ok && checkFileUser(user) == nil {
			err = cmp.Or(err, d.writeClientFiles(user, servers))
		}
	}
	return err
}
