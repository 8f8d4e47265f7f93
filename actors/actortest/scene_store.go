package actortest

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/extension"
)

// AwaitWritable waits until all running nodes may write to the object store.
func (w *Scene) AwaitWritable() {
	w.t.Helper()
	w.Await("ownership of the prefix", func() bool {
		return !slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
			if !n.Alive() {
				return false
			}
			s := n.Handle.Node.Health.ObjectStore.Load()
			return s == nil || !s.Writable
		})
	})
}

func fenceRequest(op message.FenceOp) kmsg.Request {
	call := admincall.TakeOverStore
	if op == message.FenceDetach {
		call = admincall.DetachStore
	}
	req, _ := call.Request(extension.None{})
	return req
}

// AlterFence takes over the object store's prefix, or detaches from it.
func (w *Scene) AlterFence(op message.FenceOp) {
	req := fenceRequest(op)
	w.Ask(func() string { return KafkaAddr(w.RunningBroker().ID) }, req,
		func(r kmsg.Response) bool { return r.(*kmsg.DescribeClusterResponse).ErrorCode == 0 })
}

// RunTogether lets several checks of the fence and several sweeps pass.
func RunTogether(scenes ...interface{ Cluster() *Cluster }) {
	for range 150 {
		for _, w := range scenes {
			w.Cluster().RunFor(100 * time.Millisecond)
		}
	}
}

// LoseObjects deletes objects at ObjectStoreURL, and returns the function that puts them back.
func (w *Scene) LoseObjects(keys ...string) (putBack func()) {
	s := w.c.Objects.At(ObjectStoreURL)
	ctx := context.Background()
	contents := map[string][]byte{}
	for _, key := range keys {
		content, err := s.Get(ctx, key, 1<<30)
		if err = errors.Join(err, s.Delete(ctx, key)); err != nil {
			w.t.Fatal(err)
		}
		contents[key] = content
	}
	return func() {
		for key, content := range contents {
			if err := s.Put(ctx, key, int64(len(content)), bytes.NewReader(content)); err != nil {
				w.t.Fatal(err)
			}
		}
	}
}

// FlipStoredBit corrupts one byte of an object.
func FlipStoredBit(t *testing.T, s objectstore.Store, key string, at int64) {
	t.Helper()
	content, err := s.Get(t.Context(), key, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	content = slices.Clone(content)
	content[at] ^= 1
	if err := errors.Join(s.Delete(t.Context(), key),
		s.Put(t.Context(), key, int64(len(content)), bytes.NewReader(content))); err != nil {
		t.Fatal(err)
	}
}

// CopiedStoreURL is the destination of CopyObjects.
const CopiedStoreURL = "s3://simulated/copy"

// CopyObjects copies the cluster's objects below a prefix to CopiedStoreURL.
func (w *Scene) CopyObjects(prefix string) {
	store := w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore)
	for _, key := range StoredKeys(store, prefix) {
		data, _ := store.Get(w.t.Context(), key, 1<<30)
		_ = w.c.Objects.At(CopiedStoreURL).Put(w.t.Context(), key, int64(len(data)), bytes.NewReader(data))
	}
}
