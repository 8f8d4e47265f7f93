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
