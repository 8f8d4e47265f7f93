package raftgroup

import (
	"bytes"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// Raft announces each new commit index with an empty append, which the follower answers: that is up to half of all
// messages. A follower that nobody reads from says in its responses that it can wait, and then learns the index from the
// next append or heartbeat. To Raft, the omitted append is a lost message.

// lazyContext marks such a response. Raft and earlier releases ignore it.
var lazyContext = []byte("p")

// eagerFor is how long after a read a follower wants each commit index at once.
const eagerFor = 5 * time.Second

// lazyCommit is a replica's state for omitting appends that only announce a commit index.
type lazyCommit struct {
	followers  []wal.ReplicaID // of a leader: those whose last response was marked
	eagerUntil time.Duration   // of a follower: when it resumes marking its responses
	allowed    bool
	// sendAll is set until the next flush has ended: its empty appends may be meant to restart a stalled follower.
	sendAll bool
}

// ExpectReads has a follower ask for each commit index at once, from its next response on and for a few seconds.
func (g *Group) ExpectReads() { g.lazy.eagerUntil = g.c.Node.Env.Clock.Monotonic() + eagerFor }

// LastRead returns the monotonic time of the last ExpectReads. It is negative if there was none.
func (g *Group) LastRead() time.Duration { return g.lazy.eagerUntil - eagerFor }

func accepts(m *pb.Message) bool { return m.GetType() == pb.MsgAppResp && !m.GetReject() }

// markLazy marks an outgoing message if it accepts an append and the follower has had no recent reads.
func (g *Group) markLazy(m *pb.Message) {
	if g.lazy.allowed && accepts(m) && g.c.Node.Env.Clock.Monotonic() >= g.lazy.eagerUntil {
		m.Context = lazyContext
	}
}

// observe is called with each incoming message. It reports whether the sender has just asked for each commit index at
// once, and so may lack one that was omitted.
func (l *lazyCommit) observe(m *pb.Message) bool {
	if !accepts(m) {
		l.sendAll = true
		return false
	}
	from, marked := wal.ReplicaID(m.GetFrom()), bytes.Equal(m.Context, lazyContext)
	switch i := slices.Index(l.followers, from); {
	case marked && i < 0:
		l.followers = append(l.followers, from)
	case !marked && i >= 0:
		l.followers = slices.Delete(l.followers, i, i+1)
		return true
	}
	return false
}

// canOmit reports whether a message only announces a commit index that its receiver can wait for. The first commit
// of a term and those of a change of members never wait. Nor do any while a voter is away: then a follower may have the
// last copy of an entry, which it defends only if it knows it to be committed (diverged.go).
func (g *Group) canOmit(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.Entries) > 0 || g.lazy.sendAll {
		return false
	}
	changing := g.applied <= g.members.until || len(g.rn.Conf().GetVotersOutgoing()) > 0
	complete := g.connectedVoters() == len(g.rn.Conf().GetVoters())
	return !changing && complete && slices.Contains(g.lazy.followers, wal.ReplicaID(m.GetTo()))
}
