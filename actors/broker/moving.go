package broker

import (
	"maps"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metric"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// stalledTicks is how long a round of the log may take before this node is unfit to lead. wellTicks
	// is how long its disk must have answered since, or a peer's link must have been up, before
	// leaderships move there.
	stalledTicks = 10
	wellTicks    = 300
	// movesPerTick limits how many leaderships are handed over per tick. Each is an election, during which
	// the partition accepts no writes for some milliseconds. What an unfit node leads accepts none at all, so
	// unfitMovesPerTick only keeps the elections from delaying each other.
	movesPerTick      = 5
	unfitMovesPerTick = 200
)

// moving is the state of handing leaderships over: one by one to the preferred replicas (Kafka's
// auto.leader.rebalance.enable), and all that others can take while this node is unfit to lead. Each
// leader's node decides this by itself.
type moving struct {
	unfit bool // this node's disk is full, or did not answer or keep up recently
	round uint64
	stall int    // for how many ticks the same round of the log has been under way
	well  uint64 // the tick from which on the disk counts as answering
	check uint64 // the tick of the next check
	queue []wal.GroupID
}

func (m *moving) stalled() bool { return m.stall >= stalledTicks }

// watchLog checks that the rounds of the log end. Node.Rounds is odd while one is under way.
func (b *Broker) watchLog() {
	m, round := &b.moving, b.node.Rounds.Load()
	if round%2 == 0 || round != m.round {
		if m.stalled() {
			b.log.Info("disk recovered from stall")
		}
		m.round, m.stall = round, 0
		return
	}
	if m.stall++; m.stall == stalledTicks {
		b.log.Error("disk stalled; transferring leadership", "duration", stalledTicks*tickEvery)
	}
	if m.stalled() {
		m.well = b.ticks + b.quiet()
	}
}

// watchBacklog makes the node unfit while its segments cannot keep up even with what it only follows.
func (b *Broker) watchBacklog() {
	if !b.node.Backlog.Full() {
		return
	}
	if b.ticks >= b.moving.well {
		b.log.Warn("segment writes are falling behind; throttling producers and transferring leadership of "+
			"replicated partitions", "backlog_bytes", b.node.Backlog.Bytes.Load())
	}
	b.moving.well = b.ticks + b.quiet()
}

// tickLeaders hands over leaderships that other nodes should have.
func (b *Broker) tickLeaders(ctx actor.Context) {
	b.watchLog()
	b.watchBacklog()
	if len(b.peers.byID) == 0 || !b.formed || b.stopping {
		return
	}
	m, cfg := &b.moving, b.config.Load()
	if unfit := b.disk.Full || b.ticks < m.well; unfit != m.unfit {
		m.unfit, m.check, m.queue = unfit, b.ticks, nil
		b.node.View.SetFit(b.node.View.NodeID, !unfit)
		b.planToTell(ctx)
	}
	if b.ticks >= m.check && len(m.queue) == 0 {
		every := uint64(cfg.LeaderImbalanceCheck / tickEvery)
		if m.unfit {
			every = uint64(time.Second / tickEvery)
		}
		m.check = b.ticks + every
		if m.unfit || cfg.AutoLeaderRebalance {
			m.queue = slices.Sorted(maps.Keys(b.leading))
		}
	}
	most := movesPerTick
	if m.unfit {
		most = unfitMovesPerTick
	}
	for moved := 0; moved < most && len(m.queue) > 0; m.queue = m.queue[1:] {
		if g := m.queue[0]; b.handOver(ctx, g) {
			moved++
		}
	}
}

// handOver asks the leader of a group to transfer leadership if another node should lead, and
// reports whether it did.
func (b *Broker) handOver(ctx actor.Context, g wal.GroupID) bool {
	l, leads := b.leading[g]
	if !leads {
		return false
	}
	if g == wal.MetaGroup {
		to := b.otherVoter()
		if to != 0 {
			ctx.Send(b.node.Metadata(), &message.TransferLeadership{To: to})
		}
		return to != 0
	}
	ref, ok := b.node.View.Image().ByGroup[g]
	// A reassignment moves the leader itself, but may take too long for an unfit node.
	if !ok || b.replicas[g] == nil || len(ref.Partition.TargetVoters) > 0 && !b.moving.unfit {
		return false
	}
	to := b.betterLeader(ref.Partition, l)
	if to != 0 {
		b.handedOver(b.moving.unfit).Inc()
		ctx.Send(b.replicas[g].pid, &message.TransferLeadership{To: to})
	}
	return to != 0
}

// handedOver returns the counter of leaderships that this node handed over because it was unfit, or else to
// their preferred replicas.
func (b *Broker) handedOver(unfit bool) *metrics.Counter {
	why := "preferred"
	if unfit {
		why = "unfit"
	}
	return b.node.Metrics.GetOrCreateCounter(metric.Name("chronik_leaderships_handed_over_total", "why", why))
}

// betterLeader returns the voter that should lead instead of this node, or 0. Replicas are sorted by
// preference.
func (b *Broker) betterLeader(p *cluster.Partition, l *cluster.Leadership) wal.ReplicaID {
	for _, n := range p.Replicas {
		switch {
		case n == b.node.View.NodeID && !b.moving.unfit:
			return 0
		case n != b.node.View.NodeID && slices.Contains(l.InSync, n) && b.settled(n):
			return b.node.View.Image().ReplicaOn(p, n)
		case !b.moving.unfit:
			return 0 // only the preferred leader is better than a fit node
		}
	}
	return 0
}

// otherVoter returns the voter that should lead __meta instead of this node, or 0. Only an unfit node hands
// it over.
func (b *Broker) otherVoter() wal.ReplicaID {
	if !b.moving.unfit {
		return 0
	}
	im := b.node.View.Image()
	for _, v := range im.MetaVoters {
		if n := im.NodeByReplica(v); n != nil && n.ID != b.node.View.NodeID && b.settled(n.ID) {
			return v
		}
	}
	return 0
}

// settled reports whether a peer is fit to lead and has been connected for a while. An unfit node
// does not wait that long.
func (b *Broker) settled(n kafka.NodeID) bool {
	p := b.peers.byID[n]
	if p == nil || p.up == nil || !b.node.View.Fit(n) {
		return false
	}
	return b.moving.unfit || b.ticks-p.since >= b.quiet()
}

// quiet returns how many ticks a node must be healthy before leaderships move there: wellTicks, or the
// interval between two checks if that is shorter.
func (b *Broker) quiet() uint64 {
	return min(wellTicks, uint64(b.config.Load().LeaderImbalanceCheck/tickEvery))
}
