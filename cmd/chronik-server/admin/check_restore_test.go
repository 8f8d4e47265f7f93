//go:build e2e

package admin

import (
	"strings"
	"testing"

	"chronik/actors/node/health"
)

func TestDoctorNamesFailedRestores(t *testing.T) {
	t.Parallel()
	for _, report := range []*health.Report{
		{Downloads: &health.Downloads{Progress: "object pack-1 is corrupt", Failed: true}},
		{Inherit: &health.InheritFailure{Partition: "t-0", Error: "object pack-1 is corrupt"}},
	} {
		e := &examination{facts: &facts{nodes: []nodeFacts{{health: report}}}}
		checkBackups(e)
		if f := e.findings; e.skipped || len(f) != 1 || f[0].Severity != Critical {
			t.Errorf("findings %+v", f)
		}
		if unclean := strings.Contains(e.leaderlessAdvice().Text, "unclean"); unclean != (report.Downloads == nil) {
			t.Errorf("advice %q", e.leaderlessAdvice())
		}
	}
}

func TestFailedRestoreIsOneFinding(t *testing.T) {
	t.Parallel()
	f := healthyFacts()
	r := f.nodes[0].health
	r.Downloads, r.Inherit = &health.Downloads{Failed: true}, &health.InheritFailure{Partition: "t-0"}
	for _, known := range [][]health.Condition{
		nil, {r.Inherit.Condition()}, {r.Inherit.Condition(), health.DownloadFailure("cannot restore t-1")},
	} {
		r.Conditions = raised(health.RestoreIncomplete, known...)
		if got := diagnose(f).Findings; len(got) != 2 || got[1].Severity != Critical {
			t.Errorf("with %d raised by the node: got %+v", len(known), got)
		}
	}
}
