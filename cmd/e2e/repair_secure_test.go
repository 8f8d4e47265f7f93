package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"chronik/actors/actortest/suite"
)

func TestRepairDoesNotOpenSecuredNode(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	n := StartStandalone(t, "--advertised-addr", "localhost")
	s := newSecuring(t, n.Addr)
	s.succeeds("")
	s.succeeds("", "--finish", "--force")
	n.stopped(t)
	for _, name := range []string{"wal", "metadata.snapshot"} {
		if err := os.RemoveAll(filepath.Join(n.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	commandFails(t, "--single-node", "repair", n.Dir, "--accept-data-loss")
	commandFails(t, "--accept-unsecured", "repair", n.Dir, "--accept-data-loss", "--single-node")
	mustRun(t, "", Binary(t), "repair", n.Dir, "--accept-unsecured", "--accept-data-loss", "--single-node")
	n.Restart(t)
	secret := s.file("cluster.secret")
	s = newSecuring(t, n.Addr)
	s.fails("copy the secret")
	if err := os.Rename(secret, s.file("cluster.secret")); err != nil {
		t.Fatal(err)
	}
	s.succeeds("")
	s.succeeds("", "--finish", "--force")
	wantNoPlaintext(t, n)
}
