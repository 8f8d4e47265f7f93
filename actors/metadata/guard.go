package metadata

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/raftgroup"
	"chronik/raftnode"
	"chronik/wal"
)

const (
	// objectionTicks is how long an objection holds. A member repeats it with every heartbeat.
	objectionTicks = 50
	// graceTicks is how long after its election a sole voter waits to hear from all members.
	graceTicks = 25
)

// guard keeps a leader from deciding anything while a member has committed entries that it lacks. Raft rules that out,
// unless the leader and its voters were rolled back to older copies of their disks.
//
// Such a member objects by acknowledging an index beyond the leader's log. Raft does that by itself if the member is
// only ahead.
type guard struct {
	node       *actors.Node
	group      *raftgroup.Group
	ticks      int
	electedAt  int // the tick
	graceOver  bool
	objections map[wal.ReplicaID]int // the tick of each member's last one
	// assent remembers objectors. While they are down, changes are allowed, so that they can be replaced, but expiry
	// waits.
	assent *assent
	// forked is set if the outdated leader is known to have made new changes, so that both histories have entries
	// of their own. A follower learns this from a snapshot.
	forked bool
}

// observe notes an objection, or objects to a leader that this replica ignores.
func (g *guard) observe(ctx actor.Context, m *pb.Message) {
	from, term := wal.ReplicaID(m.GetFrom()), wal.Term(m.GetTerm())
	switch m.GetType() {
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		beyond := !m.GetReject() && wal.Index(m.GetIndex()) > g.group.Node().Last()
		switch {
		case !g.group.Leading() || term != g.group.Role().Term:
		case beyond:
			g.objections[from] = g.ticks
			g.assent.objected(from)
		default:
			g.assent.answered(m, g.ticks)
		}
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		// Releases before feature level 4 would take the objection's index for a real acknowledgement.
		if !g.group.Ignores(term) || !g.node.View.Image().AtLeast(cluster.Level4) {
			return
		}
		if link := g.node.Link(from); link != nil {
			ctx.Send(link, &message.RaftMessage{Group: wal.MetaGroup, Msg: &pb.Message{Type: pb.MsgAppResp.Enum(),
				From: new(m.GetTo()), To: new(m.GetFrom()), Term: new(m.GetTerm()), Index: new(uint64(math.MaxInt64))}})
		}
	}
}

func (g *guard) roleChanged() {
	g.electedAt, g.graceOver = g.ticks, false
	g.forked = false
	g.assent.roleChanged()
}

// tick expires objections, and reports a divergence.
func (g *guard) tick(n int, im *cluster.Image) {
	g.ticks += n
	var members []string
	for r := range g.objections {
		member := im.NodeByReplica(r)
		if member == nil || g.ticks-g.objections[r] > objectionTicks {
			delete(g.objections, r)
		} else {
			members = append(members, fmt.Sprint("node ", member.ID))
		}
	}
	slices.Sort(members)
	diverged := g.node.Divergences.Has(wal.MetaGroup)
	if diverged {
		g.node.View.LeaderOutdated.Store(true)
	}
	switch absent := g.objectors(im); {
	case len(members) > 0:
		g.report(im, "this metadata leader is outdated and refuses all changes: it lacks metadata committed by "+
			health.SomeOf(members))
	case len(absent) > 0 && g.group.Leading():
		g.report(im, "this metadata leader is outdated: it lacks metadata committed by "+health.SomeOf(absent)+
			", now unreachable")
	case g.group.Leading() && g.assent.seesLaterMember(im) && g.ticks >= g.electedAt+graceTicks:
		g.report(im, "this metadata leader is outdated: it lacks the registration of a connected member")
	case diverged:
		g.report(im, "this node has committed metadata that the metadata leader lacks, and does not follow it")
	default:
		g.node.Health.Conditions.Clear(health.MetadataDiverged, "")
	}
}

// objectors names the members whose objections are stored.
func (g *guard) objectors(im *cluster.Image) (names []string) {
	for _, r := range g.assent.objectors.List() {
		if member := im.NodeByReplica(r); member != nil {
			names = append(names, fmt.Sprint("node ", member.ID))
		}
	}
	return names
}

// report raises the MetadataDiverged condition, with the details that an operator needs to choose which side to keep.
func (g *guard) report(im *cluster.Image, problem string) {
	if g.forked {
		problem += "; both sides have made changes"
	}
	if topics := newestTopics(im); topics != "" {
		problem += "; newest topics here: " + topics
	}
	c := health.Condition{Problem: problem}.Advise("%s", g.advice(im))
	if g.node.Health.Conditions.Raise(health.MetadataDiverged, c) {
		g.node.Env.Log.Error("metadata have diverged", "detail", problem, "advice", c.Advice)
	}
}

// advice returns the remedy for a divergence. If only one member objects and most nodes agree with this leader, it first
// suggests replacing that member's data.
func (g *guard) advice(im *cluster.Image) remedy.Advice {
	objectors := g.assent.objectors.List()
	if len(objectors) == 1 && g.group.Leading() && g.assent.hasMajority(im) {
		if n := im.NodeByReplica(objectors[0]); n != nil {
			return remedy.LoneObjector(fmt.Sprint(n.ID))
		}
	}
	return remedy.OutdatedMetadata()
}

// newestTopics names the users' topics that were created last, newest first.
func newestTopics(im *cluster.Image) string {
	const most = 5
	var groups []wal.GroupID
	for _, t := range im.Topics {
		if !t.Internal {
			groups = append(groups, t.Partitions[0].Group)
		}
	}
	slices.Sort(groups)
	var names []string
	for _, g := range slices.Backward(groups[max(0, len(groups)-most):]) {
		names = append(names, im.ByGroup[g].Topic.Name)
	}
	return strings.Join(names, ", ")
}

// outdatedLeader is what clients are told when a command times out because the leader lacks committed entries.
const outdatedLeader = "the metadata leader is outdated; run `chronik-server cluster doctor`"

// outdated reports whether this replica knows that its leader, which may be itself, lacks committed entries.
func (g *guard) outdated() bool {
	if g.group.Leading() {
		return len(g.objections) > 0
	}
	return g.group.Ignores(g.group.Role().Term)
}

// trusted reports whether the leader may change the metadata. A sole voter elects itself before anyone can object, so it
// first waits up to graceTicks for the other members.
func (g *guard) trusted() bool {
	if log := g.group.Node(); !g.graceOver && g.ticks < g.electedAt+graceTicks {
		if len(log.Conf().GetVoters()) == 1 && slices.ContainsFunc(log.Peers(), unmatched) {
			return false
		}
		g.graceOver = true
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
	// Without their periodic barriers, nodes with ACLs stop serving clients. An objection that is not outvoted
	// withholds the answer, since earlier releases would not understand the verdict.
	refresh := kind == message.CmdBarrier && validateOnly && g.node.Config().Access.NeedsFreshness()
	if g.outdated() {
		return refresh && g.assent.outvotes(g.node.View.Image())
	}
	return refresh || g.trusted()
}
