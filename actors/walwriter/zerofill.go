package walwriter

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/node/background"
	"chronik/wal"
)

// optionalPiece bounds a piece of optional zeros, so that a commit behind it loses less time than the zeros save.
const optionalPiece = 128 << 10

// fillPiece asks a disk actor to write more zeros to a spare file.
type fillPiece struct {
	file  *wal.SpareFile
	bytes int
}

// fillDue ends the pause before a piece.
type fillDue struct{ file *wal.SpareFile }

// zeroFill paces the filling of a spare file as background work.
type zeroFill struct {
	paused *wal.SpareFile // nil while a disk actor has the file, and if there is none
	bytes  int            // of the next piece
}

// pause holds a file until its next piece is due.
func (z *zeroFill) pause(ctx actor.Context, node *actors.Node, file *wal.SpareFile) {
	z.paused, z.bytes = file, node.Background.Piece(background.ZeroFill)
	if file.FillOptional() {
		z.bytes = min(z.bytes, optionalPiece)
	}
	root, self := ctx.ActorSystem().Root, ctx.Self()
	node.Env.Clock.After(node.Pace(background.ZeroFill, z.bytes), func() { root.Send(self, &fillDue{file}) })
}

// resume asks the disk actor to write the next piece, unless the file was taken meanwhile.
func (z *zeroFill) resume(ctx actor.Context, m *fillDue, disk *actor.PID) {
	if z.paused == m.file {
		ctx.Send(disk, &fillPiece{z.take(), z.bytes})
	}
}

// take returns the paused file, or nil.
func (z *zeroFill) take() *wal.SpareFile {
	file := z.paused
	z.paused = nil
	return file
}

// worthFilling reports whether to write another piece of zeros. If not, the log gets the file as it is.
func (w *Writer) worthFilling(file *wal.SpareFile) bool {
	if !file.FillOptional() {
		return true
	}
	// A full log refuses producers until it has the file.
	return !w.full && w.node.Background.SpareBelow(w.node.Env.Clock.Monotonic(), w.node.Config().ZeroFillBelow)
}
