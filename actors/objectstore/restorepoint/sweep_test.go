package restorepoint

import (
	"errors"
	"slices"
	"testing"
)

// sweep sweeps like a node that has just started, and expects these orphans.
func (b *bucket) sweep(orphans ...string) *Needs {
	b.t.Helper()
	n := &Needs{}
	if _, err := n.Sweep(b.t.Context(), b); err != nil || !slices.Equal(n.Orphans(), orphans) {
		b.t.Fatalf("orphans %q, expected %q; %v", n.Orphans(), orphans, err)
	}
	return n
}

func TestLostOnlyManifestFreesNothing(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	first, row := b.point(0, Partition{Tiered: b.tiered(), End: 2})
	m, _ := b.point(1, row)
	// The dead marker of a committed point is no abandonment.
	b.must(errors.Join(Delete(ctx, b, first.ID), Abandon(ctx, b, m.ID), b.Delete(ctx, PointsDir+m.ID)))
	if !b.sweep(m.ID).Has("segments/0") {
		t.Error("its tiered objects are not kept")
	}
	b.must(m.Commit(ctx, b))
	if r, err := b.verify(m.ID, false); err != nil || len(r.Problems) > 0 {
		t.Fatalf("with the manifest put back: %+v, %v", r, err)
	}
	b.must(errors.Join(b.Delete(ctx, PointsDir+m.ID), Deletable(ctx, b, m.ID), Delete(ctx, b, m.ID)))
	for range 2 {
		if err := Deletable(ctx, b, m.ID); !errors.Is(err, ErrNoPoint) {
			t.Errorf("a second deletion: %v", err)
		}
		b.sweep()
	}
	if left := b.keys(); !slices.Equal(left, []string{"segments/0", "segments/1", "segments/page"}) {
		t.Errorf("left %q", left)
	}
}

// TestPointExpiredByOlderRelease: it has no tombstone, and has left its copy and a pack that the next point uses.
func TestPointExpiredByOlderRelease(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	old, row := b.point(0, Partition{})
	next, _ := b.point(1, row)
	old.Sequence = 1
	b.must(errors.Join(old.Commit(ctx, b), b.Delete(ctx, PointsDir+old.ID), b.Delete(ctx, old.Catalog.Key),
		b.Delete(ctx, old.Parts[0].Key)))
	if ids, err := IDs(ctx, b); !slices.Equal(ids, []string{next.ID}) {
		t.Errorf("points %q, %v", ids, err)
	}
	b.sweep(old.ID)
	b.must(errors.Join(Deletable(ctx, b, old.ID), b.Delete(ctx, CopiesDir+old.ID)))
	b.sweep()
	b.must(Delete(ctx, b, next.ID))
	b.sweep()
	unnamed := b.object(DataDir+old.ID+"/pack-1", 0).Key
	b.sweep(old.ID)
	if left := b.keys(); !slices.Equal(left, []string{unnamed}) {
		t.Errorf("left %q", left)
	}
}
