package actors

import (
	"context"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
)

// Pace records bytes of background work, and returns how long to pause before more of its class. It is safe for
// concurrent use.
func (n *Node) Pace(class background.Class, bytes int) time.Duration {
	return n.PaceIO(class, bytes, 0)
}

// PaceIO is Pace for work that took many small disk requests, such as scattered reads or syncs.
func (n *Node) PaceIO(class background.Class, bytes, requests int) time.Duration {
	return n.Background.Charge(n.Env.Clock.Monotonic(), class, bytes, requests, background.Conditions{
		Config: n.Config(), UploadLag: n.Tiered.LagBytes.Load(), Rounds: n.Rounds.Load(), Backlogged: n.Backlog.Long()})
}

// ReportTask publishes the progress of long-running work, until Tasks.End. It is safe for concurrent use.
func (n *Node) ReportTask(kind background.TaskKind, p background.Progress) {
	n.Tasks.Report(n.Env.Clock.Monotonic(), kind, p)
}

// Pacer returns Pace for one class.
func (n *Node) Pacer(class background.Class) objectstore.Pacer {
	return func(bytes int) time.Duration { return n.Pace(class, bytes) }
}

// PacedTransfers returns a context that throttles a job's object store uploads and downloads as background work.
func (n *Node) PacedTransfers(job context.Context, reads background.Class) context.Context {
	return objectstore.WithPacers(job, objectstore.Pacers{Read: n.Pacer(reads), Send: n.Pacer(background.Send)})
}

// SendPaced delays the reply to a cold read as the background scheduler demands, unless that would tie up memory that other
// fetches need. reserved is the memory that the fetch has reserved for the batches. It is safe for concurrent use.
func (n *Node) SendPaced(ctx actor.Context, to message.ReplyTo, out *message.ColdRead, reserved, requests int) {
	size, held := 0, int64(max(out.Held, reserved))
	for _, b := range out.Batches {
		size += len(b)
	}
	pause := n.PaceIO(background.ColdRead, size, requests)
	if pause <= 0 || size == 0 || n.delayedReads.Load()+held > n.Budget.Responses()/8 {
		to.Send(ctx, out)
		return
	}
	n.delayedReads.Add(held)
	n.Env.Clock.After(pause, func() {
		n.delayedReads.Add(-held)
		n.Runtime.System.Root.Send(to.PID, out)
	})
}
