package group

import (
	"testing"

	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
)

// TestForgetWhatIsNotThere: when a topic is deleted, a group without offsets for it has the same work
// however many offsets it has for other topics.
func TestForgetWhatIsNotThere(t *testing.T) {
	allocations := func(offsets int32) float64 {
		r := newRig(t)
		for p := range offsets {
			r.m.offsets.table.set("t", p, committed{})
		}
		deleted := map[string]kafka.TopicID{"u": grouptest.IDOf("u")}
		return testing.AllocsPerRun(10, func() { r.m.forget(r.now, deleted) })
	}
	if few, many := allocations(1), allocations(10_000); many > few {
		t.Errorf("%v allocations with one offset, %v with many", few, many)
	}
}
