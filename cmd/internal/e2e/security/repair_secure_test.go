//go:build e2e

package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestRepairDoesNotOpenSecuredNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--advertised-addr", "localhost")
	s := newSecuring(t, n.Addr)
	s.Succeeds("")
	s.Succeeds("", "--finish", "--force")
	n.Stopped(t)
	for _, name := range []string{"wal", "metadata.snapshot"} {
		if err := os.RemoveAll(filepath.Join(n.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	e2e.CommandFails(t, "--single-node", "repair", n.Dir, "--accept-data-loss")
	e2e.CommandFails(t, "--accept-unsecured", "repair", n.Dir, "--accept-data-loss", "--single-node")
	e2e.MustRun(t, "", e2e.Binary(t), "repair", n.Dir, "--accept-unsecured", "--accept-data-loss", "--single-node")
	n.Restart(t)
	secret := s.File("cluster.secret")
	s = newSecuring(t, n.Addr)
	s.Fails("copy the secret")
	if err := os.Rename(secret, s.File("cluster.secret")); err != nil {
		t.Fatal(err)
	}
	s.Succeeds("")
	s.Succeeds("", "--finish", "--force")
	e2e.WantNoPlaintext(t, n)
	configs := e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("cluster", "config", "get", "--node", "1", "--all")...)
	if !strings.Contains(configs, "SASL_SSL://") || !strings.Contains(configs, "StandardAuthorizer") {
		t.Errorf("the configs do not show that the node is secured:\n%s", configs)
	}
}
