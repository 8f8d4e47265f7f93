package tiering

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// inherit copies one object of a restored partition into the partition's own directory, or replaces an index page
// with the objects that it lists. It blocks.
func (u *Uploader) inherit(ctx context.Context, task *message.TierTask) (tier.Change, error) {
	objects, from := u.node.Env.Objects, *task.Inherit
	if from.IsPage() {
		rows, err := unfold(ctx, objects, task.Dir, from)
		if err != nil {
			return tier.Change{}, fmt.Errorf("copying inherited object %s: %w", from.Name(), err)
		}
		return tier.Change{Replace: rows}, nil
	}
	to := copyOf(from, task.Dir)
	store, err := objects.Open(from.Store)
	if err == nil {
		body := &verifiedObject{ctx: ctx, store: store, object: from}
		err = objects.Put(ctx, to.Key, to.Size, u.paced(ctx, body))
	}
	if err != nil {
		return tier.Change{}, fmt.Errorf("copying inherited object %s: %w", from.Name(), err)
	}
	return tier.Change{Replace: []remote.Object{to}}, nil
}

// copyOf returns the row for the copy of an inherited object.
func copyOf(o remote.Object, dir tier.Dir) remote.Object {
	k, _ := tier.ParseKey(o.Key)
	o.Store, o.At = "", 0
	o.Key = dir.KeyOf(&o, k.Level, 0) // inherited offsets precede those of every era
	return o
}

// unfold returns the rows of a page. A page in another prefix is copied first, for the restore points that refer to it.
func unfold(ctx context.Context, objects *objectstore.Client, dir tier.Dir, page remote.Object) ([]remote.Object, error) {
	if page.Store != "" {
		if _, err := copyPage(ctx, objects, dir, page); err != nil {
			return nil, err
		}
	}
	return LoadPage(ctx, objects, page)
}

// copyPage copies an inherited page into dir, with its rows rewritten to refer to the future copies of their objects. If
// the page is lost, it stores nothing and returns a row whose object is missing too.
func copyPage(ctx context.Context, objects *objectstore.Client, dir tier.Dir, page remote.Object) (remote.Object, error) {
	rows, err := LoadPage(ctx, objects, page)
	if loss.Is(err) {
		return copyOf(page, dir), nil
	}
	for i := 0; err == nil && i < len(rows); i++ {
		if rows[i].IsPage() {
			rows[i], err = copyPage(ctx, objects, dir, rows[i])
		} else {
			rows[i] = copyOf(rows[i], dir)
		}
	}
	if err != nil {
		return page, err
	}
	encoded, data := remote.EncodePage(rows)
	page.Hash, page.Size = encoded.Hash, encoded.Size
	page = copyOf(page, dir)
	return page, objects.Put(ctx, page.Key, page.Size, bytes.NewReader(data))
}

// noteInherited reports a missing or corrupt inherited object to `cluster doctor`, until the partition's next copy succeeds.
func (u *Uploader) noteInherited(m *taskEnded) {
	failure, group := &u.node.Health.Inherit, uint64(m.task.Dir.Group)
	switch known := failure.Load(); {
	case m.task.Inherit == nil:
	case m.err == nil && known != nil && known.Group == group:
		failure.Store(nil)
	case m.err != nil && !objectstore.Retriable(m.err) && u.node.View.Replica(m.task.Dir.Group) != nil:
		failure.Store(&health.InheritFailure{Group: group, Partition: m.task.Name, Error: m.err.Error()})
	}
}

// verifiedObject reads the bytes of a segment object, and hands out only those that it has verified.
type verifiedObject struct {
	ctx    context.Context
	store  objectstore.Store
	object remote.Object

	index   *remote.Index
	encoded []byte // the index, which comes last
	next    int    // index of the next chunk
	buffer  []byte // of the last chunk
	rest    []byte
}

func (v *verifiedObject) Read(p []byte) (int, error) {
	for len(v.rest) == 0 {
		if err := v.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, v.rest)
	v.rest = v.rest[n:]
	return n, nil
}

func (v *verifiedObject) fill() error {
	switch {
	case v.index == nil:
		at, n, err := v.object.IndexRange()
		if err == nil {
			v.encoded, err = v.download(at, n)
		}
		if err == nil {
			v.index, err = remote.ParseIndex(v.object, v.encoded)
		}
		return err
	case v.next < v.index.Chunks():
		at, n := v.index.ChunkRange(v.next)
		b := slices.Grow(v.buffer[:0], int(n))[:n]
		err := v.store.ReadAt(v.ctx, v.object.Key, b, at)
		if err == nil {
			_, err = v.index.ParseChunk(v.next, b)
		}
		if err == nil {
			v.buffer = b
			v.rest = b
			v.next++
		}
		return err
	case v.encoded != nil:
		v.rest, v.encoded = v.encoded, nil
		return nil
	}
	return io.EOF
}

func (v *verifiedObject) download(at, n int64) ([]byte, error) {
	b := make([]byte, n)
	return b, v.store.ReadAt(v.ctx, v.object.Key, b, at)
}
