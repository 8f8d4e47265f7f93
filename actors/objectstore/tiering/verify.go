package tiering

import (
	"context"
	"fmt"
	"io"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// verify downloads a whole segment object and checks its hash and checksums.
func verify(ctx context.Context, s objectstore.Store, o remote.Object) error {
	_, err := io.Copy(io.Discard, &verifiedObject{ctx: ctx, store: s, object: o})
	return err
}

// release verifies the object at offset task.From. If the object is intact, the returned change advances the local start
// past it, so that replicas delete their copies. Otherwise the change is one step of a repair, after which the leader
// asks again. key is the value for taskEnded.released. It blocks.
func (u *Uploader) release(ctx context.Context, task *message.TierTask) (_ tier.Change, key string, _ error) {
	objects, row := u.node.Env.Objects, *task.Verify
	if !task.Adopting { // a fenced cluster cannot rely on objects staying, so it keeps its segments
		if err := objects.Admit(ctx, objectstore.OpPut, row.Key); err != nil {
			return tier.Change{}, "", err
		}
	}
	store, err := objects.Open(row.Store)
	o := row
	var content, rows []remote.Object
	for err == nil && o.IsPage() {
		rows, err = LoadPage(ctx, objects, o)
		if err == nil {
			o = rows[remote.Find(rows, task.From)]
		}
		if content == nil {
			content = rows
		}
	}
	if err == nil {
		err = verify(ctx, store, o)
	}
	switch {
	case err == nil && row.Store == "" && !task.Adopting:
		return tier.Change{LocalStart: o.Next}, o.Key, nil
	case err == nil:
		return tier.Change{LocalStart: o.Next}, "", nil
	case !loss.Is(err):
		return tier.Change{}, "", err
	case content != nil:
		return tier.Change{Replace: content}, "", nil
	}
	u.node.Env.Log.Warn("tiered object missing or corrupt; uploading it again", "partition", task.Name, "error", err)
	rows, failure := u.rebuild(ctx, task, row)
	if failure != nil {
		return tier.Change{}, "", fmt.Errorf("%v, and cannot be uploaded again: %w", err, failure)
	}
	return tier.Change{Replace: rows}, "", nil
}

// rebuild returns objects for the offsets of a lost row: from local segments, and for a page also from the store.
func (u *Uploader) rebuild(ctx context.Context, task *message.TierTask, lost remote.Object) (rows []remote.Object, err error) {
	objects, next := u.node.Env.Objects, lost.Base
	local, err := u.reader.State(task.Dir.Group)
	if err == nil && lost.IsPage() {
		stored := lost.Next
		if len(local.Segments) > 0 {
			stored = min(stored, local.Segments[0].Base)
		}
		err = eachSegment(ctx, objects, task.Dir.String(), func(k tier.Key, size int64) error {
			if k.Base < lost.Base || k.Base >= stored {
				return nil
			} else if k.Base != next { // a gap, or an overlap that only the lost page could resolve
				return remote.ErrNoSegment
			}
			f, err := describe(ctx, objects, k, size)
			rows, next = append(rows, f.Object), k.Next
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	for _, seg := range local.Segments {
		if to := min(seg.NextOffset, lost.Next); to > next {
			o, err := u.uploadRange(ctx, task, next, to)
			if err == nil { // read it back, or a store that drops uploads would cause a busy loop
				err = verify(ctx, objects, o)
			}
			if err != nil {
				return nil, err
			}
			rows, next = append(rows, o), to
		}
	}
	if next != lost.Next || rows[0].Base != lost.Base {
		return nil, remote.ErrNoSegment
	}
	return rows, nil
}
