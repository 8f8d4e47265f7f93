package broker

import (
	"fmt"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// leaderlessEvery is the number of ticks between two looks for partitions that have lost their majority.
const leaderlessEvery = 600

// recoverHint names the last resort for a cluster whose metadata have no majority.
const recoverHint = "if a majority of the disks is lost for good, stop a node that has its data and run " +
	"`chronik-server recover DIR` there"

// lostQuorum describes a wait that nodes with empty directories cause, or returns "". They have no vote, so
// starting them does not help a cluster that has lost its majority.
func (b *Broker) lostQuorum() string {
	var empty, members []string
	for _, p := range b.peers.sorted() {
		switch {
		case p.up == nil:
		case p.up.ClusterID != "":
			members = append(members, fmt.Sprint("node ", p.id))
		case b.formed:
			if n := b.node.View.Image().Nodes[p.id]; n != nil && n.Directory != p.up.Directory {
				empty = append(empty, fmt.Sprint("node ", p.id))
			}
		}
	}
	switch {
	case len(empty) > 0:
		return "waiting for a majority to elect a leader; " + strings.Join(empty, ", ") + " returned with an empty " +
			"data directory and cannot vote; mount the old disks and start all other nodes; " + recoverHint
	case !b.formed && len(members) > 0:
		return "this node has an empty data directory and is waiting to be admitted by " + strings.Join(members, ", ") +
			", whose cluster needs a metadata quorum for that; " + recoverHint
	}
	return ""
}

// tickLeaderless logs the partitions that had no leader at two looks in a row, while the metadata have one.
func (b *Broker) tickLeaderless() {
	if b.ticks%leaderlessEvery != 0 {
		return
	}
	v, before := b.node.View, b.leaderless
	b.leaderless = map[wal.GroupID]bool{}
	if !b.current || v.Leader(wal.MetaGroup).Leader == kafka.NoNode {
		return
	}
	count, first := 0, ""
	for _, g := range b.order {
		if v.Leader(g).Leader != kafka.NoNode {
			continue
		}
		if b.leaderless[g] = true; before[g] {
			if count++; first == "" {
				first = b.replicas[g].name
			}
		}
	}
	if count > 0 {
		b.log.Warn("partitions have no leader; start the nodes of their other replicas, or, if those disks are "+
			"lost, run `chronik-server cluster unclean-election`", "partitions", count, "partition", first)
	}
}

// revived tells a replica of its partition's latest unclean election, unless it knows.
func (c *child) revived(ctx actor.Context, r *cluster.Revival) {
	if r != nil && r.Generation != c.revival {
		c.revival = r.Generation
		ctx.Send(c.pid, &message.Revived{Revival: r})
	}
}

// describeLog passes an unclean election's question on. A replica that has not started yet may have the best log,
// so the question then stays unanswered, and the election fails.
func (b *Broker) describeLog(ctx actor.Context, m *message.DescribeLog) {
	if c := b.replicas[m.Group]; c != nil {
		ctx.Send(c.pid, m)
	} else if b.unusable[m.Group] != nil {
		m.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: m.Token}, Log: &message.ReplicaLog{}})
	}
}
