package raftgroup

import (
	"bytes"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// An idle group costs nothing: at its first quiet tick, or after quietTicks if it was busy, its leader tells
// the followers with a last heartbeat, and nobody ticks Raft until something happens. (CockroachDB calls this
// quiescence.) Meanwhile the links between nodes replace the heartbeats: when a link dies, every group with a
// member on that node wakes. A follower that does not agree continues to tick, and wakes the leader with its
// pre-vote.
//
// quietTicks is small because thousands of groups wake together when a node starts or dies, and each of their
// ticks costs four messages. With two seconds, heartbeats were most of what such a cluster did. Only a busy
// group waits at all: for one that gets a record now and then, heartbeats would be most of that record's cost.
const quietTicks = 4

// A group is busy if its last busyAfter proposals or reads have each come within busyInterval of the one before. At
// such intervals, quiescing and waking cost more than the heartbeats. One short interval is common in a slow group, too.
const (
	busyInterval = 200 * time.Millisecond
	busyAfter    = 3
)

// unusedAfter is how long after a proposal or read a group counts as used, even if it has quiesced.
const unusedAfter = 500 * time.Millisecond

// quiesceContext marks the last heartbeat. It is removed before Raft sees the message, since Raft would take
// it for the number of a read.
var quiesceContext = []byte("quiesce")

// quiescence is a replica's part in this.
type quiescence struct {
	quiesced  bool
	warm      bool          // data was applied since the last Release
	deferred  bool          // nothing has happened since a deferred start
	used      bool          // there was a proposal or a read since it last quiesced
	streak    uint8         // consecutive intervals below busyInterval, up to busyAfter
	skippable bool          // of a leader: its next tick is the first since it quiesced
	usedAt    time.Duration // when the last proposal or read came
	quiet     int           // ticks without anything to do, of a leader
	asked     *pb.Message   // the leader's last heartbeat, to be agreed to when what came before it is done
}

// Quiesced reports whether the group is quiesced: Raft's clock stands still.
func (g *Group) Quiesced() bool { return g.rest.quiesced }

// Dormant reports whether the group needs no ticks until a message comes, or a link changes.
func (g *Group) Dormant() bool { return g.rest.quiesced || g.rest.deferred || g.stranded() }

// Release frees what a dormant group can rebuild. If the group has applied data since the last call, more is likely to
// come: then it returns false, and should be called again later.
func (g *Group) Release() bool {
	if g.rest.warm {
		g.rest.warm = false
		return false
	}
	if g.settled() {
		g.rn.Release()
	}
	return true
}

// Written reports whether the group has applied data since the last Release.
func (g *Group) Written() bool { return g.rest.warm }

// Unused reports whether nothing was proposed or read since the group last quiesced, nor within unusedAfter.
func (g *Group) Unused() bool {
	recent := g.rest.usedAt > 0 && g.c.Node.Env.Clock.Monotonic()-g.rest.usedAt < unusedAfter
	return !g.rest.used && !recent
}

func (g *Group) use() {
	g.Wake()
	now := g.c.Node.Env.Clock.Monotonic()
	if now-g.rest.usedAt < busyInterval {
		g.rest.streak = min(g.rest.streak+1, busyAfter)
	} else {
		g.rest.streak = 0
	}
	g.rest.used, g.rest.usedAt = true, now
}

// Wake ends the quiescence, or restarts the count of quiet ticks.
func (g *Group) Wake() {
	g.rest.quiet, g.rest.asked, g.rest.deferred = 0, nil, false
	if g.rest.quiesced {
		g.rest.quiesced = false
		g.m.Woken()
	}
}

// leavesToLeader reports whether a message is a pre-vote that a quiesced follower would not grant. If the leader had
// answered it and quiesced first, waking would keep this replica awake for a whole idle election timeout.
func (g *Group) leavesToLeader(m *pb.Message) bool {
	leader, node := g.role.Leader, g.c.Node
	return m.GetType() == pb.MsgPreVote && (g.rest.quiesced || g.rest.asked != nil) && !g.Leading() &&
		node.Replicas.Load() > crowded && leader != 0 && leader != wal.ReplicaID(m.GetFrom()) && node.Link(leader) != nil
}

// appendsWhileQuiesced reports whether a follower can take a message without waking: it is an append from its leader,
// whose link still stands in for heartbeats. Within two of the leader's ticks comes either another last heartbeat, or a
// regular one, which wakes the follower.
func (g *Group) appendsWhileQuiesced(m *pb.Message) bool {
	fromLeader := wal.ReplicaID(m.GetFrom()) == g.role.Leader && wal.Term(m.GetTerm()) == g.role.Term
	return g.rest.quiesced && m.GetType() == pb.MsgApp && fromLeader
}

func lastHeartbeat(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat && bytes.Equal(m.Context, quiesceContext)
}

// answersLastHeartbeat reports whether m answers a last heartbeat that advances the commit index. The leader needs no
// response, because this replica has just acknowledged those entries.
func (g *Group) answersLastHeartbeat(m *pb.Message) bool {
	last := g.rest.asked
	return last != nil && m.GetType() == pb.MsgHeartbeatResp && len(m.Context) == 0 && last.GetCommit() > uint64(g.applied)
}

func withoutContext(m *pb.Message) *pb.Message {
	return &pb.Message{Type: m.Type, From: m.From, To: m.To, Term: m.Term, Commit: m.Commit}
}

// quiesce stops the ticks of a group that this replica leads, once it was quiet for long enough. It is called
// before the clock advances, because the next heartbeats are no sign of activity.
func (g *Group) quiesce(n int) bool {
	reading := g.read < g.reads // only a regular heartbeat repeats a read that was lost
	if !g.Leading() || reading || !g.settled() || !g.m.Calm() || !g.followersHaveAll() {
		g.rest.quiet = 0
		return false
	}
	g.rest.quiet += n
	stillBusy := g.rest.streak == busyAfter && g.rest.quiet < quietTicks
	if n == 0 || stillBusy || g.rn.Transferring() {
		return false
	}
	last, term := uint64(g.rn.Last()), uint64(g.role.Term)
	for _, p := range g.rn.Peers() {
		// A link may have come up since followersHaveAll. A commit index beyond that follower's log would look like a rollback.
		if p.ID == g.c.Self || g.c.Node.Link(p.ID) == nil || p.Match != g.rn.Last() {
			continue
		}
		from, to := uint64(g.c.Self), uint64(p.ID)
		g.send(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &from, To: &to, Term: &term, Index: &last, Commit: &last, Context: quiesceContext})
	}
	g.rest.quiet, g.rest.quiesced, g.rest.used = 0, true, false
	g.rest.skippable = true
	g.NoteApplied()
	g.shed()
	return true
}

