package broker

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
	"chronik/actors/raftgroup"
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
	movesPerTick            = 5
	maintenanceMovesPerTick = 50
	unfitMovesPerTick       = 200
)

// moving is the state of handing leaderships over: one by one to the preferred replicas (Kafka's
// auto.leader.rebalance.enable), and all that others can take while this node is unfit to lead or in
// maintenance. Each leader's node decides this by itself.
type moving struct {
	node    *actors.Node
	log     *slog.Logger
	life    *lifecycle
	peers   *peers
	leaders *leaders
	replica func(wal.GroupID) *actor.PID // nil for a group that does not run here
	inUse   func(wal.GroupID) bool

	unfit bool // this node's disk is full, or did not answer or keep up recently
	round uint64
	stall int    // for how many ticks the same round of the log has been under way
	well  uint64 // the tick from which on the disk counts as answering
	check uint64 // the tick of the next check
	queue []wal.GroupID

	transfers transfers

	avoided []kafka.NodeID // the nodes that are in maintenance or being removed
	eager   uint64         // until this tick, checks are a second apart
}

// draining reports whether this node hands over all that others can take.
func (m *moving) draining() bool { return m.unfit || slices.Contains(m.avoided, m.node.View.NodeID) }

// followMaintenance takes the nodes that should not lead from the image.
func (m *moving) followMaintenance() {
	im, self := m.node.View.Image(), m.node.View.NodeID
	var avoided []kafka.NodeID
	for id, n := range im.Nodes {
		if n.AvoidsLeading() {
			avoided = append(avoided, id)
		}
	}
	slices.Sort(avoided)
	if !slices.Equal(avoided, m.avoided) {
		// A node whose maintenance has ended may have just restarted, and still has to settle.
		m.avoided, m.check, m.eager = avoided, m.life.ticks, m.life.ticks+2*m.quiet()
	}
	conditions := &m.node.Health.Conditions
	if n := im.Nodes[self]; n == nil || !n.Maintenance {
		if conditions.Clear(health.Maintenance, "") {
			m.log.Info("maintenance ended")
		}
	} else if conditions.Raise(health.Maintenance, health.Condition{Problem: "it is in maintenance"}.Advise(
		"when the work is done, run %s", remedy.EndMaintenance.With(fmt.Sprint(self)))) {
		m.log.Info("in maintenance; transferring leadership")
	}
}

func (m *moving) stalled() bool { return m.stall >= stalledTicks }

// watchLog checks that the rounds of the log end. Node.Rounds is odd while one is under way.
func (m *moving) watchLog() {
	round := m.node.Rounds.Load()
	if round%2 == 0 || round != m.round {
		if m.stalled() {
			m.log.Info("disk recovered from stall")
		}
		m.round, m.stall = round, 0
		return
	}
	if m.stall++; m.stall == stalledTicks {
		m.log.Error("disk stalled; transferring leadership", "duration", stalledTicks*tickEvery)
	}
	if m.stalled() {
		m.well = m.life.ticks + m.quiet()
	}
}

// watchBacklog makes the node unfit while its segments cannot keep up even with what it only follows.
func (m *moving) watchBacklog() {
	if !m.node.Backlog.Full() {
		return
	}
	if m.life.ticks >= m.well {
		m.log.Warn("segment writes are falling behind; throttling producers and transferring leadership of "+
			"replicated partitions", "backlog_bytes", m.node.Backlog.Bytes.Load())
	}
	m.well = m.life.ticks + m.quiet()
}

// tickLeaders hands over leaderships that other nodes should have.
func (m *moving) tickLeaders(ctx actor.Context) {
	m.watchLog()
	m.watchBacklog()
	if m.peers.none() || !m.life.formed || m.life.stopping {
		return
	}
	cfg := m.node.Config()
	if unfit := m.node.View.DiskFull() || m.node.View.Impaired() || m.life.ticks < m.well; unfit != m.unfit {
		m.unfit, m.check, m.queue = unfit, m.life.ticks, nil
		m.node.View.SetFit(m.node.View.NodeID, !unfit)
		m.peers.planToTell(ctx)
	}
	if m.life.ticks >= m.check && len(m.queue) == 0 {
		every := uint64(cfg.LeaderImbalanceCheck / tickEvery)
		if m.draining() || m.life.ticks < m.eager {
			every = uint64(time.Second / tickEvery)
		}
		m.check = m.life.ticks + every
		if m.draining() || cfg.AutoLeaderRebalance {
			m.queue = usedFirst(m.leaders.led(), m.inUse)
		}
	}
	most := movesPerTick
	if m.unfit {
		most = unfitMovesPerTick
	} else if m.draining() {
		most = maintenanceMovesPerTick
	}
	most = min(most, m.transfers.room(m.node.View, m.life.ticks))
	for moved := 0; moved < most && len(m.queue) > 0; m.queue = m.queue[1:] {
		if g := m.queue[0]; m.handOver(ctx, g) {
			m.transfers.begin(g, m.life.ticks)
			moved++
		}
	}
}

