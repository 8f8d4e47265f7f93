package walwriter

import (
	"cmp"
	"slices"

	"chronik/actors/message"
	"chronik/wal"
)

// orderByGroup puts each group's writes next to each other, in their order, so that a consumer later reads them with
// one disk request. Rounds of small writes are left alone: their batches move to the groups' own files.
func (f *flight) orderByGroup(queue []*message.WriteLog, large int) {
	size := 0
	for i := range f.writes {
		size += wal.BytesOf(f.writes[i].Entries)
	}
	if size < len(f.writes)*large {
		return
	}
	queue = queue[:len(f.writes)]
	slices.SortStableFunc(queue, func(a, b *message.WriteLog) int { return cmp.Compare(a.Write.Group, b.Write.Group) })
	for i, m := range queue {
		f.writes[i] = m.Write
	}
}
