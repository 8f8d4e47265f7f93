package admin

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
)

func TestLastCopy(t *testing.T) {
	scheduled := admincall.RestorePoint{Time: time.UnixMilli(900), Scheduled: true}
	for name, c := range map[string]struct {
		sweep, retention int64
		points           []admincall.RestorePoint
		want             int64
	}{
		"no points":        {10, 500, nil, 1010},
		"scheduled":        {10, 500, []admincall.RestorePoint{scheduled}, 1410},
		"overdue":          {10, 50, []admincall.RestorePoint{scheduled}, 1010},
		"manual":           {10, 500, []admincall.RestorePoint{{}, scheduled}, -1},
		"kept for ever":    {10, -1, []admincall.RestorePoint{scheduled}, -1},
		"deletions paused": {-1, 500, nil, -1},
	} {
		got := lastCopy(admincall.TableTask{SweepMs: c.sweep, PointsMs: c.retention}, c.points, time.UnixMilli(1000))
		if got.GoneMs != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
