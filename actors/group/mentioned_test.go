package group

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/config"
)

// TestLongTransactionIsTold: a transaction may take hours if transaction.max.timeout.ms allows it. All
// groups for which it has offsets are told of its end, the first as well as the last.
func TestLongTransactionIsTold(t *testing.T) {
	st := stage.New(t, 5)
	st.Node.Config = func() *config.Broker { b := &config.Broker{}; b.Transactions.MaxTimeout = 3 * time.Hour; return b }
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, nil)().(*shard)
	s.phase = active
	s.note(1, "first")
	st.Passed = 2 * time.Hour
	s.forgetMentioned()
	s.note(1, "last")
	var told []string
	s.transactionEnded(&message.TransactionEnded{Producer: 1, Commit: true}, func(group string) { told = append(told, group) })
	if !slices.Equal(told, []string{"first", "last"}) {
		t.Errorf("told: %v", told)
	}
}

// TestMarkerOfOneGroup: telling a single group of a transaction's end takes the same time however many
// groups there are.
func TestMarkerOfOneGroup(t *testing.T) {
	allocations := func(groups int) float64 {
		s := newShard(stage.New(t, 5).Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, nil)().(*shard)
		s.phase = active
		for i := range groups {
			s.groups[strconv.Itoa(i)] = &entry{}
		}
		s.note(1, "0")
		return testing.AllocsPerRun(10, func() { s.transactionEnded(&message.TransactionEnded{Producer: 1}, func(string) {}) })
	}
	if few, many := allocations(1), allocations(10_000); many > few {
		t.Errorf("%v allocations with one group, %v with many", few, many)
	}
}
