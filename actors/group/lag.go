package group

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/lag"
	"chronik/wal"
)

// lagEvery is how often consumer lag is measured.
const lagEvery = 15 * time.Second

// maxProbed is how many partitions are asked for their high watermarks at a time.
const maxProbed = 512

// lagMonitor measures the consumer lag of all groups that this node coordinates. Groups report their offsets as
// these change, so a measurement wakes no group, and it asks each partition once, however many groups read it.
// It asks in-sync replicas on this node, which are at most a heartbeat behind the leader, or else the leader's node.
// The lag in a partition without a leader is unknown.
type lagMonitor struct {
	node       *actors.Node
	groups     map[lagKey]*lagGroup
	partitions map[lagTarget]*lagPartition

	box     *ask.Box
	timer   ask.Handle // not pending while there are no groups
	unasked []*lagPartition
	asked   int // partitions that have not replied

	published atomic.Pointer[lagReport] // read by /metrics

	// See lag_watch.go and lag_faults.go.
	memberless     int                           // watched groups without members
	pendingUpdates map[cluster.UnreadUpdate]bool // not stored in the metadata yet
	discarded      map[discardKey]lag.Discarded  // not in pendingUpdates yet; zero after a recent report
	storeBox       *ask.Box                      // a scope that a new measurement does not abort
	storing        ask.Handle
	faults         atomic.Pointer[faultReport] // read by /metrics
}

// lagTarget is the partition that an offset was committed for. stored is its topic's StoredAs, or zero if that is unknown:
// an offset says nothing about a later topic of the same name.
type lagTarget struct {
	topicPartition
	stored [16]byte
}

type topicPartition struct {
	topic     string
	partition int32
}

type lagGroup struct {
	id         string
	members    int
	idleSince  int64
	offsets    map[*lagPartition]int64
	packed     packedOffsets      // instead of offsets, while the group is idle
	trend      *lagTrend          // nil without a console
	watch      *lagWatch          // nil unless the group has been used lately
	faults     map[faultKey]int64 // found by the last measurement
	sampleFrom time.Duration      // monotonic; sampleEvery after its first use on this node, or 0
	gone       atomic.Bool
	share      bool // its offsets are start offsets, and are known only while it is watched
}

func (g *lagGroup) hasOffsets() bool { return len(g.offsets) > 0 || g.packed != "" }

// lagPartition is a partition for which at least one group has an offset, or should have one.
type lagPartition struct {
	lagTarget
	groups     int
	next       *lagPartition // see partitionAfter; it may have been released
	log        wal.GroupID
	known      bool // start and end are valid
	deleted    bool
	missed     int // measurements in a row that it has not answered
	start, end kafka.Offset
	high       kafka.Offset // the end, including records that are not due
	retention  lag.Retention
	earlier    lag.Retention // as of the measurement before
	produced   rateMeter
	history    lagHistory
}

func newLagMonitor(node *actors.Node) *lagMonitor {
	l := &lagMonitor{node: node, groups: map[lagKey]*lagGroup{}, partitions: map[lagTarget]*lagPartition{},
		pendingUpdates: map[cluster.UnreadUpdate]bool{}, discarded: map[discardKey]lag.Discarded{}, box: node.NewBox()}
	l.storeBox = l.box.Scope()
	l.published.Store(&lagReport{})
	l.faults.Store(&faultReport{})
	node.Metrics.RegisterMetricsWriter(l.writeMetrics)
	node.Metrics.RegisterMetricsWriter(l.writeFaults)
	return l
}

// Receive implements actor.Actor.
func (l *lagMonitor) Receive(ctx actor.Context) {
	if l.box.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *offsetsChanged:
		l.update(m)
		l.arm()
	case *offsetsPacked:
		l.setPacked(m)
		l.arm()
	case *membersChanged:
		l.setMembers(m)
		l.arm()
	case *message.RecordsDiscarded:
		l.noteDiscarded(m)
		l.arm()
	case *message.ExpiredAcknowledged:
		l.announceFaults()
	case *offsetsGone:
		l.remove(m.Key)
		if m.Deleted {
			l.forgetCounts(m.Key.group)
			l.arm()
		}
	case *peerlink.Request:
		m.Serve(ctx, peerlink.TopicInUse.With(func(topic string, reply func(bool, error)) { reply(l.topicInUse(topic), nil) }))
	case *message.DescribeLag:
		l.describe(ctx, m)
	case *actor.Stopped:
		l.box.Close()
		l.storeBox.Close()
	}
}

func (l *lagMonitor) topicInUse(topic string) bool {
	for _, g := range l.groups {
		for p := range g.offsets {
			if g.idleSince == inUse && !g.share && p.topic == topic {
				return true
			}
		}
	}
	return false
}

func (l *lagMonitor) arm() {
	if !l.timer.Pending() && len(l.groups)+len(l.pendingUpdates)+len(l.discarded) > 0 {
		l.timer = l.box.After(lagEvery, func() {
			l.measure()
			l.arm()
		})
	}
}

func (l *lagMonitor) group(key lagKey) *lagGroup {
	g := l.groups[key]
	if g == nil {
		g = &lagGroup{id: key.group}
		l.groups[key] = g
	}
	return g
}

