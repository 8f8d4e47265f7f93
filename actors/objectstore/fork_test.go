package objectstore_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
)

const roundTrip = 50 * time.Millisecond

// distantStore has the object "k", and takes a roundTrip for each read.
type distantStore struct {
	memstore.Memory
	data     []byte
	requests atomic.Int64
}

func newDistantStore(t *testing.T, size int) *distantStore {
	s := &distantStore{data: make([]byte, size)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(s.data)
	if err := s.Put(t.Context(), "k", int64(size), bytes.NewReader(s.data)); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *distantStore) ReadAt(ctx context.Context, key string, p []byte, at int64) error {
	s.requests.Add(1)
	objectstore.Goroutines{}.Sleep(ctx, roundTrip)
	return s.Memory.ReadAt(ctx, key, p, at)
}

// inJob returns how many round trips a job takes in virtual time, and checks that it frees its memory.
func inJob(t *testing.T, memory int64, job func(*testing.T, context.Context)) (trips int) {
	synctest.Test(t, func(t *testing.T) {
		j, began := objectstore.NewJobs(t.Context(), objectstore.Goroutines{}), time.Now()
		j.SetForkMemory(memory)
		job(t, j.Context())
		trips = int(time.Since(began) / roundTrip)
		j.Close()
		if j.ForkBytes() != 0 {
			t.Errorf("%d bytes are still reserved", j.ForkBytes())
		}
	})
	return trips
}

func TestReadAheadUsesItsMemory(t *testing.T) {
	const size, piece = 6 * objectstore.SpanSize, objectstore.SpanSize * 3 / 4
	s := newDistantStore(t, size)
	for memory, want := range map[int64]int{0: 6, 2 * objectstore.SpanSize: 3, size: 1} {
		trips := inJob(t, memory, func(t *testing.T, ctx context.Context) {
			var r objectstore.ReadAhead
			defer r.Close()
			r.Plan(s, "", "k", 0, size)
			for at, p := int64(0), make([]byte, piece); at < size; at += piece {
				if err := r.ReadAt(ctx, s, "", "k", p, at); err != nil || !bytes.Equal(p, s.data[at:][:piece]) {
					t.Errorf("wrong bytes at %d: %v", at, err)
				}
			}
		})
		if requests := s.requests.Swap(0); trips != want || requests != 6 {
			t.Errorf("with %d bytes: %d requests in %d round trips, want 6 in %d", memory, requests, trips, want)
		}
	}
}

// Ranges are skipped, not announced, or beyond the end of the object.
func TestReadAheadEqualsStore(t *testing.T) {
	const size = 2 * objectstore.SpanSize
	s := newDistantStore(t, size)
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		inJob(t, random.Int64N(size), func(t *testing.T, ctx context.Context) {
			var r objectstore.ReadAhead
			defer r.Close()
			var reads [][2]int64
			for at := int64(0); at < size; {
				n := 1 + random.Int64N(size>>random.IntN(10))
				if random.IntN(8) > 0 {
					r.Plan(s, "", "k", at, n)
				}
				if random.IntN(8) > 0 {
					reads = append(reads, [2]int64{at, n})
				}
				at += n
			}
			for _, read := range reads {
				at, p := read[0], make([]byte, read[1])
				var err error
				if random.IntN(2) == 0 {
					err = r.ReadAt(ctx, s, "", "k", p, at)
				} else {
					p, err = r.View(ctx, s, "", "k", at, read[1])
				}
				if errors.Is(err, objectstore.ErrRange) != (at+read[1] > size) || (err == nil && !bytes.HasPrefix(s.data[at:], p)) {
					t.Errorf("seed %d, range %v: wrong result; the error is %v", seed, read, err)
				}
			}
		})
	}
}

func TestGroupKeepsOrderAndBounds(t *testing.T) {
	for memory, want := range map[int64]int{0: 8, 2: 4, 100: 2} {
		var order []int
		trips := inJob(t, memory, func(t *testing.T, ctx context.Context) {
			g := objectstore.Group{Width: 4}
			for i := range 8 {
				_ = g.Go(ctx, 1, func(ctx context.Context) { objectstore.Goroutines{}.Sleep(ctx, roundTrip+time.Duration(8-i)) },
					func() error { order = append(order, i); return nil })
			}
			if err := g.Wait(ctx, nil); err != nil {
				t.Error(err)
			}
		})
		if trips != want || len(order) != 8 || !slices.IsSorted(order) {
			t.Errorf("with %d bytes: %v in %d round trips, want %d", memory, order, trips, want)
		}
	}
}

func TestGroupCancelsAfterError(t *testing.T) {
	trips := inJob(t, 2, func(t *testing.T, ctx context.Context) {
		g := objectstore.Group{Width: 2}
		_ = g.Go(ctx, 1, func(ctx context.Context) { objectstore.Goroutines{}.Sleep(ctx, roundTrip) }, func() error { return objectstore.ErrDenied })
		_ = g.Go(ctx, 1, func(ctx context.Context) { objectstore.Goroutines{}.Sleep(ctx, time.Hour) }, func() error { return nil })
		if err := g.Wait(ctx, nil); !errors.Is(err, objectstore.ErrDenied) {
			t.Errorf("the result is %v", err)
		}
	})
	if trips != 1 {
		t.Errorf("it took %d round trips", trips)
	}
}
