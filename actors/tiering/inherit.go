package tiering

import (
	"context"
	"fmt"
	"io"
	"slices"

	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// inherit takes one step towards a restored partition's independence of its source: it copies an object into the
// partition's own directory, or replaces a page by its rows. It blocks.
func (u *Uploader) inherit(ctx context.Context, task *message.TierTask) (tier.Change, error) {
	objects, from := u.node.Env.Objects, *task.Inherit
	if from.IsPage() {
		rows, err := LoadPage(ctx, objects, from)
		if err != nil {
			return tier.Change{}, fmt.Errorf("copying inherited object %s: %w", from.Name(), err)
		}
		return tier.Change{Replace: rows}, nil
	}
	to := from
	to.Store, to.At = "", 0
	to.Key = task.Dir.KeyOf(&to, 0, 0) // inherited offsets precede those of every era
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

// noteInherited tells `cluster doctor` of an object that is missing or corrupt, until its partition gets on.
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
	next    int    // chunk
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
			v.buffer, v.rest, v.next = b, b, v.next+1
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
