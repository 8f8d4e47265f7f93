package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// leaderlessEvery is the number of ticks between two scans for partitions that have lost their majority.
const leaderlessEvery = 600

// recoverHint names the last resort for a cluster whose metadata have no majority.
var recoverHint = remedy.LostQuorum().Text

// tickLeaderless logs the partitions that had no leader at two consecutive scans, while the metadata have one.
func (rs *replicas) tickLeaderless() {
	if rs.life.ticks%leaderlessEvery != 0 {
		return
	}
	v, before := rs.node.View, rs.leaderless
	rs.leaderless = map[wal.GroupID]bool{}
	if !rs.life.current || v.Leader(wal.MetaGroup).Leader == kafka.NoNode {
		return
	}
	count, first := 0, ""
	for _, g := range rs.order {
		if _, stray := rs.strays[g]; stray || v.Leader(g).Leader != kafka.NoNode {
			continue
		}
		rs.leaderless[g] = true
		if before[g] {
			count++
			if name := rs.running[g].name; first == "" || health.InternalLast(name, first) < 0 {
				first = name
			}
		}
	}
	if count > 0 {
		rs.log.Warn("partitions have no leader; start the nodes of their other replicas, or, if those disks are "+
			"lost, run "+remedy.PreviewElection.With().String(), "partitions", count, "partition", first)
	}
}

// revived tells a replica of its partition's latest unclean election, unless it was already told.
func (c *child) revived(ctx actor.Context, r *cluster.Revival) {
	if r != nil && r.Generation != c.revival {
		c.revival = r.Generation
		ctx.Send(c.pid, &message.Revived{Revival: r})
	}
}

// describeLog forwards an unclean election's DescribeLog request to the replica. A replica that has not started yet may
// have the best log, so the request then gets no reply, and the election fails. An unusable replica counts as empty.
func (rs *replicas) describeLog(ctx actor.Context, m *message.DescribeLog) {
	if c := rs.running[m.Group]; c != nil {
		ctx.Send(c.pid, m)
	} else if rs.renewals.unusable[m.Group] != nil {
		m.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: m.Token}, Log: &message.ReplicaLog{}})
	}
}
