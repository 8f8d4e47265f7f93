//go:build e2e

package clients

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCommitAsyncThenClose: the Java consumer sends LeaveGroup without waiting for its asynchronous commits.
func TestCommitAsyncThenClose(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const groups = 12
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, "group.initial.rebalance.delay.ms=0"))
	p := e2e.StartProgram(t, "CommitThenClose", n.Addr, strconv.Itoa(groups))
	code := p.WaitExit(t, 3*time.Minute)
	got := slices.DeleteFunc(p.Lines(), func(line string) bool { return !strings.HasPrefix(line, "committed ") })
	if code != 0 || !slices.Equal(got, slices.Repeat([]string{"committed 10"}, groups)) {
		t.Errorf("exit code %d:\n%s", code, strings.Join(p.Lines(), "\n"))
	}
}
