//go:build e2e

package admin

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
)

func TestLastCopy(t *testing.T) {
	scheduled := admincall.RestorePoint{ID: "a", Scheduled: true}
	for name, c := range map[string]struct {
		sweep, retention int64
		points           []admincall.RestorePoint
		want             int64
	}{
		"no points":        {10, -1, nil, 1011},
		"scheduled":        {10, 500, []admincall.RestorePoint{scheduled}, 1511},
		"being taken":      {10, 500, nil, 1511},
		"last complete":    {10, 500, []admincall.RestorePoint{scheduled, {ID: "b", Scheduled: true, Lacks: []string{"t"}}}, -1},
		"manual":           {10, 500, []admincall.RestorePoint{{}, scheduled}, -1},
		"kept for ever":    {10, -1, []admincall.RestorePoint{scheduled}, -1},
		"deletions paused": {-1, 500, nil, -1},
	} {
		got := lastCopy(admincall.TableTask{SweepMs: c.sweep, PointsMs: c.retention, RepackMs: 1}, c.points, time.UnixMilli(1000))
		if got.GoneMs != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestLastCopyWaitsForTheRepack(t *testing.T) {
	points := []admincall.RestorePoint{{ID: "a", Scheduled: true}}
	got := lastCopy(admincall.TableTask{SweepMs: 10, PointsMs: 500, RepackMs: 200, HasPoints: true}, points, time.UnixMilli(1000))
	if got.GoneMs != 1710 || got.FullUntilMs != 1200 || got.NeedsFullBackup {
		t.Errorf("%+v", got)
	}
}

func TestLastCopyIsUnknownWithoutRepacks(t *testing.T) {
	for _, points := range [][]admincall.RestorePoint{nil, {{ID: "a", Scheduled: true}}} {
		got := lastCopy(admincall.TableTask{SweepMs: 10, PointsMs: 500, HasPoints: true}, points, time.UnixMilli(1000))
		if got.GoneMs != -1 || !got.NeedsFullBackup {
			t.Errorf("%+v", got)
		}
	}
}
