package admin

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/node/health"
)

func TestCheckBackups(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	recent, old := now.Add(-time.Minute), now.Add(-4*time.Hour)
	for _, c := range []struct {
		state   *health.Backup
		want    Status
		problem string
	}{
		{nil, Skipped, ""},
		{&health.Backup{}, Skipped, ""},
		{&health.Backup{Newest: old}, OK, ""},
		{&health.Backup{Interval: time.Hour, Newest: recent}, OK, ""},
		{&health.Backup{Interval: time.Hour, Newest: old}, Warning, "the newest is 4h0m0s old"},
		{&health.Backup{Interval: time.Hour, Failures: 1, Error: "t-0 has no leader"}, Warning, "t-0 has no leader"},
		{&health.Backup{Interval: time.Hour, Failures: 3, Newest: old}, Critical, "3 in a row"},
		{&health.Backup{Newest: recent, Omitted: []string{"users (2)"}}, Warning, "lacks credentials: users (2)"},
	} {
		e := &examination{facts: &facts{now: now, nodes: []nodeFacts{{}, {health: &health.Report{Backup: c.state}}}}}
		checkBackups(e)
		got := Finding{Severity: OK}
		if len(e.findings) > 0 {
			got = e.findings[0]
		} else if e.skipped {
			got.Severity = Skipped
		}
		if got.Severity != c.want || !strings.Contains(got.Problem, c.problem) {
			t.Errorf("%+v: got %+v, want %s and %q", c.state, got, c.want, c.problem)
		}
	}
}
