package restorepoint

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// TestOrderTrustsNoClock: sequence numbers order points whatever the clocks say. Without them, the store's clock
// corrects a node's that is ahead.
func TestOrderTrustsNoClock(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		b := &bucket{t: t}
		numbered := seed%2 == 0
		var want []string
		for i := range 8 {
			stored := noon.Add(time.Duration(i) * time.Minute)
			m := &Manifest{Time: stored.AddDate(random.IntN(2), 0, 0)}
			if numbered {
				m.Sequence, m.Time = uint64(i+1), m.Time.AddDate(-random.IntN(2), 0, 0)
				stored = m.Time
			}
			m.ID, b.Now = NewID(m.Time, 0), func() time.Time { return stored }
			b.must(m.Commit(t.Context(), b))
			want = append(want, m.ID)
		}
		h, err := ReadHistory(t.Context(), b, nil)
		if !slices.EqualFunc(h, want, func(e Entry, id string) bool { return e.ID == id }) {
			t.Fatalf("seed %d: %v, expected %q; %v", seed, h, want, err)
		}
	}
}

func TestLostManifestIsNoDeletion(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	m, _ := b.point(0, Partition{})
	m.Sequence = 1
	b.must(m.Commit(ctx, b))
	stranger := DataDir + m.ID + "/notes.txt"
	b.must(put(ctx, b, stranger, []byte("x")))
	for _, missing := range []bool{false, true} {
		b.must(put(ctx, b, PointsDir+m.ID, []byte("{")))
		if missing {
			b.must(b.Delete(ctx, PointsDir+m.ID))
		}
		if n, err := new(Needs).Sweep(ctx, b); n > 0 || err != nil {
			t.Fatalf("deleted %d, %v", n, err)
		}
		if _, err := Find(ctx, b, time.Time{}); err != nil {
			t.Error(err)
		}
		if r, err := b.verify(m.ID, false); err != nil || len(r.Problems) != 1 || r.Problems[0].Missing != missing {
			t.Errorf("%+v, %v", r, err)
		}
	}
	b.must(Delete(ctx, b, m.ID))
	b.sweep()
	if _, err := new(Needs).Sweep(ctx, b); err != nil || !slices.Equal(b.keys(), []string{stranger}) {
		t.Errorf("left %q, %v", b.keys(), err)
	}
}

func TestOrderAcrossReleases(t *testing.T) {
	t.Parallel()
	b := &bucket{t: t}
	var h History
	for i, p := range []struct {
		minute   int
		numbered bool
	}{{0, false}, {1, true}, {2, true}, {3, false}, {1000, false}, {5, true}, {-9, true}} {
		m := &Manifest{Time: noon.Add(time.Duration(p.minute) * time.Minute)}
		m.ID = NewID(m.Time, 0)
		if p.numbered {
			m.Sequence, m.Follows = h.End()
			m.Sequence++
		}
		b.must(m.Commit(t.Context(), b))
		var err error
		h, err = ReadHistory(t.Context(), b, nil)
		if err != nil || h.Newest().ID != m.ID {
			t.Fatalf("point %d: the newest is %s, expected %s; %v", i, h.Newest().ID, m.ID, err)
		}
	}
}
