package cluster

import (
	"slices"
	"testing"

	"chronik/protocol/kafka"
)

func TestRowRanks(t *testing.T) {
	var ranks RowRanks
	for _, next := range []RowRank{{From: 5}, {From: 7}, {From: 12, Diverged: 1}, {From: 10, Diverged: 2},
		{From: 20, Diverged: 3}, {From: 30, Diverged: 4}, {From: 40, Diverged: 5}} {
		ranks = ranks.With(next)
	}
	got := RowRanks{ranks.At(4), ranks.At(19), ranks.At(20), ranks.At(99)}
	want := RowRanks{{Diverged: -1}, {From: 5, Inexact: true}, {From: 20, Diverged: 3}, {From: 40, Diverged: 5}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRewindRestoresRowRanks(t *testing.T) {
	type ranks = map[kafka.PartitionIndex]RowRanks
	seed := &TableSeed{Progress: &TableProgress{Rewrites: TableRewrites{Ranks: ranks{0: {{}}}}}}
	later := &TableProgress{Diverged: 9, Rewrites: TableRewrites{Ranks: ranks{0: {{Diverged: 9}}}}}
	seed.Rewind(later, 1)
	if got := later.Rewrites.Ranks[0].At(0); got.Diverged != 0 {
		t.Errorf("got %+v", got)
	}
}
