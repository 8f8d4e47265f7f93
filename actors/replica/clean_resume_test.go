package replica

import (
	"math"
	"testing"

	"chronik/wal/segment"
)

func TestInterruptedCompactionIsDue(t *testing.T) {
	l := newSoleLeader(t, map[string]string{"cleanup.policy": "compact"})
	l.cfg.MinCleanableDirtyRatio, l.cfg.MaxCompactionLagMs = 0.5, math.MaxInt64
	segments := []segment.SegmentInfo{{NextOffset: 9, Bytes: 900, Sealed: true}, {Base: 9, NextOffset: 10, Bytes: 100, Sealed: true}}
	for _, goal := range []int64{10, 0} {
		l.log.inSegments(&segment.SegmentResult{Segments: segments, CleanedTo: 9, CleaningTo: goal})
		_, due := new(cleaning).cleanable(l.view())
		same(t, "compaction is due", due, goal > 0)
	}
}
