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

// shortReads limits each read to one second of the copy rate, so that a raised limit takes effect soon.
type shortReads struct {
	node *actors.Node
	body io.Reader
}

func (r shortReads) Read(p []byte) (int, error) {
	return r.body.Read(p[:min(int64(len(p)), r.node.Config().Tiering.CopyRate)])
}
