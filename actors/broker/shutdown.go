package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// handOverTicks is how long other nodes have to take over leaderships before this node stops anyway.
const handOverTicks = 15

// shutdown hands leaderships over, stops the replicas, closes the log and the segments, and answers.
func (b *Broker) shutdown(ctx actor.Context, m *message.Shutdown) {
	b.waiting = append(b.waiting, m.ReplyTo)
	if b.stopping {
		return
	}
	b.stopping = true
	b.kafkaListener.Close()
	b.turnAway()
	for _, g := range b.order {
		if _, leads := b.leading[g]; leads {
			ctx.Send(b.replicas[g].pid, &message.TransferLeadership{})
		}
	}
	if b.node.Metadata() != nil {
		ctx.Send(b.node.Metadata(), &message.TransferLeadership{})
	}
	if !b.alone() {
		b.shutdownTicks = handOverTicks
	}
	b.tickShutdown(ctx)
}

// alone reports whether the cluster has no other node.
func (b *Broker) alone() bool { return len(b.node.View.Image().Nodes) <= 1 }

// tickShutdown continues once this node leads nothing any more, or time is up.
func (b *Broker) tickShutdown(ctx actor.Context) {
	if !b.stopping || b.shutdownPhase > 0 {
		return
	}
	if b.shutdownTicks > 0 && len(b.leading) > 0 {
		b.shutdownTicks--
		return
	}
	b.shutdownPhase = 1
	b.closePeers(ctx)
	for _, g := range b.order {
		ctx.Send(b.replicas[g].pid, &message.StopReplica{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	}
	b.replicasToStop = len(b.order)
	b.closeLog(ctx)
}

// closeLog closes the log once every replica has recorded its commit index.
func (b *Broker) closeLog(ctx actor.Context) {
	if b.replicasToStop == 0 {
		ctx.Send(b.node.WAL, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	}
}

// shutdownAnswered closes the rest in this order: log, cleaner, segments, and the directory with its lock.
func (b *Broker) shutdownAnswered(ctx actor.Context) {
	if b.replicasToStop > 0 {
		b.replicasToStop--
		b.closeLog(ctx)
		return
	}
	b.shutdownPhase++
	switch b.shutdownPhase {
	case 2:
		ctx.Send(b.node.Cleaner, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	case 3:
		ctx.Send(b.node.SegmentWriter, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	case 4:
		b.closeAudit(ctx)
	case 5:
		_ = b.st.dir.Close()
		for _, w := range b.waiting {
			w.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: w.Token}})
		}
		b.waiting = nil
	}
}
