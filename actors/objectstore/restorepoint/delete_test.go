package restorepoint

import (
	"context"
	"errors"
	"io"
	"syscall"
	"testing"

	"chronik/actors/objectstore"
)

type fullStore struct{ objectstore.Store }

func (fullStore) Put(context.Context, string, int64, io.Reader) error { return syscall.ENOSPC }

func TestFullStoreCanBeFreed(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	first, row := b.point(0, Partition{})
	second, row := b.point(1, row)
	failed, _ := b.point(2, row)
	b.must(errors.Join(Mark(ctx, b, failed.ID), b.Delete(ctx, PointsDir+failed.ID)))

	full := fullStore{b}
	b.must(errors.Join(Abandon(ctx, full, failed.ID), Delete(ctx, full, first.ID)))
	if r, err := b.verify(second.ID, false); err != nil || len(r.Problems) > 0 {
		t.Fatalf("the remaining point: %+v, %v", r, err)
	}
	b.must(Delete(ctx, full, second.ID))
	if left := b.keys(); len(left) > 0 {
		t.Errorf("left %q", left)
	}
}

func TestLateCopyRevivesNoPoint(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	m, _ := b.point(0, Partition{})
	m.Sequence = 1
	// Without a deletion the copy is the point, even if its marker is found dead.
	b.must(errors.Join(m.Commit(ctx, b), b.Delete(ctx, PointsDir+m.ID), Abandon(ctx, b, m.ID)))
	if ids, err := IDs(ctx, b); err != nil || len(ids) != 1 {
		t.Fatalf("points %q, %v", ids, err)
	}
	b.must(errors.Join(Delete(ctx, b, m.ID), m.Commit(ctx, b), b.Delete(ctx, PointsDir+m.ID)))
	if ids, err := IDs(ctx, b); err != nil || len(ids) != 0 {
		t.Fatalf("points after the deletion %q, %v", ids, err)
	}
	b.sweep()
	b.sweep()
	if left := b.keys(); len(left) > 0 {
		t.Errorf("left %q", left)
	}
}
