package e2e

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
	"chronik/cmd/credentials"
)

// TestLifeAfterSecure loses the directory, replaces the administrator's password and the CA, and ends old sessions.
func TestLifeAfterSecure(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	needs(t, "kcat")
	n := StartStandalone(t, "--advertised-addr", "localhost", "--metrics-auth")
	lost := newSecuring(t, n.Addr)
	lost.succeeds("The cluster is secured", "--finish", "--force")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(lost.read("ca.crt")))
	old := credentials.Credentials{TLS: &tls.Config{RootCAs: roots}, Mechanism: "SCRAM-SHA-512", User: "admin",
		Password: lost.read("admin.password")}
	session, err := old.Dial(n.Addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = session.Close() }()
	old.Password = `pä\u "€" #=😀\`
	password := pki.File(t, []byte(old.Password))
	mustRun(t, "", Binary(t), lost.asAdmin("user", "create", "admin", "--update", "--password-file", password)...)

	s := newSecuring(t, n.Addr)
	ca := pki.File(t, []byte(s.succeeds(lost.read("ca.crt"), "--export-ca")))
	s.fails("cannot log in", "--recover", "--ca", ca, "--password-file", lost.file("admin.password"))
	s.succeeds("The cluster is secured", "--recover", "--ca", ca, "--password-file", password, "--client", "app")
	commandFails(t, "needs Alter", "user", "logout", "admin", "--command-config", s.file("app.java.properties"))
	mustRun(t, "", Binary(t), "user", "logout", "admin", "--command-config", s.file("admin.librdkafka.properties"))
	_ = session.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(session); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the old session is still open")
	}

	s.fails("--new-ca", "--switch-ca")
	s.succeeds("--switch-ca", "--new-ca")
	both := pki.File(t, []byte(s.read("admin.java.properties")))
	mustRun(t, "", "kcat", "-F", s.file("admin.librdkafka.properties"), "-L")
	s.succeeds("uses the new CA", "--switch-ca")
	if out, err := Java(t, time.Minute, "", "kafka-topics", "--list", "--bootstrap-server", n.Addr,
		"--command-config", both); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	mustRun(t, "", Binary(t), "topic", "list", "--command-config", s.file("app.java.properties"))
	_, err = old.Dial(n.Addr, time.Minute)
	if _, refused := errors.AsType[x509.UnknownAuthorityError](err); !refused ||
		strings.Contains(s.read("ca.crt"), lost.read("ca.crt")) {
		t.Errorf("the old CA is still in use: %v", err)
	}
}

// TestWipedNodeServesNoStranger: an empty node cannot know whether its cluster is secured.
func TestWipedNodeServesNoStranger(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := StartCluster(t, 3, "--metrics-auth")
	s := newSecuring(t, c.Bootstrap())
	s.succeeds("The cluster is secured", "--finish", "--force")
	for _, n := range c.Nodes {
		n.Kill()
	}
	n := c.Nodes[2]
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
	n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.read("cluster.secret")}
	n.launch(t)
	refuses := func() {
		if profileStatus(t, s, n, "") == http.StatusOK {
			t.Fatal("pprof is served without a login")
		}
	}
	refuses()
	wantNoPlaintext(t, n)
	c.Nodes[0].launch(t)
	c.Nodes[1].launch(t)
	Eventually(t, time.Minute, "the administrator's login", func() error {
		refuses()
		if status := profileStatus(t, s, n, "admin"); status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
}
