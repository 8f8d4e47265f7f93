package segmentio

import (
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/wal/segment"
)

const (
	// maxPrefetches bounds the queue of a prefetcher. A read whose prefetch was dropped requests its batches itself.
	maxPrefetches = 64
	// maxWindow bounds segment.Lookahead.Window, which is otherwise a sixteenth of the node's memory.
	maxWindow = 512 << 20
)

// prefetcher reads ahead for one reader, which meanwhile serves what the page cache has.
type prefetcher struct {
	pid    *actor.PID // only for the reader
	queued atomic.Int32
}

// start is called by the reader. It spawns the actor when it is first needed.
func (p *prefetcher) start(ctx actor.Context, node *actors.Node, job *segment.Prefetch) {
	if job == nil || p.queued.Load() >= maxPrefetches {
		return
	}
	if p.pid == nil {
		p.pid = ctx.Spawn(node.Runtime.Props(actors.KindSegmentReader, func() actor.Actor { return p }))
	}
	p.queued.Add(1)
	ctx.Send(p.pid, job)
}

// Receive implements actor.Actor.
func (p *prefetcher) Receive(ctx actor.Context) {
	if job, ok := ctx.Message().(*segment.Prefetch); ok {
		job.Run()
		p.queued.Add(-1)
	}
}
