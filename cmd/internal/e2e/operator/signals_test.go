//go:build e2e

package operator

import (
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestTerminalCloses checks that a node stops as with Ctrl-C when its terminal is closed, and continues with
// nohup.
func TestTerminalCloses(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "nohup")
	n := e2e.StandaloneIn(t, t.TempDir())
	n.Before = []string{"env", "--default-signal=HUP"} // the test itself may run behind nohup
	n.Restart(t)
	n.Signal(syscall.SIGHUP)
	if code := n.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
	n.WaitLine(t, "msg=stopped", time.Second)
	n.Before = []string{"nohup"}
	n.Restart(t)
	n.Signal(syscall.SIGHUP)
	e2e.CreateTopic(t, []string{n.Addr}, "on", 1, 1, nil)
}
