package restorepoint

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/objectstore"
)

// distant takes a second for each request about records.
type distant struct{ objectstore.Store }

func (d distant) Stat(ctx context.Context, key string) (objectstore.Object, error) {
	objectstore.Goroutines{}.Sleep(ctx, time.Second)
	return d.Store.Stat(ctx, key)
}

func (d distant) ReadAt(ctx context.Context, key string, p []byte, at int64) error {
	objectstore.Goroutines{}.Sleep(ctx, time.Second)
	return d.Store.ReadAt(ctx, key, p, at)
}

func TestVerifyOverlapsRequests(t *testing.T) {
	b := &bucket{t: t}
	var m *Manifest
	var row Partition
	for minute := range 32 {
		m, row = b.point(minute, row)
	}
	synctest.Test(t, func(t *testing.T) {
		v, began := Verifier{Open: func(string) (objectstore.Store, error) { return distant{b}, nil }}, time.Now()
		report, err := v.Verify(objectstore.AsJob(t.Context()), m.ID)
		if took := time.Since(began); err != nil || len(report.Problems) > 0 || took != 4*time.Second {
			t.Errorf("64 requests took %v: %+v, %v", took, report, err)
		}
	})
}
