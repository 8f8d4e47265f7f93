//go:build e2e

package storeowner_test

import (
	"errors"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/objectstore"
)

const transitKey = objectstore.TransitDir + "1/x"

func TestTransitNeedsNoListing(t *testing.T) {
	c := newCluster(t, 1, 1, nil).start()
	c.awaitOwned(1)
	c.RunFor(10 * time.Second)
	for _, want := range []struct {
		key      string
		listings int
	}{{transitKey, 0}, {"segments/x", 1}} {
		before := c.Objects.Requests[objectstore.OpList]
		err := put(c.objects(1), want.key)
		if got := c.Objects.Requests[objectstore.OpList] - before; err != nil || got != want.listings {
			t.Errorf("%s: %d listings, %v", want.key, got, err)
		}
	}
}

func TestTransitAndCopies(t *testing.T) {
	c := newCluster(t, 1, 1, nil).start()
	c.awaitOwned(1)
	dir := objectstore.OwnerDir + c.Nodes[0].View().Image().ClusterID
	if err := put(c.Objects.At(url), dir+"/copy-00000000000000000001-a"); err != nil {
		t.Fatal(err)
	}
	c.RunFor(10 * time.Second)
	if err := c.objects(1).Delete(t.Context(), "segments/x"); !errors.Is(err, objectstore.ErrFenced) {
		t.Errorf("deleting data beside a copy: %v", err)
	}
	if err := c.objects(1).Delete(t.Context(), transitKey); err != nil {
		t.Errorf("deleting a transit object beside a copy: %v", err)
	}
	if err := put(c.Objects.At(url), dir+"/claim-00000009000000000000-b"); err != nil { // the copy takes over
		t.Fatal(err)
	}
	c.await("the fence", func() bool { return c.state(1).RivalEpoch > 0 })
	if err := put(c.objects(1), transitKey); !errors.Is(err, objectstore.ErrFenced) {
		t.Errorf("put by a fenced copy: %v", err)
	}
}

func TestTransitNeitherRaisesNorHidesProblems(t *testing.T) {
	c := newCluster(t, 1, 1, nil).start()
	c.awaitOwned(1)
	for _, denied := range []string{transitKey, "segments/x"} {
		c.Objects.Before = func(_ *actortest.Node, _ string, _ objectstore.Operation, key string) error {
			if key == denied {
				return objectstore.ErrDenied
			}
			return nil
		}
		if err := errors.Join(put(c.objects(1), "segments/x"), put(c.objects(1), transitKey)); err == nil {
			t.Fatalf("%s was not denied", denied)
		}
		c.RunFor(2 * time.Second)
		if problem := c.state(1).Problem; (problem == "") != (denied == transitKey) {
			t.Errorf("%s is denied, and the problem is %q", denied, problem)
		}
	}
}
