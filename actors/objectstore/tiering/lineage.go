package tiering

import (
	"context"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// lineage distinguishes a log's objects from those of the histories that a takeover has abandoned. They share a
// directory, offsets and leader epochs, but eras never decrease along a log.
type lineage struct {
	generation uint32
	starts     map[uint64]int64    // the lowest offset of each era
	last       map[uint64]tier.Key // the last key of each era
	// continues maps an era to its predecessor: the latest earlier era whose last object so far ends or begins where
	// this era begins.
	continues map[uint64]uint64
	end       int64
	branch    uint64 // the highest branch seen
}

func newLineage(generation uint32) *lineage {
	return &lineage{generation: generation, starts: map[uint64]int64{}, last: map[uint64]tier.Key{},
		continues: map[uint64]uint64{}}
}

// add records a key. Keys must arrive in offset order.
func (l *lineage) add(k tier.Key) {
	if _, known := l.starts[k.Era]; !known {
		l.starts[k.Era] = k.Base
		for era, last := range l.last {
			if era < k.Era && (last.Next == k.Base || last.Base == k.Base) {
				l.continues[k.Era] = max(l.continues[k.Era], era)
			}
		}
	}
	l.last[k.Era] = k
	l.end = max(l.end, k.Next)
	l.branch = max(l.branch, k.Branch)
}

// confirmed reports whether the objects of an era that are not superseded are known to be the log's own: no takeover
// has followed them, or the uploads after it have continued them.
func (l *lineage) confirmed(era uint64, q *message.TierSearch) bool {
	for at := q.Era; at > era; {
		earlier, ok := l.continues[at]
		if !ok {
			return false
		}
		at = earlier
	}
	return true
}

func (l *lineage) newestEra() (newest uint64) {
	for era := range l.starts {
		newest = max(newest, era)
	}
	return newest
}

// superseded reports whether a later era begins before the end of an object, which then belongs to an abandoned history.
func (l *lineage) superseded(k tier.Key) bool {
	for era, start := range l.starts {
		if era > k.Era && start < k.Next {
			return true
		}
	}
	return false
}

var markerSize = uint32(len(batch.BuildMarker(batch.Producer{}, batch.Marker{}, 0)))

// lastOriginal returns the last surviving local batch within an object's offsets. It skips batches that a repair, an
// adoption or a trim may have written. last.Length is 0 if there is none.
func lastOriginal(r *segment.SegmentReader, g wal.GroupID, o remote.Object, q *message.TierSearch,
) (last segment.Row, err error) {
	local, err := r.State(g)
	if err != nil {
		return last, err
	}
	to, previous := min(o.Next, q.Survived), int64(0)
	for _, seg := range local.Segments {
		if seg.NextOffset < o.Base || seg.Base >= to || err != nil {
			continue
		}
		err = r.Rows(g, &seg, seg.Base, min(to, seg.NextOffset), func(row *segment.Row) error {
			marker := row.Length == markerSize && row.Timestamp == previous // as a repair writes it
			trimmed := row.Base < q.From && q.From <= row.Last
			if row.Base >= o.Base && row.Length > batch.HeaderSize && !marker && !trimmed {
				last = *row
			}
			previous = row.Timestamp
			return nil
		})
	}
	return last, err
}

// diverges verifies an object, and reports whether it belongs to a different history than the surviving log. It compares
// the batch that lastOriginal returns. In a confirmed era, a mismatch with a different leader epoch is attributed to an
// election and does not count, unless the log was repaired, which means that its records are committed.
func diverges(ctx context.Context, s objectstore.Store, r *segment.SegmentReader, k tier.Key, o remote.Object,
	q *message.TierSearch, confirmed bool) (differs bool, err error) {
	row, err := lastOriginal(r, k.Group, o, q)
	if err != nil {
		return false, err
	}
	offset := kafka.Offset(row.Base)
	err = remote.Scan(o, (&verifiedObject{ctx: ctx, store: s, object: o}).download,
		func(b []byte, _ *segment.AbortedTxn) error {
			h, _ := batch.ParseHeader(b)
			if row.Length > 0 && h.BaseOffset <= offset && offset < h.NextOffset() && batch.Whole(b) != row.CRC {
				differs = !confirmed || q.Repaired || h.LeaderEpoch == q.EpochAt(row.Base)
			}
			return nil
		})
	return differs, err
}
