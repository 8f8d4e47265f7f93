//go:build e2e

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

// TestLateBackupIsOneFinding compares a node that raises the condition with one of 0.2, which does not.
func TestLateBackupIsOneFinding(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]int{119 * time.Minute: 0, 121 * time.Minute: 1, 4 * time.Hour: 1} {
		for _, raises := range []bool{true, false} {
			b := &health.Backup{Interval: time.Hour, Newest: now.Add(-age)}
			f := healthyFacts()
			f.nodes[0].health.Backup = b
			if raises {
				f.nodes[0].health.Conditions = raised(health.BackupOverdue, b.Overdue(now, day)...)
			}
			got := diagnose(f).Findings
			if len(got) != want || (want > 0 && (got[0].Check != "backup" || got[0].Severity != Warning)) {
				t.Errorf("age %v, raised by the node: %t: got %+v", age, raises, got)
			}
		}
	}
}

func TestFailingBackupIsOneFinding(t *testing.T) {
	t.Parallel()
	for failures, want := range map[int]Status{1: Warning, 3: Critical} {
		b := &health.Backup{Interval: time.Hour, Newest: now, Failures: failures, Error: "access denied"}
		f := healthyFacts()
		f.nodes[0].health.Backup = b
		f.nodes[0].health.Conditions = raised(health.BackupOverdue, b.Overdue(now, day)...)
		if r := diagnose(f); r.Status != want || len(r.Findings) != 1 {
			t.Errorf("%d failures: got %+v", failures, r.Findings)
		}
	}
}

func TestBackupsAreCheckedDuringARestore(t *testing.T) {
	t.Parallel()
	f := healthyFacts()
	f.nodes[0].health.Downloads = &health.Downloads{Progress: "1 of 2 replicas"}
	f.nodes[1].health.Backup = &health.Backup{Interval: time.Hour, Failures: 3}
	if r := diagnose(f); r.Status != Critical || len(r.Findings) != 2 {
		t.Errorf("got %+v", r.Findings)
	}
}

// raised returns what a node with these conditions reports.
func raised(k health.Kind, all ...health.Condition) []health.ActiveKind {
	var g health.Gauges
	g.Conditions.Replace(k, all...)
	return g.Report(0).Conditions
}
