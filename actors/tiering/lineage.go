package tiering

import (
	"context"

	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// lineage tells a log's objects from those of the histories that a takeover has abandoned. They share a directory,
// offsets and leader epochs, but eras never decrease along a log.
type lineage struct {
	generation uint32
	starts     map[uint64]int64 // the lowest offset of each era
	end        int64
}

func newLineage(generation uint32) *lineage {
	return &lineage{generation: generation, starts: map[uint64]int64{}}
}

// add takes keys in the order of their offsets.
func (l *lineage) add(k tier.Key) {
	if _, known := l.starts[k.Era]; !known {
		l.starts[k.Era] = k.Base
	}
	l.end = max(l.end, k.Next)
}

func (l *lineage) newestEra() (newest uint64) {
	for era := range l.starts {
		newest = max(newest, era)
	}
	return newest
}

// superseded reports whether a later era has continued the log before the end of an object.
func (l *lineage) superseded(k tier.Key) bool {
	for era, start := range l.starts {
		if era > k.Era && start < k.Next {
			return true
		}
	}
	return false
}

// diverges reports whether the local segments have another batch than an object, at its last one below an offset.
func diverges(ctx context.Context, s objectstore.Store, o remote.Object, r *segment.SegmentReader, g wal.GroupID,
	below int64) (differs bool, err error) {
	offset, sum := int64(-1), uint32(0)
	err = remote.Scan(o, (&verifiedObject{ctx: ctx, store: s, object: o}).download,
		func(b []byte, _ *segment.AbortedTxn) error {
			if h, _ := batch.ParseHeader(b); int64(h.BaseOffset) < below {
				offset, sum = int64(h.BaseOffset), batch.Whole(b)
			}
			return nil
		})
	if err != nil || offset < 0 {
		return false, err
	}
	local, err := r.State(g)
	if err != nil {
		return false, err
	}
	for _, seg := range local.Segments {
		if seg.Base <= offset && offset < seg.NextOffset {
			err = r.Rows(g, &seg, offset, offset+1, func(row *segment.Row) error {
				differs = row.Length > batch.HeaderSize && row.CRC != sum // a placeholder contradicts nothing
				return nil
			})
		}
	}
	return differs, err
}