// handOver asks the leader of a group to transfer leadership if another node should lead, and
// reports whether it did.
func (m *moving) handOver(ctx actor.Context, g wal.GroupID) bool {
	l, leads := m.leaders.leading[g]
	if !leads {
		return false
	}
	if g == wal.MetaGroup {
		to := m.otherVoter()
		if to != 0 {
			ctx.Send(m.node.Metadata(), &message.TransferLeadership{To: to})
		}
		return to != 0
	}
	ref, ok := m.node.View.Image().ByGroup[g]
	// A reassignment moves the leader itself, but may take too long for an unfit node.
	if !ok || m.replica(g) == nil || len(ref.Partition.TargetVoters) > 0 && !m.draining() {
		return false
	}
	to := m.betterLeader(ref.Partition, l)
	if to != 0 {
		m.handedOver(m.reason()).Inc()
		ctx.Send(m.replica(g), &message.TransferLeadership{To: to})
	}
	return to != 0
}

// reason returns why this node hands leaderships over now.
func (m *moving) reason() string {
	switch {
	case m.unfit:
		return "unfit"
	case m.draining():
		return "maintenance"
	}
	return "preferred"
}

// handedOver returns the counter of leaderships that this node handed over for a reason.
func (m *moving) handedOver(why string) *metrics.Counter {
	return m.node.Metrics.GetOrCreateCounter(metric.Name("chronik_leaderships_handed_over_total", "why", why))
}

// betterLeader returns the voter that should lead instead of this node, or 0. The preferred leader comes first;
// a draining node spreads the rest over all other replicas.
func (m *moving) betterLeader(p *cluster.Partition, l *cluster.Leadership) wal.ReplicaID {
	nodes := p.Replicas[:1] // only the preferred leader is better than a node that may lead
	if m.draining() {
		others := slices.DeleteFunc(slices.Sorted(slices.Values(p.All())), func(n kafka.NodeID) bool { return n == m.node.View.NodeID })
		nodes = slices.Concat(nodes, raftgroup.Rotate(p.Group, others))
	}
	inSync := slices.DeleteFunc(slices.Clone(nodes), func(n kafka.NodeID) bool { return !slices.Contains(l.InSync, n) })
	return m.node.View.Image().ReplicaOn(p, m.successor(inSync))
}

// otherVoter returns the voter that should lead __meta instead of this node, or 0. Only a draining node hands
// it over.
func (m *moving) otherVoter() wal.ReplicaID {
	if !m.draining() {
		return 0
	}
	im := m.node.View.Image()
	var voters []kafka.NodeID
	for _, v := range im.MetaVoters {
		if n := im.NodeByReplica(v); n != nil {
			voters = append(voters, n.ID)
		}
	}
	if n := im.Nodes[m.successor(voters)]; n != nil {
		return n.Replica
	}
	return 0
}

// successor returns the first of nodes that may take over, or NoNode. A node in maintenance is the last resort of
// an unfit leader.
func (m *moving) successor(nodes []kafka.NodeID) kafka.NodeID {
	lastResort := kafka.NoNode
	for _, n := range nodes {
		switch {
		case n == m.node.View.NodeID || !m.settled(n):
		case !slices.Contains(m.avoided, n):
			return n
		case m.unfit:
			lastResort = n
		}
	}
	return lastResort
}

// settled reports whether a peer is fit to lead and has been connected for a while. A draining node
// does not wait that long.
func (m *moving) settled(n kafka.NodeID) bool {
	p := m.peers.connected(n)
	if p == nil || !m.node.View.Fit(n) {
		return false
	}
	return m.draining() || m.life.ticks-p.since >= m.quiet()
}

// quiet returns how many ticks a node must be healthy before leaderships move there: wellTicks, or the
// interval between two checks if that is shorter.
func (m *moving) quiet() uint64 {
	return min(wellTicks, uint64(m.node.Config().LeaderImbalanceCheck/tickEvery))
}
