package tiering

import (
	"context"
	"errors"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

const (
	// maxFound is how many objects one search returns.
	maxFound = 1000
	// maxGenerations is how many generations a search skips at most. Each costs a command.
	maxGenerations = 1000
)

// eachSegment visits the segment objects under a prefix, in the order of their offsets within each generation.
func eachSegment(ctx context.Context, s objectstore.Store, prefix string, visit func(tier.Key, int64) error) error {
	err := objectstore.Walk(ctx, s, prefix, func(o objectstore.Object) error {
		if k, ok := tier.ParseKey(o.Key); ok && k.Level == 0 && k.Base < k.Next {
			return visit(k, o.Size)
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

func describe(ctx context.Context, s objectstore.Store, k tier.Key, size int64) (remote.Found, error) {
	o := remote.Object{Key: k.String(), Size: size, Hash: k.Hash, Base: k.Base, Next: k.Next}
	return remote.Describe(o, (&verifiedObject{ctx: ctx, store: s, object: o}).download)
}

// search finds the intact objects that continue a log. It only reads, so it works on a fenced prefix.
func search(ctx context.Context, s objectstore.Store, dir tier.Dir, q *message.TierSearch) (*message.TierFound, error) {
	out, end := &message.TierFound{Generation: dir.Generation}, int64(0)
	err := eachSegment(ctx, s, dir.Parent(), func(k tier.Key, _ int64) error {
		if q.First && k.Generation > out.Generation && k.Generation-dir.Generation <= maxGenerations {
			out.Generation, end = k.Generation, 0
		}
		if k.Generation == out.Generation {
			end = max(end, k.Next)
		}
		return nil
	})
	if err != nil || end <= q.From {
		return out, err
	}
	dir.Generation = out.Generation
	next := q.From
	return out, eachSegment(ctx, s, dir.String(), func(k tier.Key, size int64) error {
		n := len(out.Objects)
		rival := n > 0 && k.Base == out.Objects[n-1].Base
		switch {
		case k.Next <= q.From, !rival && k.Base < next && (n > 0 || k.Base < q.Tiered):
			return nil
		case !rival && n > 0 && (k.Base > next || n == maxFound):
			return errFound
		}
		f, err := describe(ctx, s, k, size)
		if err == nil && k.Base < q.LogEnd { // it will take the place of local records
			err = verify(ctx, s, f.Object)
		}
		known := q.EpochAt(min(k.Next, q.LogEnd) - 1)
		switch {
		case damaged(err):
			return nil
		case err != nil:
			return err
		case f.Batches == 0, f.Epoch < known, n > 0 && f.Epoch < out.Objects[n-1].Epoch:
			return nil // an earlier election has given these records up
		case f.Epoch > known && known >= 0 && end < q.LogEnd:
			return nil // the log has other records there, and goes further
		case rival:
			out.Objects = out.Objects[:n-1]
		case k.Base > next:
			out.Resumes = k.Base
			return errFound
		}
		out.Objects, next = append(out.Objects, f), k.Next
		return nil
	})
}
