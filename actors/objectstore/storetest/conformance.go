package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"chronik/actors/objectstore"
)

// Sizes scales Conformance.
type Sizes struct {
	Objects int // in the long listing
	Bytes   int // of the large object
}

// Conformance tests an empty store. It makes one request at a time.
func Conformance(t *testing.T, store objectstore.Store, sizes Sizes) {
	for _, c := range []struct {
		name string
		run  func(checker)
	}{
		{"round trip", checker.roundTrip}, {"missing", checker.missing}, {"ranges", checker.ranges},
		{"failed put", checker.failedPut}, {"keys", checker.keys}, {"order", checker.order},
		{"long listing", checker.longListing}, {"canceled", checker.canceled},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(checker{t, t.Context(), store, sizes}) })
	}
}

type checker struct {
	t     *testing.T
	ctx   context.Context
	store objectstore.Store
	sizes Sizes
}

// Content returns n deterministic pseudo-random bytes.
func Content(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n)}).Read(data) // never fails
	return data
}

func (c checker) want(what string, err, kind error) {
	c.t.Helper()
	if !errors.Is(err, kind) {
		c.t.Fatalf("%s: got %v, want %v", what, err, kind)
	}
}

func (c checker) put(key string, data []byte) {
	c.t.Helper()
	c.want("put "+key, c.store.Put(c.ctx, key, int64(len(data)), bytes.NewReader(data)), nil)
}

func (c checker) list(prefix string) (keys []string) {
	c.t.Helper()
	c.want("list "+prefix, objectstore.Walk(c.ctx, c.store, prefix, func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	}), nil)
	return keys
}

func (c checker) roundTrip() {
	for _, n := range []int{0, 1, 70_000, c.sizes.Bytes} {
		for _, size := range []int64{int64(n), objectstore.UnknownSize} {
			key, data := fmt.Sprintf("trip/%d/a=b+c@_%d.x", n, size), Content(n)
			c.want("put", c.store.Put(c.ctx, key, size, iotest.DataErrReader(bytes.NewReader(data))), nil)
			got, err := c.store.Get(c.ctx, key, int64(n))
			c.want("get", err, nil)
			o, err := c.store.Stat(c.ctx, key)
			c.want("stat", err, nil)
			page, err := c.store.List(c.ctx, key, "")
			c.want("list", err, nil)
			statOK := o.Key == key && o.Size == int64(n) && !o.Modified.IsZero()
			listOK := len(page.Objects) == 1 && page.Objects[0].Key == key && page.Objects[0].Size == o.Size
			if !bytes.Equal(got, data) || !statOK || !listOK {
				c.t.Fatalf("%s: got %d bytes, %+v, %+v", key, len(got), o, page)
			}
			c.want("delete", c.store.Delete(c.ctx, key), nil)
		}
	}
	if keys := c.list("trip/"); len(keys) > 0 {
		c.t.Fatalf("deleted objects are listed: %v", keys)
	}
}

func (c checker) missing() {
	c.put("missing/there", []byte("x"))
	c.put("missing/there", []byte("x")) // as a retry does
	for _, key := range []string{"missing/key", "missing/below/key"} {
		_, err := c.store.Get(c.ctx, key, 10)
		c.want("get", err, objectstore.ErrNotFound)
		_, err = c.store.Stat(c.ctx, key)
		c.want("stat", err, objectstore.ErrNotFound)
		c.want("read", c.store.ReadAt(c.ctx, key, make([]byte, 1), 0), objectstore.ErrNotFound)
		c.want("delete", c.store.Delete(c.ctx, key), nil)
		if keys := c.list(key + "/"); len(keys) > 0 {
			c.t.Fatalf("listed %v", keys)
		}
	}
}

func (c checker) ranges() {
	data := Content(1000)
	c.put("ranges/x", data)
	for _, r := range [][2]int{{0, 1}, {0, 1000}, {1, 2}, {999, 1000}, {300, 800}} {
		p := make([]byte, r[1]-r[0])
		c.want(fmt.Sprint("read ", r), c.store.ReadAt(c.ctx, "ranges/x", p, int64(r[0])), nil)
		if !bytes.Equal(p, data[r[0]:r[1]]) {
			c.t.Fatalf("range %v has other bytes", r)
		}
	}
	for _, r := range [][2]int{{0, 1001}, {999, 1001}, {1000, 1001}, {5000, 5010}} {
		err := c.store.ReadAt(c.ctx, "ranges/x", make([]byte, r[1]-r[0]), int64(r[0]))
		c.want(fmt.Sprint("read ", r), err, objectstore.ErrRange)
	}
	c.want("negative offset", c.store.ReadAt(c.ctx, "ranges/x", data, -1), objectstore.ErrInvalid)
	_, err := c.store.Get(c.ctx, "ranges/x", 999)
	c.want("get over the limit", err, objectstore.ErrRange)
}

