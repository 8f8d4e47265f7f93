package walwriter

import (
	"slices"
	"testing"

	"chronik/actors/message"
	"chronik/wal"
)

func TestRoundIsOrderedByGroup(t *testing.T) {
	var queue []*message.WriteLog
	var f flight
	for i, g := range []wal.GroupID{7, 5, 7, 5, 2} {
		w := wal.Write{Group: g, Entries: []wal.Entry{{Index: wal.Index(i), Data: make([]byte, 100)}}}
		queue, f.writes = append(queue, &message.WriteLog{Token: uint64(i), Write: w}), append(f.writes, w)
	}
	f.writes = f.writes[:4] // the last one does not fit
	f.orderByGroup(queue, 100)
	var order []uint64
	for i, m := range queue {
		order = append(order, m.Token)
		if i < len(f.writes) && uint64(f.writes[i].Entries[0].Index) != m.Token {
			t.Errorf("write %d is not that of its message", i)
		}
	}
	if want := []uint64{1, 3, 0, 2, 4}; !slices.Equal(order, want) {
		t.Errorf("order %v, want %v", order, want)
	}
}
