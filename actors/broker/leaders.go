package broker

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/share"
	"chronik/actors/transaction"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// leaders keeps the leadership table of the View, from what local replicas and other nodes report.
type leaders struct {
	node  *actors.Node
	peers *peers

	leading map[wal.GroupID]*cluster.Leadership // groups that this node leads, for gossip
	said    map[wal.GroupID]*cluster.Leadership // what leaders on other nodes last reported
}

func newLeaders(node *actors.Node, ps *peers) *leaders {
	return &leaders{node: node, peers: ps, leading: map[wal.GroupID]*cluster.Leadership{},
		said: map[wal.GroupID]*cluster.Leadership{}}
}

// led returns the groups that this node leads, sorted.
func (ls *leaders) led() []wal.GroupID { return slices.Sorted(maps.Keys(ls.leading)) }

// gossipRows returns all that this node leads, for a peer that has connected.
func (ls *leaders) gossipRows() []message.GossipRow {
	rows := make([]message.GossipRow, 0, len(ls.leading))
	for _, g := range ls.led() {
		rows = append(rows, message.GossipRow{Group: g, Leadership: *ls.leading[g]})
	}
	return rows
}

// leadershipChanged stores what a local replica reports about its group's leader, and tells the peers when
// this node begins or ceases to lead.
func (ls *leaders) leadershipChanged(ctx actor.Context, m *message.LeadershipChanged) {
	l := m.Leadership
	v := ls.node.View
	if l.Leader == kafka.NoNode && m.Leader != 0 {
		l.Leader = ls.peers.behind(m.Leader)
	}
	if l.Leader != v.NodeID {
		// A follower knows the leader, but not which replicas are in sync. Its report must not replace what
		// the leader itself has reported in this term, and must not be newer than the leader's next report.
		l.Version = 0
		if known := v.Leader(m.Group); known.Term == l.Term {
			l.Version = known.Version
		}
		if said := ls.said[m.Group]; said != nil && said.Term == l.Term && said.Leader == l.Leader {
			l.InSync = said.InSync
		}
	}
	v.SetLeader(m.Group, &l)
	if l.Leader == v.NodeID {
		ls.leading[m.Group] = &l
		ls.peers.gossip(ctx, m.Group, l)
	} else {
		if l.Leader == kafka.NoNode {
			ls.resign(ctx, m.Group)
		}
		delete(ls.leading, m.Group)
	}
	if tables := ls.node.Tables.Load(); tables != nil {
		ctx.Send(tables, &message.TablesChanged{Group: &m.Group})
	}
	if ref, ok := v.Image().ByGroup[m.Group]; ok {
		ls.elected(ctx, ref.Topic, ref.Partition, kafka.LeaderEpoch(l.Term), m.Leading)
	}
}

// elected tells the coordinators' manager whether this node leads a partition of their internal topic.
func (ls *leaders) elected(ctx actor.Context, t *cluster.Topic, p *cluster.Partition,
	epoch kafka.LeaderEpoch, leading bool) {
	n, m := ls.node, &message.CoordinatorElected{Partition: p.Index, Group: p.Group, Epoch: epoch, Leading: leading}
	switch t.Name {
	case group.TopicName:
		ctx.Send(n.Groups, m)
	case transaction.TopicName:
		ctx.Send(n.Transactions, m)
	case share.TopicName:
		ctx.Send(n.Shares, m)
	case cluster.SchemasTopic:
		if t.HoldsSchemas() {
			ctx.Send(n.Registry, m)
		}
	}
}

// unlisted reports whether a group has lost its partition: it was deleted, or its replicas are strays.
func unlisted(im *cluster.Image, g wal.GroupID) bool {
	_, listed := im.ByGroup[g]
	return !listed && g != wal.MetaGroup && g < im.NextGroup
}

// told stores what the leader of a group reports from another node. That includes unlisted groups, because the
// adoption of strays causes no election, and so no new report. They are forgotten when their leader resigns.
func (ls *leaders) told(g wal.GroupID, l *cluster.Leadership) {
	if l.Leader == kafka.NoNode && l.Newer(ls.node.View.Leader(g)) && ls.forgetUnlisted(g) {
		return
	}
	if was := ls.said[g]; was == nil || l.Newer(was) {
		ls.said[g] = l
	}
	ls.node.View.SetLeader(g, l)
}

// forgetUnlisted forgets an unlisted group unless a replica of it runs here, and reports whether it did.
func (ls *leaders) forgetUnlisted(g wal.GroupID) bool {
	v := ls.node.View
	if !unlisted(v.Image(), g) || v.Replica(g) != nil {
		return false
	}
	v.ForgetGroup(g)
	delete(ls.said, g)
	return true
}

// resign tells the peers if this node led a group until now. There may be no next leader to report that.
func (ls *leaders) resign(ctx actor.Context, g wal.GroupID) {
	if was := ls.leading[g]; was != nil {
		ls.peers.gossip(ctx, g, cluster.Leadership{Term: was.Term, Version: was.Version, Leader: kafka.NoNode})
	}
}

// askedAnew forgets which groups a node led, because its link is up again and it reports all that it leads
// now. Groups that it led before may have no leader, which nobody would report.
func (ls *leaders) askedAnew(n kafka.NodeID) {
	for g, l := range ls.said {
		if l.Leader != n || ls.forgetUnlisted(g) {
			continue
		}
		delete(ls.said, g)
		if known := ls.node.View.Leader(g); known.Leader == n {
			ls.node.View.ReplaceLeader(g, &cluster.Leadership{Term: known.Term, Version: known.Version, Leader: kafka.NoNode})
		}
	}
}

// disown restores the leader's own report for a partition whose replica on this node was removed. A replica
// that was removed while it was offline gets no messages any more, and knows no leader.
func (ls *leaders) disown(g wal.GroupID) {
	if known := ls.node.View.Leader(g).Leader; known == kafka.NoNode || known == ls.node.View.NodeID {
		ls.node.View.ReplaceLeader(g, ls.said[g])
	}
}

// replicaRemoved takes this node's replica of a group out of the View, and the whole group if it was deleted.
func (ls *leaders) replicaRemoved(ctx actor.Context, g wal.GroupID) {
	if _, lives := ls.node.View.Image().ByGroup[g]; lives {
		ls.node.View.SetReplica(g, nil)
		ls.disown(g)
	} else {
		ls.resign(ctx, g)
		ls.node.View.ForgetGroup(g)
		delete(ls.said, g)
	}
	delete(ls.leading, g)
}
