package metadata

import (
	"slices"
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestHistoryIsBounded(t *testing.T) {
	change := func(term wal.Term, index wal.Index, nonce uint64) cluster.Change {
		return cluster.Change{Term: term, Index: index, Nonce: nonce}
	}
	var h cluster.History
	for term := range wal.Term(cluster.MaxHistory + 5) {
		h = h.With(change(term, 1, 7)).With(change(term, 2, 7))
	}
	for c, want := range map[cluster.Change]bool{change(4, 3, 8): false, change(5, 1, 7): false, change(5, 2, 7): false,
		change(5, 3, 7): true, change(5, 2, 8): true, change(5000, 1, 7): true} {
		if h.Lacks(c) != want || len(h) != cluster.MaxHistory {
			t.Errorf("a history of %d terms lacks %+v: %v", len(h), c, !want)
		}
	}
}

func TestHistoryBelowLevel5(t *testing.T) {
	id, earlier := kafka.TopicID{1}, emptyImage()
	earlier.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
	applyEntry(earlier, &wal.Entry{Index: 2, Term: 2}, &entry{Records: []record{{Topic: &topicRecord{Name: "t", ID: id,
		Partitions: []*cluster.Partition{{Group: 2}}}}}})
	if earlier.History != nil {
		t.Error("a history is kept at level 4")
	}
	later := draft(earlier)
	apply(later, &record{Deleted: &id})
	for _, x := range []struct {
		remembered         []string
		continues, deleted bool
	}{{later.DeletedTopics, true, true}, {nil, false, false}, {slices.Repeat([]string{"x"}, keptDeletedTopics), true, false}} {
		later.DeletedTopics = x.remembered
		if continues(later, earlier) != x.continues || later.Deleted(id) != x.deleted {
			t.Errorf("%d deletions: continues %v, deleted %v", len(x.remembered), continues(later, earlier), later.Deleted(id))
		}
	}
}
