package objectstore_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/actors/objectstore/storetest"
)

func newClient(t *testing.T, s objectstore.Store) *objectstore.Client {
	c, err := objectstore.NewClient("s3://own", func(string) (objectstore.Store, error) { return s, nil },
		objectstore.Goroutines{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func put(ctx context.Context, s objectstore.Store, key string) error {
	return s.Put(ctx, key, 1, strings.NewReader("x"))
}

func TestConformance(t *testing.T) {
	c := newClient(t, &memstore.Memory{Now: time.Now})
	c.SetOwned(true)
	storetest.Conformance(t, c, storetest.Sizes{Objects: 2000, Bytes: 1 << 17})
}

func TestOnlyTheOwnPrefixIsWritten(t *testing.T) {
	ctx, memory := t.Context(), &memstore.Memory{}
	if err := put(ctx, memory, "kept"); err != nil {
		t.Fatal(err)
	}
	c := newClient(t, memory)
	_, listErr := c.List(ctx, "", "")
	for _, err := range []error{put(ctx, c, "new"), c.Delete(ctx, "kept"), listErr} {
		if !objectstore.Retriable(err) {
			t.Errorf("before the owner is known: %v", err)
		}
	}
	c.SetOwned(true)
	for _, url := range []string{"", "s3://other"} {
		s, err := c.Open(url)
		if err != nil {
			t.Fatal(err)
		}
		if !errors.Is(put(ctx, s, "new"), objectstore.ErrInvalid) || s.Delete(ctx, "kept") == nil {
			t.Errorf("%q is not read-only", url)
		}
		if page, err := s.List(ctx, "", ""); err != nil || len(page.Objects) != 1 || page.Objects[0].Key != "kept" {
			t.Errorf("%q has %v (%v)", url, page, err)
		}
	}
}

func TestLanesAreBoundedAndEveryJobRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, &memstore.Memory{})
		var started, slept, interrupted atomic.Int64
		job := func(ctx context.Context) {
			started.Add(1)
			if err := c.Sleep(ctx, time.Hour); errors.Is(err, objectstore.ErrUnavailable) {
				interrupted.Add(1)
			} else {
				slept.Add(1)
			}
		}
		want := func(nStarted, nInterrupted int) {
			t.Helper()
			synctest.Wait()
			if started.Load() != int64(nStarted) || interrupted.Load() != int64(nInterrupted) || slept.Load() != 0 {
				t.Fatalf("%d jobs started and %d were interrupted, want %d and %d", started.Load(), interrupted.Load(),
					nStarted, nInterrupted)
			}
		}
		width, cancel := objectstore.Upload.Width(), c.Go(objectstore.Upload, job)
		for range width - 1 + objectstore.MaxWaiting {
			c.Go(objectstore.Upload, job)
		}
		want(width, 0)
		c.Go(objectstore.Upload, job) // one too many
		want(width+1, 1)
		c.Go(objectstore.Download, job)
		want(width+2, 1)
		cancel()
		want(width+3, 2)
		c.Close()
		want(width+objectstore.MaxWaiting+2, width+objectstore.MaxWaiting+2)
	})
}

// interleaved calls before ahead of each listing and put.
type interleaved struct {
	objectstore.Store
	before func()
}

func (s interleaved) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	s.before()
	return s.Store.List(ctx, prefix, after)
}

func (s interleaved) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	s.before()
	return s.Store.Put(ctx, key, size, body)
}

func TestOneOfTwoClaimsWins(t *testing.T) {
	a, b := objectstore.Marker{Cluster: "a", ID: "1"}, objectstore.Marker{Cluster: "b", ID: "1"}
	for at := range 5 { // the requests of a claim
		ctx := t.Context()
		memory := &memstore.Memory{}
		requests := 0
		var errB error
		errA := a.Claim(ctx, interleaved{memory, func() {
			requests++
			if requests == at+1 {
				errB = b.Claim(ctx, memory)
			}
		}})
		winner, loser := a, b
		if errA != nil {
			winner, loser, errA, errB = b, a, errB, errA
		}
		if errA != nil || !errors.Is(errB, objectstore.ErrForeign) {
			t.Fatalf("b claims before request %d of a: %v and %v", at, errA, errB)
		}
		if winner.Verify(ctx, memory) != nil || !errors.Is(loser.Verify(ctx, memory), objectstore.ErrForeign) {
			t.Errorf("b claims before request %d of a: the markers do not show the winner", at)
		}
	}
}
