package share

import (
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

// countTimeout is how long the metadata leader has to store a count of expired records.
const countTimeout = time.Minute

// countExpired records that the group has skipped from an offset to the log start, if retention deleted the records between.
// The lag monitor cannot do that: by its next measurement, the group has moved on.
func (p *partition) countExpired(from int64) {
	describe := func(to message.ReplyTo) *message.DescribeReplica {
		return &message.DescribeReplica{ReplyTo: to, Retention: true}
	}
	ask.For(p.box, p.node.View.Replica(p.at.Log), countTimeout, describe, func(m *message.DescribeReplicaReply, err error) {
		topic := p.node.View.Image().ByGroup[p.at.Log].Topic
		if err != nil || topic == nil || m.Retention.Expired(from) == 0 {
			return
		}
		lost := cluster.UnreadUpdate{Kind: cluster.UnreadLost, Group: p.at.Group, StoredAs: topic.StoredAs(), Partition: p.at.Index,
			From: max(from, m.Retention.From), To: m.Retention.To}
		change := cluster.UnreadChange{Updates: []cluster.UnreadUpdate{lost}}
		ask.Propose(p.box, message.CmdUpdateExpired, change, countTimeout, func(_ json.RawMessage, err error) {
			if err != nil {
				p.node.Env.Log.Warn("cannot record that records expired unread", "group", p.at.Group, "topic", topic.Name,
					"start_offset", lost.From, "end_offset", lost.To, "error", err)
			}
		})
	})
}

// reportDiscarded passes the records that the delivery limit has archived to the lag monitor.
func (p *partition) reportDiscarded(ctx actor.Context) {
	monitor := p.node.LagMonitor.Load()
	if p.w == nil || monitor == nil {
		return
	}
	discarded := p.w.TakeDiscarded()
	if discarded.Records > 0 {
		ctx.Send(monitor, &message.RecordsDiscarded{Group: p.at.Group, Log: p.at.Log, Discarded: discarded})
	}
}
