package tiering

import (
	"context"
	"io"
	"time"

	"chronik/actors"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

// paced returns the body of an upload, which is read at the scheduler's pace.
func (u *Uploader) paced(ctx context.Context, body io.Reader) io.Reader {
	return u.node.Pacer(background.Upload).Reader(ctx, shortReads{u.node, body})
}

// put uploads a local segment, and counts its bytes as in flight meanwhile.
func (u *Uploader) put(ctx context.Context, o remote.Object, body io.Reader) error {
	read := int64(0)
	defer func() { u.progress.inFlight.Add(-read) }()
	requests := 2 // the index and the first block; the rest is sequential
	pacer := objectstore.Pacer(func(bytes int) time.Duration {
		read += int64(bytes)
		u.progress.inFlight.Add(int64(bytes))
		pause := u.node.PaceIO(background.Upload, bytes, requests)
		requests = 0
		return pause
	})
	return u.node.Env.Objects.Put(ctx, o.Key, o.Size, pacer.Reader(ctx, shortReads{u.node, body}))
}

// shortReads limits each read to one second of the copy rate, so that a raised limit takes effect soon.
type shortReads struct {
	node *actors.Node
	body io.Reader
}

func (r shortReads) Read(p []byte) (int, error) {
	return r.body.Read(p[:min(int64(len(p)), r.node.Config().Tiering.CopyRate)])
}
