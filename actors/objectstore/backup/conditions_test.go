package backup

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

func TestLastCompletePointIsUsable(t *testing.T) {
	complete := &restorepoint.Manifest{}
	h := restorepoint.History{{ID: "intact", Manifest: complete}, {ID: "corrupt", Manifest: complete},
		{ID: "archived", Manifest: complete}, {ID: "unreadable", Err: restorepoint.ErrCorrupt},
		{ID: "partial", Manifest: &restorepoint.Manifest{Lacks: []string{"t-0"}}}}
	for first, want := range []string{"intact", "none"} {
		var conditions health.Conditions
		reportPoints(&conditions, h[first:], map[string]string{"corrupt": "hash mismatch"},
			map[string]error{"archived": objectstore.ErrArchived}, time.Time{})
		if got := conditions.Of(health.BackupPartial)[0].Problem; !strings.HasSuffix(got, "last complete point: "+want) {
			t.Error(got)
		}
	}
}
