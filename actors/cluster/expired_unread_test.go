package cluster

import (
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/kafka"
)

func TestExpiredUnread(t *testing.T) {
	week := kafka.Timestamp(UnreadShownFor.Milliseconds())
	var all ExpiredUnread
	for i, step := range []struct {
		partition int32
		from, to  int64
		kind      UnreadKind
		at        kafka.Timestamp
		want      int64
	}{
		{0, 10, 100, UnreadLost, 1, 90},
		{0, 10, 100, UnreadLost, 2, 90}, // repeated
		{0, 10, 120, UnreadLost, 3, 110},
		{1, 0, 5, UnreadLost, 4, 115},
		{0, 0, 130, UnreadAcknowledged, 5, 0},
		{0, 10, 130, UnreadLost, 6, 0}, // acknowledged
		{0, 10, 131, UnreadLost, 7, 1},
		{0, 10, 131, UnreadLost, 8 + week, 0}, // aged out
		{0, 10, 133, UnreadLost, 9 + week, 2},
	} {
		before, text := all, fmt.Sprint(all)
		all = all.With(UnreadChange{At: step.at,
			Updates: []UnreadUpdate{{Kind: step.kind, Group: "g", Partition: step.partition, From: step.from, To: step.to}}})
		if got := all.Of("g")[0].Shown(step.at); got != step.want || fmt.Sprint(before) != text {
			t.Errorf("step %d: %d records, want %d; the earlier value went from %s to %v", i, got, step.want, text, before)
		}
	}
}

func TestLostInEndsWithTheCount(t *testing.T) {
	lost := func(partition int32) UnreadUpdate { return UnreadUpdate{Kind: UnreadLost, Partition: partition, To: 5} }
	first := ExpiredUnread{}.With(UnreadChange{Updates: []UnreadUpdate{lost(3), lost(1), lost(4)}})
	more := first.With(UnreadChange{Updates: []UnreadUpdate{lost(2)}})
	acknowledged := first.With(UnreadChange{Updates: []UnreadUpdate{{Kind: UnreadAcknowledged}, lost(2)}})
	agedOut := first.With(UnreadChange{At: kafka.Timestamp(UnreadShownFor.Milliseconds() + 1), Updates: []UnreadUpdate{lost(2)}})
	if got := fmt.Sprint(first[0].LostIn, more[0].LostIn, acknowledged[0].LostIn, agedOut[0].LostIn); got != "[1 3 4] [1 2 3 4] [2] [2]" {
		t.Error(got)
	}
}

func TestCountsEndWithTheirTopic(t *testing.T) {
	live, softDeleted, purged := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	im := &Image{ByID: map[kafka.TopicID]*Topic{live: {ID: live}}, ByStorageID: map[kafka.TopicID]*Topic{softDeleted: {StorageID: softDeleted}}}
	all := ExpiredUnread{{Records: 7}, {Group: "g", StoredAs: live}, {Group: "g", StoredAs: softDeleted}, {Group: "g", StoredAs: purged}}
	if got := all.HeldBy(im); fmt.Sprint(got) != fmt.Sprint(all[:3]) || all[3].StoredAs != purged {
		t.Errorf("%v of %v", got, all)
	}
}

func TestAcknowledgementsDisplaceNoCount(t *testing.T) {
	all := ExpiredUnread{}.With(UnreadChange{At: 1, Updates: []UnreadUpdate{{Kind: UnreadLost, Group: "g", To: 5},
		{Kind: UnreadEstablished, Group: "g", StoredAs: kafka.TopicID{1}}}})
	for i := range 400 {
		name := fmt.Sprint(i, strings.Repeat("x", 30_000))
		all = all.With(UnreadChange{At: 2, Updates: []UnreadUpdate{{Kind: UnreadAcknowledged, Group: name, To: 5}}})
	}
	if len(all) > 200 || len(all.Of("g")) != 2 {
		t.Errorf("%d counts, of which %d are g's", len(all), len(all.Of("g")))
	}
}

func TestDroppedCountsAreCounted(t *testing.T) {
	for _, update := range []UnreadUpdate{{Kind: UnreadLost, To: 5}, {Kind: UnreadEstablished}} {
		var all ExpiredUnread
		for i := range 200 {
			update.Group, update.StoredAs = fmt.Sprint(i, strings.Repeat("x", 30_000)), kafka.TopicID{1}
			all = all.With(UnreadChange{At: kafka.Timestamp(i), Updates: []UnreadUpdate{update}})
		}
		if kept := int64(len(all) - 1); kept == 200 || kept+all.Dropped(200) != 200 {
			t.Errorf("%s: %d kept, %d dropped", update.Kind, kept, all.Dropped(200))
		}
	}
}
