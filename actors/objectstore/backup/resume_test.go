package backup

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/objectstore/restorepoint"
)

func TestObsoleteProgress(t *testing.T) {
	now := time.Unix(1e9, 0)
	h := restorepoint.History{{ID: "b", Manifest: &restorepoint.Manifest{}}, {ID: "e", Manifest: &restorepoint.Manifest{Absent: 1}}}
	suspended := map[string]time.Time{"a": now, "c": now.Add(-keepSuspended - 1), "d": now}
	if got := (retention{now: now}).obsolete(h, suspended); !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("got %q", got)
	}
	if got := (retention{now: now, paused: true}).obsolete(h, suspended); !slices.Equal(got, []string{"a"}) {
		t.Errorf("while expiry is paused, got %q", got)
	}
}

func TestOverrun(t *testing.T) {
	for interval, behind := range map[time.Duration]bool{0: false, time.Minute: true, 24 * time.Hour: false} {
		if got := overrun(time.Hour, interval, "setting"); (got != "") != behind {
			t.Errorf("interval %v: %q", interval, got)
		}
	}
}
