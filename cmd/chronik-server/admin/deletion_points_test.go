//go:build e2e

package admin

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/api/admincall"
)

func TestExpiringPoints(t *testing.T) {
	points := []admincall.RestorePoint{{Time: time.UnixMilli(0)}}
	for _, ms := range []int64{10, 20, 30} {
		points = append(points, admincall.RestorePoint{Scheduled: true, Time: time.UnixMilli(ms)})
	}
	for retention, want := range map[int64]int64{0: 2, 25: 1, 30: 0} {
		if got := expiringPoints(points, retention, time.UnixMilli(40)); got != want {
			t.Errorf("retention %d: got %d, want %d", retention, got, want)
		}
	}
}

func TestTableRowsOfSeveralNodes(t *testing.T) {
	sum := &previewSum{topics: map[string]*topicSum{}}
	for _, step := range []struct {
		rows int64
		want string
	}{{-1, "an unknown number of table rows may"}, {7, "7 table rows will"}, {-1, "7 table rows will"}} {
		sum.add(&admincall.PreviewResponse{Topics: []admincall.TopicPreview{{Topic: "t", TableRows: &step.rows}}})
		if got := strings.Join(sum.topics["t"].result().Lines(), "; "); got != step.want+" be deleted now" {
			t.Errorf("after %d: %q", step.rows, got)
		}
	}
}
