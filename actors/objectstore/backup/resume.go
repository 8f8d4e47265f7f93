package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

const (
	// An interruption loses the packs in flight. So a first upload has about minPacks, unless they would be smaller
	// than minPackBytes.
	minPacks, minPackBytes = 64, 256 << 10
	// minPieceBytes keeps the next point from merging the pieces of a split segment.
	minPieceBytes = 2 * mergeBytes / mergePieces
	// Progress is saved when 1/unsavedShare of the uploaded bytes is unsaved, so that a long upload has few records.
	unsavedShare = 128
	// Progress is saved only once the oldest unsaved pack was begun minUnsavedTime ago, so that a quick upload has few records.
	minUnsavedTime = time.Second
	// keepSuspended is how long the packs of an interrupted point wait for a point that uses them.
	keepSuspended = 14 * 24 * time.Hour
)

// savedProgress lets an upload continue where the uploads of any node were interrupted. It belongs to the job.
type savedProgress struct {
	points []string                                     // see peerlink.BackupStepRequest.Resume
	pieces map[restorepoint.PartitionID][]remote.Object // sorted by Base, then longest first
	sizes  map[string]int64                             // of their packs

	unsaved      []restorepoint.SavedPiece
	unsavedBytes int64
	unsavedSince time.Duration // when the write of the first unsaved pack began
	saving       objectstore.Group
}

func (s *savedProgress) enabled() bool { return len(s.points) > 0 }

// load reads the saved pieces of some partitions.
func (s *savedProgress) load(ctx context.Context, objects *objectstore.Client, parts []*partition) error {
	s.pieces, s.sizes = map[restorepoint.PartitionID][]remote.Object{}, map[string]int64{}
	for _, p := range parts {
		s.pieces[p.PartitionID] = nil
	}
	for _, id := range s.points {
		err := restorepoint.EachSavedPiece(ctx, objects, id, func(p restorepoint.SavedPiece, packSize int64) {
			if pieces, mine := s.pieces[p.PartitionID]; mine {
				s.pieces[p.PartitionID] = append(pieces, p.Piece)
				s.sizes[p.Piece.Key] = packSize
			}
		})
		if err != nil {
			return err
		}
	}
	for _, pieces := range s.pieces {
		slices.SortStableFunc(pieces, func(a, b remote.Object) int {
			return cmp.Or(cmp.Compare(a.Base, b.Base), cmp.Compare(b.Next, a.Next))
		})
	}
	return nil
}

// from returns the saved pieces of a partition that begin at or after an offset.
func (s *savedProgress) from(p *partition, offset int64) []remote.Object {
	pieces := s.pieces[p.PartitionID]
	i, _ := slices.BinarySearchFunc(pieces, offset, func(o remote.Object, offset int64) int { return cmp.Compare(o.Base, offset) })
	return pieces[i:]
}

// noteProgress notes the pieces of a stored pack, and saves the progress if it is due.
func (u *upload) noteProgress(ctx context.Context, w *packWrite) error {
	s := &u.saved
	if !s.enabled() {
		return nil
	}
	if len(s.unsaved) == 0 {
		s.unsavedSince = w.began
	}
	for _, m := range w.members {
		s.unsaved = append(s.unsaved, restorepoint.SavedPiece{PartitionID: m.of.PartitionID, Piece: m.of.row.Pieces[m.index]})
	}
	s.unsavedBytes += w.size
	if u.now()-s.unsavedSince < minUnsavedTime {
		return nil
	}
	return u.saveProgress(ctx)
}

// saveProgress starts to write a record if enough bytes are unsaved.
func (u *upload) saveProgress(ctx context.Context) error {
	s := &u.saved
	if s.unsavedBytes < max(u.packLimit/2, u.uploaded.Load()/unsavedShare) {
		return nil
	}
	pieces := s.unsaved
	s.unsaved, s.unsavedBytes = nil, 0
	var err error
	return s.saving.Go(ctx, pieceMemory*int64(len(pieces)), func(ctx context.Context) {
		err = withRetries(ctx, u.objects, func() error { return restorepoint.SaveProgress(ctx, u.objects, u.point, pieces) })
	}, func() error { return err })
}

// nextPiece prepares the first piece of the offsets [from, to), which are in one segment. The piece has a key if an
// interrupted upload has stored the same bytes.
func (u *upload) nextPiece(ctx context.Context, p *partition, s *segment.SegmentInfo, from, to int64) (*remote.Upload, error) {
	gapEnd := to
	for _, saved := range u.saved.from(p, from) {
		if saved.Base > from {
			gapEnd = min(to, saved.Base)
			break
		}
		if saved.Next > to {
			continue
		}
		local, err := u.index(ctx, p, from, saved.Next)
		if err == nil && local.Object.Hash == saved.Hash {
			local.Object.Key, local.Object.At = saved.Key, saved.At
			return local, nil
		}
	}
	if gapEnd == to && s.Bytes <= u.pieceLimit {
		return u.index(ctx, p, from, to)
	}
	end, bytes := from, int64(0)
	err := u.segments.Rows(p.group, s, from, to, func(r *segment.Row) error {
		if bytes > 0 && (r.Base >= gapEnd || bytes >= u.pieceLimit) {
			return errPieceFull
		}
		end = r.Last + 1
		bytes += int64(r.Length)
		return nil
	})
	if err == nil {
		end = to
	} else if !errors.Is(err, errPieceFull) {
		return nil, err
	}
	return u.index(ctx, p, from, end)
}

// errPieceFull stops a scan of an index. It is not a failure.
var errPieceFull = errors.New("piece is full")

// obsolete returns the suspended points whose packs are no longer worth keeping. A wrong clock only costs another upload.
func (r retention) obsolete(h restorepoint.History, suspended map[string]time.Time) []string {
	finished := h.Last(func(m *restorepoint.Manifest) bool { return m.Absent == 0 }).ID
	return slices.DeleteFunc(slices.Sorted(maps.Keys(suspended)), func(id string) bool {
		expired := !r.paused && r.now.Sub(suspended[id]) > keepSuspended
		return id > finished && !expired
	})
}
