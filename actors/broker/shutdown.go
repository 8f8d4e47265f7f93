package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// handOverTicks is how long the node waits for the next leadership to be taken over before it stops anyway.
const handOverTicks = 15

// handOverTimeout adds up to ten seconds for a node with many replicas, whose peers may be busy with elections.
func handOverTimeout(replicas int) int { return handOverTicks + min(replicas/100, 100) }

// closing is the progress of the shutdown.
type closing struct {
	waiting        []message.ReplyTo // to be answered after the shutdown
	phase          int
	ticks          int // left for handing leaderships over
	leads          int // the fewest leaderships so far
	replicasToStop int
}

// shutdown hands leaderships over, stops the replicas, closes the log and the segments, and answers.
func (b *Broker) shutdown(ctx actor.Context, m *message.Shutdown) {
	b.closing.waiting = append(b.closing.waiting, m.ReplyTo)
	if b.life.stopping {
		return
	}
	b.life.stopping = true
	b.peers.announceStop(ctx)
	b.clients.turnAway()
	if b.node.Metadata() != nil {
		ctx.Send(b.node.Metadata(), &message.TransferLeadership{})
	}
	if !b.alone() {
		b.replicas.handOver(ctx)
		b.closing.ticks, b.closing.leads = handOverTimeout(len(b.replicas.order)), len(b.leaders.leading)
	}
	b.tickShutdown(ctx)
}

// alone reports whether the cluster has no other node.
func (b *Broker) alone() bool { return len(b.node.View.Image().Nodes) <= 1 }

// tickShutdown continues once this node leads nothing any more, or time is up.
func (b *Broker) tickShutdown(ctx actor.Context) {
	if !b.life.stopping || b.closing.phase > 0 {
		return
	}
	if leads := len(b.leaders.leading); leads < b.closing.leads {
		b.closing.ticks, b.closing.leads = handOverTimeout(len(b.replicas.order)), leads
	}
	if b.closing.ticks > 0 && len(b.leaders.leading) > 0 {
		b.closing.ticks--
		if b.closing.ticks%12 == 3 { // Raft gives up a transfer after an election timeout
			b.replicas.handOver(ctx)
		}
		return
	}
	b.closing.phase = 1
	b.clients.close()
	b.peers.closePeers(ctx)
	b.replicas.broadcast(ctx, &message.StopReplica{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	b.closing.replicasToStop = len(b.replicas.order)
	b.closeLog(ctx)
}

// closeLog closes the log once every replica has recorded its commit index.
func (b *Broker) closeLog(ctx actor.Context) {
	if b.closing.replicasToStop == 0 {
		ctx.Send(b.node.WAL, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	}
}

// shutdownAnswered closes the rest in this order: log, cleaner, segments, and the directory with its lock.
func (b *Broker) shutdownAnswered(ctx actor.Context) {
	if b.closing.replicasToStop > 0 {
		b.closing.replicasToStop--
		b.closeLog(ctx)
		return
	}
	b.closing.phase++
	switch b.closing.phase {
	case 2:
		ctx.Send(b.node.Cleaner, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	case 3:
		ctx.Send(b.node.SegmentWriter, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	case 4:
		b.closeAudit(ctx)
	case 5:
		_ = b.st.dir.Close()
		for _, w := range b.closing.waiting {
			w.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: w.Token}})
		}
		b.closing.waiting = nil
	}
}
