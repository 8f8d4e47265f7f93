package restorepoint

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

const progressKind = "progress"

// SavedPiece is a piece that an unfinished point has uploaded. It is only a hint: a later attempt uses the piece if
// the pack exists and the local log yields the same hash.
type SavedPiece struct {
	PartitionID
	Piece remote.Object `json:"Piece"`
}

// SaveProgress records pieces that the point id has uploaded. It needs feature level 7.
func SaveProgress(ctx context.Context, s objectstore.Store, id string, pieces []SavedPiece) error {
	var w blobWriter
	w.add(pieces)
	_, err := w.store(ctx, s, id, progressKind)
	return err
}

// EachSavedPiece visits the saved pieces of the point id, with the sizes of their packs. It skips corrupt records, and
// pieces whose packs are missing, archived or too short.
func EachSavedPiece(ctx context.Context, s objectstore.Store, id string, visit func(p SavedPiece, packSize int64)) error {
	var records []objectstore.Object
	sizes := map[string]int64{}
	err := objectstore.Walk(ctx, s, DataDir+id+"/", func(o objectstore.Object) error {
		if strings.HasPrefix(o.Key, DataDir+id+"/"+progressKind) {
			records = append(records, o)
		} else if !o.Archived {
			sizes[o.Key] = o.Size
		}
		return nil
	})
	group := objectstore.Group{Width: parallelReads}
	for i := 0; i < len(records) && err == nil; i++ {
		var pieces []SavedPiece
		var failure error
		err = group.Go(ctx, inflation*records[i].Size, func(ctx context.Context) {
			pieces, failure = readHashed[[]SavedPiece](ctx, s, records[i].Key)
		}, func() error {
			if Unusable(failure) {
				return nil
			}
			for _, p := range pieces {
				if size, ok := sizes[p.Piece.Key]; ok && size >= p.Piece.At+p.Piece.Size {
					visit(p, size)
				}
			}
			return failure
		})
	}
	return group.Wait(ctx, err)
}

// Resumable returns the sorted ids of the unfinished points, except those with a pack that has failed a verification.
// The caller must have written its own marker. No sweep deletes their packs while that marker exists.
func Resumable(ctx context.Context, s objectstore.Store, own string, verdicts Verdicts) ([]string, error) {
	// A point enters its next directory before it leaves the last, so listings in this order cannot miss it.
	var ids []string
	for _, dir := range []string{PendingDir, SuspendedDir} {
		found, err := listIDs(ctx, s, dir)
		if err != nil {
			return nil, err
		}
		ids = append(ids, found...)
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == own || verdicts.blame(id) })
	if len(ids) == 0 {
		return nil, nil
	}
	for _, dir := range []string{CopiesDir, PointsDir, DeletedDir} {
		ended, err := listIDs(ctx, s, dir)
		if err != nil {
			return nil, err
		}
		ids = slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(ended, id) })
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// Suspended returns when each suspended point was suspended, by the store's clock.
func Suspended(ctx context.Context, s objectstore.Store) (map[string]time.Time, error) {
	since := map[string]time.Time{}
	return since, walkIDs(ctx, s, SuspendedDir, func(id string, o objectstore.Object) { since[id] = o.Modified })
}

// Discard lets a sweep delete the objects of a suspended point that no other point needs.
func Discard(ctx context.Context, s objectstore.Store, id string) error {
	exists, err := hasManifest(ctx, s, id)
	if err != nil {
		return err
	}
	if exists {
		return s.Delete(ctx, SuspendedDir+id)
	}
	return retire(ctx, s, SuspendedDir, id)
}

func hasManifest(ctx context.Context, s objectstore.Store, id string) (bool, error) {
	for _, dir := range []string{PointsDir, CopiesDir} {
		if _, err := s.Stat(ctx, dir+id); !errors.Is(err, objectstore.ErrNotFound) {
			return err == nil, err
		}
	}
	return false, nil
}
