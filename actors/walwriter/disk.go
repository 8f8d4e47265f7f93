package walwriter

import (
	"errors"
	"syscall"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/wal"
)

// loan lends the whole log to a disk actor, for an operation that cannot run beside rounds.
type loan struct {
	log  *wal.Log
	room *room
	disk *actor.PID

	end  bool       // close the log; otherwise free files and check the disk's space
	next *wal.Write // if set, also begin a file that has room for it
	look bool       // check the disk's space even if that was done recently
	idle bool       // also sync the witness
}

// disk is the actor that waits for the disk. There is one for each round that may be under way, and one that
// creates spare files.
type disk struct{ node *actors.Node }

// Receive does what a message asks for, and sends it back when that is done.
func (d *disk) Receive(ctx actor.Context) {
	var err error
	switch m := ctx.Message().(type) {
	case *flight:
		err = m.round.WriteNotifying(func() { m.written = d.node.Env.Clock.Monotonic() })
	case *loan:
		err = m.use()
	case *wal.SpareFile:
		err = m.Make()
	case *fillPiece:
		err = m.file.Fill(m.bytes)
	default:
		return
	}
	if err != nil {
		d.node.Env.Fatal("FATAL: " + explain(err))
		return
	}
	ctx.Send(ctx.Parent(), ctx.Message())
}

// use carries out the operation that the log was lent for.
func (l *loan) use() error {
	if l.end {
		return l.log.Close()
	}
	if err := l.makeRoom(); err != nil {
		return err
	}
	if _, err := l.log.Reclaim(); err != nil {
		return err
	}
	if err := l.makeRoom(); err != nil { // rewritten entries may have taken it
		return err
	}
	if l.look {
		l.room.look()
	}
	l.room.watch()
	if l.idle {
		return l.log.SyncWitness()
	}
	return nil
}

func (l *loan) makeRoom() error {
	if l.next == nil {
		return nil
	}
	return l.log.MakeRoom(l.next)
}

func explain(err error) string {
	var fatal *wal.FatalError
	if !errors.As(err, &fatal) && errors.Is(err, syscall.ENOSPC) {
		return "disk full and the write-ahead log's reserve is exhausted: " + err.Error()
	}
	return err.Error()
}
