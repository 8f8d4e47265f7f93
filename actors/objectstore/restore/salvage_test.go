package restore

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/vfs/memfs"
)

// TestSalvage flips a bit. Exactly the batches outside the gaps are restored, and no aborted one without its marker.
func TestSalvage(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		f, ctx := newFixture(t, seed), t.Context()
		for range 4 {
			f.addPiece(1+f.random.IntN(8), 100, seed%2 == 1 && f.random.IntN(2) == 0)
		}
		o := f.log.pieces[f.random.IntN(4)]
		if seed < 2 {
			f.addPiece(40, remote.ChunkSize/12, seed == 1)
			o = f.log.pieces[4]
		}
		content, err := f.store.Get(ctx, o.Key, o.Size)
		content = slices.Clone(content)
		content[f.random.IntN(len(content))] ^= 1
		d := f.download(remote.ChunkSize)
		s := salvage{open: d.open, partial: true}
		if err := errors.Join(err, f.store.Delete(ctx, o.Key), f.store.Put(ctx, o.Key, o.Size, bytes.NewReader(content)),
			s.topic(ctx, &restorepoint.Topic{Partitions: 1}, storedRows{{}: {Pieces: f.log.pieces}})); err != nil {
			t.Fatal(err)
		}
		if g := s.gaps[len(s.gaps)-1]; g.From < o.Base || g.To > o.Next || (seed < 2 && g.To-g.From == o.Next-o.Base) {
			t.Fatalf("seed %d: gap %+v for damage in offsets %d to %d", seed, g, o.Base, o.Next)
		}
		d.seed.Gaps = s.gaps
		restored, aborted := restoreBatches(t, d)
		for _, b := range f.batches {
			h, _ := batch.ParseHeader(b)
			at, want := int64(h.BaseOffset), true
			for _, g := range s.gaps {
				want = want && (at < g.From || at >= g.To || (g.Producer != nil && *g.Producer != h.ProducerID))
			}
			aborts := func(a segment.AbortedTxn) bool {
				return a.Producer == int64(h.ProducerID) && a.First <= at && at <= a.Last
			}
			if bytes.Equal(restored[at], b) != want {
				t.Fatalf("seed %d: offset %d contradicts %q", seed, at, s.missing)
			}
			if want && slices.ContainsFunc(f.aborted, aborts) != slices.ContainsFunc(aborted, aborts) {
				t.Fatalf("seed %d: the transaction at offset %d has another outcome", seed, at)
			}
		}
	}
}

func restoreBatches(t *testing.T, d *download) (batches map[int64][]byte, aborted []segment.AbortedTxn) {
	segments, err := segment.OpenSegments(memfs.NewMem(), "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	batches = map[int64][]byte{}
	for at, more := (position{}), true; more; {
		p, err := d.next(t.Context(), at)
		if err == nil {
			_, err = segments.Append(p.SegmentAppend)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range p.Entries {
			batches[e.BaseOffset] = e.Data
		}
		at, more, aborted = p.position, p.Hold, append(aborted, p.Aborted...)
	}
	return batches, aborted
}
