package backup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

// packWrite is an attempt to write a pack.
type packWrite struct {
	members []member
	key     string
	size    int64
	began   time.Duration
	body    packReader
	err     error // of the store
}

// newPack returns a pack of the members whose partitions have not failed, or nil.
func (u *upload) newPack(members []member) *packWrite {
	w := &packWrite{}
	for _, m := range members {
		if m.of.err == nil {
			w.members = append(w.members, m)
		} else {
			u.stored(m.of)
		}
	}
	if len(w.members) == 0 {
		return nil
	}
	hash := sha256.New()
	for _, m := range w.members {
		// A restored topic has the same pieces as its original, but their packs must stay apart for packUses.
		_, _ = fmt.Fprint(hash, m.of.PartitionID, m.Object.Hash)
		w.size += m.Object.Size
	}
	w.key = fmt.Sprintf("%s%s/pack-%x", restorepoint.DataDir, u.point, hash.Sum(nil)[:16])
	return w
}

// openPacks holds the next pack of each group. Their partitions stay pinned, so together they have the limits of one pack.
type openPacks struct {
	members map[packGroup][]member
	groups  []packGroup // in order of first use
	pieces  int
	size    int64
}

func (o *openPacks) add(g packGroup, m member) {
	if o.members == nil {
		o.members = map[packGroup][]member{}
	}
	if o.members[g] == nil {
		o.groups = append(o.groups, g)
	}
	o.members[g] = append(o.members[g], m)
	o.pieces++
	o.size += m.Object.Size
}

// flush begins to write all open packs.
func (u *upload) flush(ctx context.Context) error {
	open := u.open
	u.open = openPacks{}
	for _, g := range open.groups {
		w := u.newPack(open.members[g])
		if w == nil {
			continue
		}
		err := u.writing.Go(ctx, packMemory+pieceMemory*int64(len(w.members)),
			func(ctx context.Context) { u.write(ctx, w) }, func() error { return u.written(ctx, w) })
		if err != nil {
			return err
		}
	}
	return nil
}

// write uploads a pack. It may run concurrently with the job, so it modifies only w.
func (u *upload) write(ctx context.Context, w *packWrite) {
	w.began = u.now()
	counted := 0 // a retry is no progress until it gets further
	w.err = withRetries(ctx, u.objects, func() error {
		read := 0
		pacer := objectstore.Pacer(func(bytes int) time.Duration {
			read += bytes
			u.bytes.done.Add(int64(max(read-counted, 0)))
			counted = max(counted, read)
			requests := w.body.opened
			w.body.opened = 0
			return u.pace(bytes, requests)
		})
		w.body = packReader{members: w.members}
		defer w.body.close()
		if err := u.objects.Put(ctx, w.key, w.size, pacer.Reader(ctx, &w.body)); w.body.err == nil {
			return err
		}
		return nil
	})
}

// written records a pack's key and positions in its pieces. If a segment could not be read, it first writes the pack
// without that partition.
func (u *upload) written(ctx context.Context, w *packWrite) error {
	for w.body.err != nil {
		w.body.members[0].of.err = w.body.err
		// Other compacted members are dropped now, since each would fail another write.
		for _, m := range w.members {
			if m.of.err == nil && u.replaced(m.of) {
				m.of.err = errCompacted
			}
		}
		w = u.newPack(w.members)
		if w == nil {
			return nil
		}
		u.write(ctx, w)
	}
	if w.err != nil {
		return w.err
	}
	at := int64(0)
	for _, m := range w.members {
		o := &m.of.row.Pieces[m.index]
		o.Key = w.key
		o.At = at
		at += o.Size
		u.stored(m.of)
	}
	u.packs[w.key] = pack{size: w.size, used: w.size}
	u.uploaded.Add(w.size)
	return u.noteProgress(ctx, w)
}

// packReader concatenates the bytes of its members. After an error, members[0] is the member that failed.
type packReader struct {
	members []member
	open    io.ReadCloser
	opened  int // members opened since the last pause
	err     error
}

func (r *packReader) Read(p []byte) (int, error) {
	for r.err == nil && len(r.members) > 0 {
		if r.open == nil {
			r.open = r.members[0].Open()
			r.opened++
		}
		n, err := r.open.Read(p)
		if err == io.EOF {
			r.close()
			r.members = r.members[1:]
		} else {
			r.err = err
		}
		if n > 0 || len(p) == 0 {
			return n, r.err
		}
	}
	if r.err != nil {
		return 0, r.err
	}
	return 0, io.EOF
}

func (r *packReader) close() {
	if r.open != nil {
		_ = r.open.Close() // it was only read
		r.open = nil
	}
}