// awaitsFirstCommit reports whether a leader has appended entries since it quiesced, and has committed none of them.
// Heartbeats would then tell the followers nothing new, and would wake them.
func (g *Group) awaitsFirstCommit() bool {
	followersKnowCommit := g.applied == g.noted
	return g.Leading() && followersKnowCommit && g.applied < g.rn.Last()
}

// settled reports whether this replica has nothing under way.
func (g *Group) settled() bool {
	return len(g.proposed) == 0 && len(g.writing) == 0 && !g.holding && g.campaignIn < 0 && g.members.proposed == 0 && !g.rn.HasReady() && g.applied == g.rn.Last()
}

// followersHaveAll reports whether all replicas that can be reached have the whole log, and are a majority.
// The others wake the group when their link comes up.
func (g *Group) followersHaveAll() bool {
	conf := g.rn.Conf()
	if len(conf.GetVotersOutgoing()) > 0 {
		return false
	}
	voters := 0
	for _, p := range g.rn.Peers() {
		reached := p.ID == g.c.Self || g.c.Node.Link(p.ID) != nil
		if reached && (p.Snapshotting || p.Match != g.rn.Last()) {
			return false
		}
		if reached && !p.Learner {
			voters++
		}
	}
	return voters > len(conf.GetVoters())/2
}

// agree is the follower's part. It runs once everything that came before the last heartbeat is done.
func (g *Group) agree() {
	m := g.rest.asked
	g.rest.asked = nil
	if g.role.Leader == wal.ReplicaID(m.GetFrom()) && uint64(g.role.Term) == m.GetTerm() && uint64(g.rn.Last()) == m.GetIndex() && g.settled() {
		if g.rest.quiesced && !g.rest.warm { // no tick follows that would release it again
			g.rn.Release()
		}
		g.rest.quiesced = true
		g.NoteApplied()
		g.shed()
	} else {
		g.Wake() // a quiesced follower that disagrees needs ticks, because its leader sends no more heartbeats
	}
}

// shed frees the memory that only a busy group needs: of ten thousand groups on a node, few are busy.
func (g *Group) shed() {
	g.proposed, g.snapshots = nil, nil
	if len(g.writing) == 0 {
		g.writing = nil
	}
}

// concerns reports whether a peer is a member of the group.
func (g *Group) concerns(peer wal.ReplicaID) bool {
	conf := g.rn.Conf()
	for _, ids := range [][]uint64{conf.GetVoters(), conf.GetLearners(), conf.GetVotersOutgoing(), conf.GetLearnersNext()} {
		if slices.ContainsFunc(ids, func(id uint64) bool { return wal.ReplicaID(id).Registration() == peer }) {
			return true
		}
	}
	return false
}
