//go:build e2e

package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
)

func TestRateNeedsEveryLeader(t *testing.T) {
	topic := kadm.TopicDetail{Topic: "t", Partitions: kadm.PartitionDetails{0: {Leader: 1}, 1: {Leader: 2}}}
	at := func(ms, bytes int64) admincall.NodeUsage {
		return admincall.NodeUsage{TimeMs: ms, Received: map[string]int64{"t": bytes}}
	}
	earlier := Usage{1: at(1000, 10), 2: at(1000, 10)}
	for name, c := range map[string]struct {
		now  Usage
		want int64
	}{
		"complete":         {Usage{1: at(2000, 110), 2: at(3000, 110), 3: at(2000, 999)}, 150},
		"silent leader":    {Usage{1: at(2000, 110), 2: {}}, -1},
		"restarted leader": {Usage{1: at(2000, 110), 2: at(2000, 0)}, -1},
	} {
		if got := c.now.rateSince(earlier, topic); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