func (c checker) failedPut() {
	broken := errors.New("the source has vanished")
	for _, n := range []int{10, c.sizes.Bytes} {
		data, size := Content(n), int64(n)
		// A reader that verifies a checksum fails only after its last byte.
		err := c.store.Put(c.ctx, "failed/x", size, io.MultiReader(bytes.NewReader(data), iotest.ErrReader(broken)))
		c.want("failing body", err, broken)
		if objectstore.Retriable(err) {
			c.t.Fatalf("the body's error is blamed on the store: %v", err)
		}
		c.want("short body", c.store.Put(c.ctx, "failed/x", size+1, bytes.NewReader(data)), objectstore.ErrInvalid)
		c.want("long body", c.store.Put(c.ctx, "failed/x", size-1, bytes.NewReader(data)), objectstore.ErrInvalid)
	}
	if keys := c.list("failed/"); len(keys) > 0 {
		c.t.Fatalf("failed puts have stored %v", keys)
	}
}

func (c checker) keys() {
	for _, key := range []string{"", "/a", "a/", "a//b", "..", "../a", "a/../../b", ".a", `a\b`, "a\x00", "a b", "a?b",
		"%2e%2e/a", strings.Repeat("a", 256), strings.Repeat("a/", 256) + "a"} {
		c.want("put "+key, c.store.Put(c.ctx, key, 0, strings.NewReader("")), objectstore.ErrInvalid)
		_, err := c.store.Get(c.ctx, key, 1)
		c.want("get "+key, err, objectstore.ErrInvalid)
		c.want("delete "+key, c.store.Delete(c.ctx, key), objectstore.ErrInvalid)
	}
	_, err := c.store.List(c.ctx, "../", "")
	c.want("list", err, objectstore.ErrInvalid)
}

// order checks the listing order, using names that sort before and after a slash.
func (c checker) order() {
	all := []string{"order/a-1", "order/a.1/x", "order/a/1", "order/a/2/x", "order/a0", "order/b/1", "orders/x"}
	for _, key := range slices.Backward(all) {
		c.put(key, []byte("x"))
	}
	for prefix, want := range map[string][]string{"order": all, "order/": all[:6], "order/a": all[:5],
		"order/a/": all[2:4]} {
		if got := c.list(prefix); !slices.Equal(got, want) {
			c.t.Errorf("prefix %s: got %v, want %v", prefix, got, want)
		}
	}
	for i, after := range all[:5] {
		page, err := c.store.List(c.ctx, "order/", after)
		if err != nil || len(page.Objects) != 5-i || page.Objects[0].Key != all[i+1] {
			c.t.Errorf("after %s: got %v, %v", after, page, err)
		}
	}
}

func (c checker) longListing() {
	var all []string
	for i := range c.sizes.Objects {
		all = append(all, fmt.Sprintf("many/%02d/%05d", i/70, i))
		c.put(all[i], []byte("x"))
	}
	if got := c.list("many/"); !slices.Equal(got, all) {
		c.t.Fatalf("listed %d of %d keys", len(got), len(all))
	}
	page, err := c.store.List(c.ctx, "many/", "")
	if err != nil || len(page.Objects) > objectstore.PageSize {
		c.t.Fatalf("a page has %d objects (%v)", len(page.Objects), err)
	}
	// A sweep deletes what it lists, so a page continues after a key that is gone.
	if page.Next != "" {
		c.want("delete", c.store.Delete(c.ctx, page.Next), nil)
		next, err := c.store.List(c.ctx, "many/", page.Next)
		if err != nil || len(next.Objects) == 0 || next.Objects[0].Key != all[len(page.Objects)] {
			c.t.Fatalf("the second page has %d objects (%v)", len(next.Objects), err)
		}
	}
}

func (c checker) canceled() {
	ctx, cancel := context.WithCancel(c.ctx)
	cancel()
	c.want("put", c.store.Put(ctx, "canceled/x", 1, strings.NewReader("x")), objectstore.ErrUnavailable)
	_, err := c.store.List(ctx, "", "")
	c.want("list", err, objectstore.ErrUnavailable)
}
