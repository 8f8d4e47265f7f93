package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/share"
	"chronik/actors/transaction"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// leadershipChanged stores what a local replica reports about its group's leader, and tells the peers when
// this node begins or ceases to lead.
func (b *Broker) leadershipChanged(ctx actor.Context, m *message.LeadershipChanged) {
	l := m.Leadership
	v := b.node.View
	if b.replicas[m.Group] == nil && m.Group != wal.MetaGroup {
		return // the replica was removed
	}
	if l.Leader == kafka.NoNode && m.Leader != 0 {
		l.Leader = b.peers.behind(m.Leader)
	}
	if l.Leader != v.NodeID {
		// A follower knows the leader, but not which replicas are in sync. Its report must not replace what
		// the leader itself has reported in this term, and must not be newer than the leader's next report.
		l.Version = 0
		if known := v.Leader(m.Group); known.Term == l.Term {
			l.Version = known.Version
		}
		if said := b.said[m.Group]; said != nil && said.Term == l.Term && said.Leader == l.Leader {
			l.InSync = said.InSync
		}
	}
	v.SetLeader(m.Group, &l)
	if l.Leader == v.NodeID {
		b.leading[m.Group] = &l
		b.gossip(ctx, m.Group, l)
	} else {
		if was := b.leading[m.Group]; was != nil && l.Leader == kafka.NoNode { // there may be no next leader to report it
			b.gossip(ctx, m.Group, cluster.Leadership{Term: was.Term, Version: was.Version, Leader: kafka.NoNode})
		}
		delete(b.leading, m.Group)
	}
	if ref, ok := v.Image().ByGroup[m.Group]; ok {
		b.elected(ctx, ref.Topic, ref.Partition, kafka.LeaderEpoch(l.Term), m.Leading)
	}
}

// elected tells the coordinators' manager whether this node leads a partition of their internal topic.
func (b *Broker) elected(ctx actor.Context, t *cluster.Topic, p *cluster.Partition, epoch kafka.LeaderEpoch, leading bool) {
	n, m := b.node, &message.CoordinatorElected{Partition: p.Index, Group: p.Group, Epoch: epoch, Leading: leading}
	switch t.Name {
	case group.TopicName:
		ctx.Send(n.Groups, m)
	case transaction.TopicName:
		ctx.Send(n.Transactions, m)
	case share.TopicName:
		ctx.Send(n.Shares, m)
	}
}

// told stores what the leader of a group reports from another node. That node may not know yet that
// the topic was deleted.
func (b *Broker) told(g wal.GroupID, l *cluster.Leadership) {
	if im := b.node.View.Image(); g != wal.MetaGroup && g < im.NextGroup {
		if _, lives := im.ByGroup[g]; !lives {
			return
		}
	}
	if was := b.said[g]; was == nil || l.Newer(was) {
		b.said[g] = l
	}
	b.node.View.SetLeader(g, l)
}

// askedAnew forgets which groups a node led, because its link is up again and it reports all that it leads
// now. Groups that it led before may have no leader, which nobody would report.
func (b *Broker) askedAnew(n kafka.NodeID) {
	for g, l := range b.said {
		if l.Leader != n {
			continue
		}
		delete(b.said, g)
		if known := b.node.View.Leader(g); known.Leader == n {
			b.node.View.ReplaceLeader(g, &cluster.Leadership{Term: known.Term, Version: known.Version, Leader: kafka.NoNode})
		}
	}
}

// disown restores the leader's own report for a partition whose replica on this node was removed. A replica
// that was removed while it was offline gets no messages any more, and knows no leader.
func (b *Broker) disown(g wal.GroupID) {
	if known := b.node.View.Leader(g).Leader; known == kafka.NoNode || known == b.node.View.NodeID {
		b.node.View.ReplaceLeader(g, b.said[g])
	}
}
