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
	commandFails(t, "--accept-unsecured", "repair", n.Dir, "--accept-data-loss")
	mustRun(t, "", Binary(t), "repair", n.Dir, "--accept-unsecured", "--accept-data-loss")
	n.Restart(t)
	s = newSecuring(t, n.Addr)
	s.succeeds("")
	s.succeeds("", "--finish", "--force")
	wantNoPlaintext(t, n)
}
