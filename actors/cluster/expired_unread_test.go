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
		partition   int32
		from, to    int64
		acknowledge bool
		at          kafka.Timestamp
		want        int64
	}{
		{0, 10, 100, false, 1, 90},
		{0, 10, 100, false, 2, 90}, // repeated
		{0, 10, 120, false, 3, 110},
		{1, 0, 5, false, 4, 115},
		{0, 0, 130, true, 5, 0},
		{0, 10, 130, false, 6, 0}, // acknowledged
		{0, 10, 131, false, 7, 1},
		{0, 10, 131, false, 8 + week, 0}, // aged out
		{0, 10, 133, false, 9 + week, 2},
	} {
		before, text := all, fmt.Sprint(all)
		all = all.With(UnreadChange{At: step.at, Acknowledge: step.acknowledge,
			Ranges: []UnreadRange{{Group: "g", Partition: step.partition, From: step.from, To: step.to}}})
		if got := all.Of("g")[0].Shown(step.at); got != step.want || fmt.Sprint(before) != text {
			t.Errorf("step %d: %d records, want %d; the earlier value went from %s to %v", i, got, step.want, text, before)
		}
	}
}

func TestAcknowledgementsDisplaceNoCount(t *testing.T) {
	all := ExpiredUnread{}.With(UnreadChange{At: 1, Ranges: []UnreadRange{{Group: "g", To: 5}}})
	for i := range 200 {
		name := fmt.Sprint(i, strings.Repeat("x", 30_000))
		all = all.With(UnreadChange{At: 2, Acknowledge: true, Ranges: []UnreadRange{{Group: name, To: 5}}})
	}
	if len(all) > 100 || len(all.Of("g")) != 1 {
		t.Errorf("%d counts, of which %d are g's", len(all), len(all.Of("g")))
	}
}

func TestDroppedCountsAreCounted(t *testing.T) {
	var all ExpiredUnread
	for i := range 100 {
		name := fmt.Sprint(i, strings.Repeat("x", 30_000))
		all = all.With(UnreadChange{At: kafka.Timestamp(i), Ranges: []UnreadRange{{Group: name, StoredAs: kafka.TopicID{1}, To: 5}}})
	}
	if kept := int64(len(all) - 1); kept == 100 || kept+all.Dropped(100) != 100 {
		t.Errorf("%d kept, %d dropped", kept, all.Dropped(100))
	}
}
