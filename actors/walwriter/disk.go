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

	flight *flight // to commit; nil: close the log, or free files and check the disk's space
	end    bool
	look   bool // check the disk's space even if that was done recently

	bytes int64 // written to the log for the flight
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
	if l.flight != nil {
		before := l.log.Bytes
		err := l.log.Commit(l.flight.writes)
		l.bytes = l.log.Bytes - before
		return err
	}
	if _, err := l.log.Reclaim(); err != nil {
		return err
	}
	if l.look {
		l.room.look()
	}
	l.room.watch()
	return nil
}

func explain(err error) string {
	var fatal *wal.FatalError
	if !errors.As(err, &fatal) && errors.Is(err, syscall.ENOSPC) {
		return "disk full and the write-ahead log's reserve is exhausted: " + err.Error()
	}
	return err.Error()
}
