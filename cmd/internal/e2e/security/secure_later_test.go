//go:build e2e

package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/internal/e2e"
)

// TestLifeAfterSecure loses the directory, replaces the administrator's password and the CA, and ends old sessions.
func TestLifeAfterSecure(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "kcat")
	n := e2e.StartStandalone(t, "--advertised-addr", "localhost", "--metrics-auth")
	lost := newSecuring(t, n.Addr)
	lost.Succeeds("The cluster is secured", "--finish", "--force")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(lost.Read("ca.crt")))
	old := credentials.Credentials{TLS: &tls.Config{RootCAs: roots}, Mechanism: "SCRAM-SHA-512", User: "admin",
		Password: lost.Read("admin.password")}
	session, err := old.Dial(n.Addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = session.Close() }()
	old.Password = `pä\u "€" #=😀\`
	password := pki.File(t, []byte(old.Password))
	e2e.MustRun(t, "", e2e.Binary(t), lost.AsAdmin("user", "create", "admin", "--update", "--password-file", password)...)

	s := newSecuring(t, n.Addr)
	ca := pki.File(t, []byte(s.Succeeds(lost.Read("ca.crt"), "--export-ca")))
	s.Fails("cannot log in", "--recover", "--ca", ca, "--password-file", lost.File("admin.password"))
	s.Succeeds("The cluster is secured", "--recover", "--ca", ca, "--password-file", password, "--client", "app")
	e2e.CommandFails(t, "needs ALTER", "user", "logout", "admin", "--command-config", s.File("app.java.properties"))
	e2e.MustRun(t, "", e2e.Binary(t), "user", "logout", "admin", "--command-config", s.File("admin.librdkafka.properties"))
	_ = session.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(session); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the old session is still open")
	}

	s.Fails("--new-ca", "--switch-ca")
	s.Succeeds("--switch-ca", "--new-ca")
	both := pki.File(t, []byte(s.Read("admin.java.properties")))
	e2e.MustRun(t, "", "kcat", "-F", s.File("admin.librdkafka.properties"), "-L")
	s.Succeeds("uses the new CA", "--switch-ca")
	if out, err := e2e.Java(t, time.Minute, "", "kafka-topics", "--list", "--bootstrap-server", n.Addr,
		"--command-config", both); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	e2e.MustRun(t, "", e2e.Binary(t), "topic", "list", "--command-config", s.File("app.java.properties"))
	_, err = old.Dial(n.Addr, time.Minute)
	if _, refused := errors.AsType[x509.UnknownAuthorityError](err); !refused ||
		strings.Contains(s.Read("ca.crt"), lost.Read("ca.crt")) {
		t.Errorf("the old CA is still in use: %v", err)
	}
}

// TestWipedNodeServesNoStranger: an empty node cannot know whether its cluster is secured.
func TestWipedNodeServesNoStranger(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--metrics-auth")
	s := newSecuring(t, c.Bootstrap())
	s.Succeeds("The cluster is secured", "--finish", "--force")
	for _, n := range c.Nodes {
		n.Kill()
	}
	n := c.Nodes[2]
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
	n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.Read("cluster.secret")}
	n.Launch(t)
	refuses := func() {
		if profileStatus(t, s, n, "") == http.StatusOK {
			t.Fatal("pprof is served without a login")
		}
	}
	refuses()
	e2e.WantNoPlaintext(t, n)
	c.Nodes[0].Launch(t)
	c.Nodes[1].Launch(t)
	e2e.Eventually(t, time.Minute, "the administrator's login", func() error {
		refuses()
		if status := profileStatus(t, s, n, "admin"); status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
}
