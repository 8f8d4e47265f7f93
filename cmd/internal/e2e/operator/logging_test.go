//go:build e2e

package operator

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestJSONLog checks that each line of a JSON log is an object, with the same searchable messages as the text
// log. One of them is the warning about a low limit of open files.
func TestJSONLog(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 1, "--log-format", "json")
	n := c.Nodes[0]
	n.Before = []string{"sh", "-c", `ulimit -n 1000 && exec "$0" "$@"`}
	n.Restart(t)
	n.WaitLine(t, `"msg":"open file limit is too low.*ulimit -n \d+","limit":1000`, 10*time.Second)
	n.WaitLine(t, `"msg":"leader=1 for __meta-0"`, 20*time.Second)
	e2e.CreateTopic(t, c.Addrs(), "events", 1, 1, nil)
	for _, message := range []string{
		`Raft clustering enabled on node 1`,
		`ready\(\) HAS_READY for __meta-0: raft_state=Leader, term=\d+`,
		`Topic creation callback fired for 'events'`,
		`Successfully created Raft replica for events-0 with 0 peers`,
		`leader=1 for events-0`,
	} {
		n.WaitLine(t, `"msg":"`+message+`"`, 10*time.Second)
	}
	for _, line := range n.Lines() {
		if strings.HasPrefix(line, "{") && !json.Valid([]byte(line)) || strings.Contains(line, "level=") {
			t.Errorf("not JSON: %s", line)
		}
	}
}

// TestLogReaderGone checks that a node continues if the reader of its log ends, like `head` or a collector
// that crashes.
func TestLogReaderGone(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "bash")
	n := e2e.StandaloneIn(t, t.TempDir())
	n.Before = []string{"bash", "-c", `exec "$0" "$@" 2> >(exec true)`}
	n.Restart(t)
	for _, topic := range []string{"one", "two"} { // each is logged
		e2e.CreateTopic(t, []string{n.Addr}, topic, 1, 1, nil)
	}
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
