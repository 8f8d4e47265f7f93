package clustercmd

import (
	"strings"
	"testing"

	"chronik/cmd/chronik-server/admin"
)

func TestHeadlineShowsTheStrictStatus(t *testing.T) {
	for strict, want := range map[admin.Status]string{
		admin.OK: "OK: 1 finding", admin.Warning: "OK: 1 finding; WARNING", admin.Critical: "CRITICAL: 1 finding",
	} {
		if got := headline(&admin.Report{Status: admin.OK, Findings: make([]admin.Finding, 1)}, strict); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", strict, got)
		}
	}
}
