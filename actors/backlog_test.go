package actors

import "testing"

func TestBacklogCountsProposals(t *testing.T) {
	for _, c := range []struct {
		received, proposed int64
		over               bool
	}{{30, 0, false}, {30, 10, true}, {0, 63, false}} {
		b := &Backlog{Limit: 32, Memory: 64}
		b.Writing.Store(true)
		b.Bytes.Store(30)
		b.Received.Store(c.received)
		b.Proposed.Store(c.proposed)
		if b.Long() != c.over || b.Follows() == c.over {
			t.Errorf("%+v: long %v, follows %v", c, b.Long(), b.Follows())
		}
	}
}

func TestStuckEntriesDoNotSlowProducers(t *testing.T) {
	b := &Backlog{Limit: 32, Memory: 64}
	b.Writing.Store(true)
	b.Bytes.Store(1)
	b.Received.Store(70)
	if b.Long() {
		t.Error("the backlog is long")
	}
}
