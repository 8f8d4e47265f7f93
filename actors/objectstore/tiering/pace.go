package tiering

import (
	"context"
	"io"

	"chronik/actors"
	"chronik/actors/node/background"
)

// paced returns the body of an upload, which is read at the scheduler's pace.
func (u *Uploader) paced(ctx context.Context, body io.Reader) io.Reader {
	return u.node.Pacer(background.Upload).Reader(ctx, shortReads{u.node, body})
}

// shortReads takes at most a second's worth at a time, so that a higher limit soon has effect.
type shortReads struct {
	node *actors.Node
	body io.Reader
}

func (r shortReads) Read(p []byte) (int, error) {
	return r.body.Read(p[:min(int64(len(p)), r.node.Config().Tiering.CopyRate)])
}
