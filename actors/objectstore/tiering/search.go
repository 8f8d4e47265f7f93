package tiering

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

const (
	// maxFound is how many objects one search returns.
	maxFound = 1000
	// maxGenerations is how many tier generations a search skips at most. Each costs a command.
	maxGenerations = 1000
	// maxExact is how many unadopted objects a search records individually. Each stays in the partition's checkpoint.
	maxExact = 32
)

// eachSegment visits the segment objects under a prefix, in the order of their offsets within each tier generation.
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

// foreign reports whether another copy of the cluster has uploaded an object. Eras after q.Era do not count as foreign,
// since the surviving node may just have missed them.
func foreign(q *message.TierSearch, k tier.Key) bool { return k.Era < q.Era && !q.HasEra(k.Era) }

// findLineage lists the partition's objects, and returns the lineage of the tier generation in which the log continues.
// If the log has no tiered object in its own tier generation (q.First), later tier generations qualify too, and the newest
// era wins.
func findLineage(ctx context.Context, s objectstore.Store, dir tier.Dir, q *message.TierSearch) (*lineage, error) {
	all := map[uint32]*lineage{dir.Generation: newLineage(dir.Generation)}
	err := eachSegment(ctx, s, dir.Parent(), func(k tier.Key, _ int64) error {
		later := q.First && k.Generation > dir.Generation && k.Generation-dir.Generation <= maxGenerations
		if (later || k.Generation == dir.Generation) && !foreign(q, k) {
			if all[k.Generation] == nil {
				all[k.Generation] = newLineage(k.Generation)
			}
			all[k.Generation].add(k)
		}
		return nil
	})
	return slices.MaxFunc(slices.Collect(maps.Values(all)), func(a, b *lineage) int {
		return cmp.Or(cmp.Compare(a.newestEra(), b.newestEra()), cmp.Compare(a.generation, b.generation))
	}), err
}

// withSpan adds a span to a list. In a long list it joins adjacent ones, which may then cover adopted objects too.
func withSpan(list []tier.Span, s tier.Span) []tier.Span {
	for i := len(list) - 1; i >= maxExact; i-- {
		if o := list[i]; o.Era == s.Era && o.Next >= s.Base {
			list[i] = tier.Span{Era: s.Era, Base: min(o.Base, s.Base), Next: max(o.Next, s.Next),
				Branch: max(o.Branch, s.Branch)}
			return list
		}
	}
	return append(list, s)
}

// search finds the intact objects that continue a log. It only reads, so it works on a fenced prefix.
func search(ctx context.Context, s objectstore.Store, local *segment.SegmentReader, dir tier.Dir,
	q *message.TierSearch) (*message.TierFound, error) {
	line, err := findLineage(ctx, s, dir, q)
	out := &message.TierFound{Generation: line.generation}
	if err != nil || line.end <= q.From {
		return out, err
	}
	dir.Generation = out.Generation
	next := q.From
	last := tier.Key{}
	// The eras whose objects diverge from the surviving log.
	abandoned := map[uint64]bool{}
	leaveUnadopted := func(span tier.Span) error {
		out.Unadopted = withSpan(out.Unadopted, span)
		return nil
	}
	return out, eachSegment(ctx, s, dir.String(), func(k tier.Key, size int64) error {
		n := len(out.Objects)
		// A rival begins at the same offset as the last accepted object, and replaces it if it passes the checks below.
		rival := n > 0 && k.Base == out.Objects[n-1].Base
		switch {
		case foreign(q, k), line.superseded(k), abandoned[k.Era], k.Next <= q.From:
			return nil
		case !rival && k.Base < next && (n > 0 || k.Base < q.Tiered):
			return leaveUnadopted(k.Span())
		case !rival && n > 0 && (k.Base > next || n == maxFound):
			return errFound
		}
		f, err := describe(ctx, s, k, size)
		if err == nil && k.Base < q.Survived {
			abandoned[k.Era], err = diverges(ctx, s, local, k, f.Object, q, line.confirmed(k.Era, q))
		} else if err == nil && k.Base < q.LogEnd { // it will take the place of local records
			err = verify(ctx, s, f.Object)
		}
		known := q.EpochAt(min(k.Next, q.LogEnd) - 1)
		switch {
		case abandoned[k.Era]:
			return leaveUnadopted(tier.Span{Era: k.Era, Base: k.Base, Next: line.end, Branch: line.branch + 1})
		case loss.Is(err) && k.Next <= q.Survived && !q.Repaired: // it is uploaded again
			return nil
		case loss.Is(err):
			return leaveUnadopted(k.Span())
		case err != nil:
			return err
		case f.Batches == 0:
			return nil
		case f.Epoch < known, n > 0 && k.Era == last.Era && f.Epoch < out.Objects[n-1].Epoch:
			return leaveUnadopted(k.Span()) // an earlier election discarded these records
		case f.Epoch > known && known >= 0 && line.end < q.LogEnd:
			return leaveUnadopted(k.Span()) // the log has other records there, and goes further
		case rival:
			out.Objects, out.Unadopted = out.Objects[:n-1], withSpan(out.Unadopted, last.Span())
		case k.Base > next:
			out.Resumes, out.ResumesEra = k.Base, k.Era
			return errFound
		}
		if f.Epoch > known && known >= 0 && k.Base < q.Survived && !q.Repaired {
			out.Replaced = k.Next
		}
		out.Objects = append(out.Objects, f)
		next = k.Next
		last = k
		return nil
	})
}
