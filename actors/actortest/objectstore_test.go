//go:build e2e

package actortest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/env"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
)

// bareNode returns a node without actors, and its client.
func bareNode(t *testing.T, stores *ObjectStores) (c *Cluster, objects *objectstore.Client) {
	c = NewCluster(1, 1)
	c.UseObjectStore(stores, ObjectStoreURL)
	c.Nodes[0].Boot = func(e *env.Env, _ *actors.Runtime) error {
		objects = e.Objects
		return nil
	}
	c.Nodes[0].Start()
	t.Cleanup(c.EndJobs)
	return c, objects
}

func TestObjectStoreConformance(t *testing.T) {
	_, objects := bareNode(t, nil)
	storetest.Conformance(t, objects, storetest.Sizes{Objects: 40, Bytes: 1 << 17})
}

func TestObjectStoreFaults(t *testing.T) {
	c, objects := bareNode(t, &ObjectStores{FaultRate: 0.5})
	stored := func(key string) bool {
		_, err := c.Objects.At(ObjectStoreURL).Stat(t.Context(), key)
		return !errors.Is(err, objectstore.ErrNotFound)
	}
	type outcome struct{ succeeded, storedThen, storedLater bool }
	outcomes := map[string]outcome{}
	for i := range 100 {
		objects.Go(objectstore.Upload, func(ctx context.Context) {
			key := fmt.Sprint(i)
			err := objects.Put(ctx, key, 2, strings.NewReader("xx"))
			outcomes[key] = outcome{succeeded: err == nil, storedThen: stored(key)}
		})
	}
	c.RunFor(time.Hour)
	kinds := map[outcome]int{}
	for key, o := range outcomes {
		o.storedLater = stored(key)
		kinds[o]++
	}
	if len(outcomes) != 100 || len(kinds) != 4 || kinds[outcome{true, true, true}] == 0 || kinds[outcome{}] == 0 ||
		kinds[outcome{false, true, true}] == 0 || kinds[outcome{false, false, true}] == 0 {
		t.Errorf("outcomes: %+v", kinds)
	}
}

func TestCrashEndsObjectStoreJobs(t *testing.T) {
	c, objects := bareNode(t, nil)
	var returned, unwound bool
	objects.Go(objectstore.Upload, func(ctx context.Context) {
		defer func() { unwound = true }()
		_ = objects.Put(ctx, "x", 1, strings.NewReader("x"))
		returned = true
	})
	c.RunUntil(time.Second, func() bool { return c.Objects.Requests[objectstore.OpPut] == 1 })
	c.Nodes[0].Crash()
	c.RunFor(time.Second)
	if returned || !unwound || c.Violation != nil {
		t.Errorf("returned %v, unwound %v, %v", returned, unwound, c.Violation)
	}
	_, later := bareNode(t, c.Objects)
	if _, err := later.Stat(t.Context(), "x"); err != nil {
		t.Errorf("the request that was under way has had no effect in the store of a later cluster: %v", err)
	}
}
