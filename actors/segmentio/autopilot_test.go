package segmentio

import (
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/segment"
)

func TestAutopilotRateLimitsOnlyItsMoves(t *testing.T) {
	for _, reason := range []string{"", "heal"} {
		p, segments := newPlay(t)
		cfg := *config.Default()
		cfg.Autopilot.MoveRate = background.Burst / 8
		p.Node.Config = func() *config.Broker { return &cfg }
		p.Node.View.Image().ByGroup[3] = cluster.PartitionRef{Partition: &cluster.Partition{MoveReason: reason}}
		w := NewWriter(p.Node, segments)().(*Writer)
		m := &message.WriteSegment{Append: segment.SegmentAppend{Group: 3, Hold: true,
			Entries: []segment.SegmentEntry{{Entry: wal.Entry{Data: make([]byte, background.Burst)}}}}}
		w.rest(m)
		if rest, _ := w.rest(m); (rest == 8*time.Second) != (reason != "") {
			t.Errorf("reason %q: rests for %v", reason, rest)
		}
	}
}
