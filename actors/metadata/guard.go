package metadata

import (
	"fmt"
	"math"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/health"
	"chronik/actors/health/remedy"
	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
)

const (
	// objectionTicks is how long an objection holds. A member repeats it with every heartbeat.
	objectionTicks = 50
	// graceTicks is how long after its election an only voter waits to hear from all members.
	graceTicks = 25
	// leaderSubject is the subject of the leader's condition.
	leaderSubject = "leader"
)

// guard keeps a leader from deciding anything while a member has committed entries that it lacks. Raft rules that out,
// unless the leader and its voters were put back from copies.
//
// Such a member objects by acknowledging an index beyond the leader's log. Raft does that by itself if the member is
// only ahead.
type guard struct {
	node       *actors.Node
	group      *raftgroup.Group
	ticks      int
	graceEnd   int                   // the tick; 0 once the wait is over
	objections map[wal.ReplicaID]int // the tick of each member's last one
}

// observe notes an objection, or objects to a leader that this replica ignores.
func (g *guard) observe(ctx actor.Context, m *pb.Message) {
	from, term := wal.ReplicaID(m.GetFrom()), wal.Term(m.GetTerm())
	switch m.GetType() {
	case pb.MsgAppResp:
		beyond := !m.GetReject() && wal.Index(m.GetIndex()) > g.group.Node().Last()
		if beyond && g.group.Leading() && term == g.group.Role().Term {
			g.objections[from] = g.ticks
		}
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		// Releases before feature level 4 would believe the index.
		if !g.group.Ignores(term) || !g.node.View.Image().AtLeast(cluster.Level4) {
			return
		}
		if link := g.node.Link(from); link != nil {
			ctx.Send(link, &message.RaftMessage{Group: wal.MetaGroup, Msg: &pb.Message{Type: pb.MsgAppResp.Enum(),
				From: new(m.GetTo()), To: new(m.GetFrom()), Term: new(m.GetTerm()), Index: new(uint64(math.MaxInt64))}})
		}
	}
}

func (g *guard) roleChanged() { g.graceEnd = g.ticks + graceTicks }

// tick expires objections, and reports the others.
func (g *guard) tick(n int, im *cluster.Image) {
	g.ticks += n
	var nodes []kafka.NodeID
	for r := range g.objections {
		member := im.NodeByReplica(r)
		if member == nil || g.ticks-g.objections[r] > objectionTicks {
			delete(g.objections, r)
		} else {
			nodes = append(nodes, member.ID)
		}
	}
	if len(nodes) == 0 {
		g.node.Health.Conditions.Clear(health.MetadataDiverged, leaderSubject)
		return
	}
	slices.Sort(nodes)
	c := health.Condition{Subject: leaderSubject,
		Problem: fmt.Sprintf("this metadata leader is outdated and refuses all changes: nodes %v have committed "+
			"metadata that it lacks", nodes)}.Advise("%s", remedy.OutdatedMetadata())
	if g.node.Health.Conditions.Raise(health.MetadataDiverged, c) {
		g.node.Env.Log.Error("metadata leader is outdated; refusing changes", "peers", nodes, "advice", c.Advice)
	}
}

// outdatedLeader is what clients are told when a command times out for that reason.
const outdatedLeader = "the metadata leader is outdated; run `chronik-server cluster doctor`"

// outdated reports whether this replica knows that its leader, which may be itself, lacks committed entries.
func (g *guard) outdated() bool {
	if g.group.Leading() {
		return len(g.objections) > 0
	}
	return g.group.Ignores(g.group.Role().Term)
}

// trusted reports whether the leader may change the metadata. An only voter elects itself before anyone can object.
func (g *guard) trusted() bool {
	if log := g.group.Node(); g.ticks < g.graceEnd {
		if len(log.Conf().GetVoters()) == 1 && slices.ContainsFunc(log.Peers(), unmatched) {
			return false
		}
		g.graceEnd = 0
	}
	return !g.outdated()
}

// unmatched reports whether a member has yet to confirm that its log agrees with the leader's.
func unmatched(p raftnode.Peer) bool { return p.Match == 0 }

// admits reports whether the leader may decide a member's command now.
func (g *guard) admits(from wal.ReplicaID, kind message.CommandKind, validateOnly bool) bool {
	if kind == message.CmdDescribeQuorum {
		return true
	}
	unknown := from != g.node.Self() &&
		slices.ContainsFunc(g.group.Node().Peers(), func(p raftnode.Peer) bool { return p.ID == from && unmatched(p) })
	if _, objects := g.objections[from]; objects || unknown {
		return false
	}
	// Without their periodic barriers, nodes pause retention. Those with ACLs would also stop serving clients.
	refresh := kind == message.CmdBarrier && validateOnly && g.node.Config().Access.NeedsFreshness()
	return refresh || g.trusted()
}
