//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func nearbyReads(c *config.Broker) { c.RackAwareReads = true }

// gossipFor runs the rig, and passes the leader's reports to a follower as the broker actor would.
func (b *bench) gossipFor(d time.Duration, to *rig.Machine) {
	for range d / (100 * time.Millisecond) {
		to.Actors.View.ReplaceLeader(rig.Group, new(b.leader().Leaders[rig.Group].Leadership))
		b.RunFor(100 * time.Millisecond)
	}
}

// reportAlone gives a follower a report of the current leader that lists only the leader.
func (b *bench) reportAlone(to *rig.Machine) {
	l := b.leader().Leaders[rig.Group].Leadership
	l.InSync = []kafka.NodeID{l.Leader}
	to.Actors.View.ReplaceLeader(rig.Group, &l)
}

func (b *bench) pollFollower(f *rig.Machine, o kafka.Offset) *rig.Asked[message.FetchReply] {
	m := fetchOf(o)
	m.Follower, m.Withdrawn, m.Wait = true, true, time.Hour
	return b.fetch(f, m)
}

func sentBack(r *message.FetchReply) bool {
	return r != nil && r.UnknownPosition && r.Reason == kerror.NotLeaderOrFollower
}

func TestLaggingFollowerSendsConsumersBack(t *testing.T) {
	for _, on := range []bool{true, false} {
		b := newBench(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.RackAwareReads = on }})
		l, f := b.leader(), b.follower()
		b.put(b.values("a"))
		b.gossipFor(time.Second, f)
		parked := b.pollFollower(f, 1)
		b.Drop = func(_, to int, m any) bool {
			r, ok := m.(*message.RaftMessage)
			return ok && to == f.ID && len(r.Msg.Entries) > 0
		}
		b.put(b.values("b"))
		b.RunUntil(time.Minute, func() bool { return len(b.inSync(l)) == 2 })
		equal(t, "answered before the report", parked.Answer() != nil, false)
		b.gossipFor(200*time.Millisecond, f)
		equal(t, "the parked fetch is sent back", sentBack(parked.Answer()), on)
		equal(t, "a new fetch is sent back", sentBack(b.pollFollower(f, 0).Wait()), on)

		b.Drop = nil
		b.gossipFor(3*time.Second, f)
		equal(t, "batches after catching up", len(b.pollFollower(f, 1).Wait().Batches), 1)
	}
}

// A new leader's first report lists only itself.
func TestElectionSendsNoConsumerBack(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: nearbyReads})
	next, f := b.follower(), b.leader()
	b.put(b.values("a"))
	b.elect(next)
	b.gossipFor(3*time.Second, f)
	for _, m := range b.Machines {
		if m != f && m != next {
			b.elect(m)
			break
		}
	}
	b.reportAlone(f)
	parked := b.pollFollower(f, 1)
	equal(t, "answered after the election", parked.Within(500*time.Millisecond) != nil, false)
	for range 30 { // keeps the group awake
		b.append(b.leader(), b.values("b"), acks(1))
		b.RunFor(100 * time.Millisecond)
	}
	equal(t, "sent back by a follower that is never reported", sentBack(b.pollFollower(f, 0).Wait()), true)
}

// The report of a new leader may arrive before its first Raft message.
func TestReportOfAnotherTermSendsNoConsumerBack(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: nearbyReads})
	f := b.follower()
	b.put(b.values("a"))
	b.gossipFor(time.Second, f)
	l := b.leader().Leaders[rig.Group].Leadership
	l.Term++
	l.InSync = []kafka.NodeID{l.Leader}
	f.Actors.View.ReplaceLeader(rig.Group, &l)
	equal(t, "batches", len(b.pollFollower(f, 0).Wait().Batches), 1)
}

func TestNewLeaderForConsumersOfADeadFollower(t *testing.T) {
	for name, c := range map[string]struct{ needsLeader, redirected, dies, crowded, longAgo, newLeader bool }{
		"among many replicas":       {needsLeader: true, redirected: true, dies: true, crowded: true, newLeader: true},
		"sent long ago":             {needsLeader: true, redirected: true, dies: true, longAgo: true, newLeader: true},
		"stuck":                     {needsLeader: true, redirected: true, dies: true, newLeader: true},
		"they return by themselves": {redirected: true, dies: true},
		"nobody was sent":           {needsLeader: true, dies: true},
		"the follower lives":        {needsLeader: true, redirected: true},
	} {
		b := newBench(t, rig.Options{Nodes: 3, Broker: nearbyReads})
		l, f := b.leader(), b.follower()
		epoch := b.put(b.values("a")).LeaderEpoch
		b.RunFor(time.Minute)
		if c.redirected {
			m := fetchOf(0)
			m.Nearest = f.Replica.Registration()
			m.NeedsNewLeader = c.needsLeader
			equal(t, name+": sent away", b.fetch(l, m).Wait().Elsewhere, true)
		}
		if c.longAgo {
			b.RunFor(32 * time.Minute)
		}
		if c.crowded { // such a node lets an idle group quiesce at once
			l.Actors.Replicas.Store(10_000)
		}
		if c.dies {
			f.Crash(0)
		}
		b.RunFor(4 * time.Second)
		next := b.put(b.values("b")).LeaderEpoch
		equal(t, name+": a new epoch", next > epoch, c.newLeader)
		equal(t, name+": a new leader", b.leader().ID != l.ID, c.newLeader)
		b.RunFor(time.Minute)
		equal(t, name+": the epoch a minute later", b.put(b.values("c")).LeaderEpoch, next)
	}
}