func (l *lagMonitor) partition(at lagTarget) *lagPartition {
	p := l.partitions[at]
	if p == nil {
		at.topic = strings.Clone(at.topic) // it may be part of a packed group
		p = &lagPartition{lagTarget: at}
		l.partitions[at] = p
	}
	return p
}

func (l *lagMonitor) update(m *offsetsChanged) {
	g := l.group(m.Key)
	l.unpack(g)
	g.members, g.idleSince = m.Members, m.IdleSince
	var commits []offsetMove
	removed := map[string]bool{}
	for _, c := range m.Changes {
		at := lagTarget{c.topicPartition, c.stored}
		p := l.partitions[at]
		old, had := g.offsets[p]
		if c.removed {
			if had {
				delete(g.offsets, p)
				l.release(p)
				removed[c.topic] = true
			}
			continue
		}
		if had {
			commits = append(commits, offsetMove{p, old, c.offset})
		} else {
			p = l.partition(at)
			p.groups++
			if c.newest {
				commits = append(commits, offsetMove{p, lag.Unknown, c.offset})
			}
		}
		g.offsets[p] = c.offset
	}
	l.noteCommit(g, commits)
	l.noteRemoved(g, removed)
	l.removeIfEmpty(m.Key)
}

// removeIfEmpty removes a group about which there is nothing to know.
func (l *lagMonitor) removeIfEmpty(key lagKey) {
	if g := l.groups[key]; !g.hasOffsets() && g.members == 0 && g.watch == nil && !g.share {
		l.remove(key)
	}
}

func (l *lagMonitor) remove(key lagKey) {
	g := l.groups[key]
	if g == nil {
		return
	}
	delete(l.groups, key)
	g.gone.Store(true)
	l.unwatch(g)
	l.releaseAll(g)
}

func (l *lagMonitor) release(p *lagPartition) {
	if p.groups--; p.groups == 0 {
		delete(l.partitions, p.lagTarget)
	}
}

// measure begins a measurement. If the last one still waits for replies, it ends with what is known.
func (l *lagMonitor) measure() {
	for _, p := range l.unasked {
		p.known = false
	}
	l.unasked = nil
	l.box.Abort(ask.ErrTimeout)
	image := l.node.View.Image()
	l.prepareWatches(image)
	l.unasked = make([]*lagPartition, 0, len(l.partitions))
	for _, p := range l.partitions {
		t := image.Topics[p.topic]
		if x := t.Partition(p.partition); x != nil && !otherTopic(p.stored, t.StoredAs()) {
			p.missed++
			if p.log != x.Group { // the topic is new, or was created again
				p.log, p.history = x.Group, nil
				p.retention, p.produced = lag.Retention{}, rateMeter{}
			}
			l.unasked, p.deleted = append(l.unasked, p), false
		} else {
			p.known, p.deleted = false, true
		}
	}
	slices.SortFunc(l.unasked, func(a, b *lagPartition) int { return cmp.Compare(a.log, b.log) })
	l.askMore()
}

// askMore asks the next partitions. After the last reply it publishes the result.
func (l *lagMonitor) askMore() {
	for len(l.unasked) > 0 && l.asked < maxProbed {
		p := l.unasked[0]
		l.unasked = l.unasked[1:]
		described := func(m *message.DescribeReplicaReply, err error) {
			l.asked--
			p.known = err == nil && m.Reason == kerror.None
			if p.known {
				p.start, p.end = m.LogStart, m.HighWatermark-m.Waiting // what is not due is no lag
				p.high, p.missed = m.HighWatermark, 0
				p.earlier, p.retention = p.retention, m.Retention
				now := l.node.Env.Clock.Monotonic()
				p.history.add(p.end, now)
				p.produced.add(int64(p.end), now)
			}
			l.askMore()
		}
		if replica := l.node.View.Replica(p.log); replica != nil && l.inSync(p.log) {
			ask.For(l.box, replica, ask.NoDeadline, func(to message.ReplyTo) *message.DescribeReplica {
				return &message.DescribeReplica{ReplyTo: to, Retention: true}
			}, described)
		} else if leader := l.remoteLeader(p.log); leader != 0 {
			peerlink.DescribeReplica.Ask(l.box, l.node, leader, lagEvery, p.log, described)
		} else {
			p.known = false
			continue
		}
		l.asked++
	}
	if l.asked == 0 {
		l.unasked = nil
		l.publish()
		l.findFaults()
	}
}

// inSync reports whether this node's replica knows a partition's high watermark.
func (l *lagMonitor) inSync(g wal.GroupID) bool {
	view := l.node.View
	led := view.Leader(g)
	return led.Leader == view.NodeID ||
		led.Leader != kafka.NoNode && view.Online(led.Leader) && slices.Contains(led.InSync, view.NodeID)
}

// remoteLeader returns the node that leads a partition, or 0 if it cannot be asked. Requests to an offline node
// would use up maxProbed.
func (l *lagMonitor) remoteLeader(g wal.GroupID) wal.ReplicaID {
	leader := peerlink.LeaderOf(l.node, g)
	if leader == 0 || !l.node.View.Online(l.node.View.Leader(g).Leader) || l.node.Link(leader) == nil {
		return 0
	}
	return leader
}
