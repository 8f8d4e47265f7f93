//go:build e2e

package admin

import "testing"

func TestLinkCheckJudgesEachDisk(t *testing.T) {
	for _, c := range []struct {
		needed, largest int64
		want            Status
	}{{100, 10, ""}, {180, 10, Warning}, {220, 10, Critical}, {120, 120, Critical}} {
		s := survey{LinkCheck: &LinkCheck{FreeBytes: -1}, largest: c.largest}
		s.judgeSpace(c.needed, []*NodeView{{ID: 1, Usable: 100}, {ID: 2, Usable: 1000}})
		if got := append(s.Findings, LinkFinding{})[0]; got.Severity != c.want || s.FreeBytes != 1100 {
			t.Errorf("%+v: %+v", c, s.LinkCheck)
		}
	}
}

func TestOldFormatVersions(t *testing.T) {
	for version, old := range map[string]bool{"0.9.0": true, "0.10.2-IV0": true, "0.11.0-IV2": false, "3.0-IV1": false} {
		if oldFormatVersion(version) != old {
			t.Error(version)
		}
	}
}
