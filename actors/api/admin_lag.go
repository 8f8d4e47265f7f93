package api

import (
	"maps"
	"math"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// factsTimeout is how long a replica or the lag monitor has to contribute to LagFacts.
const factsTimeout = 2 * time.Second

func lagFacts(c *Call, r *admincall.LagFactsRequest, reply respond[admincall.NodeLagFacts]) {
	filter := &visibility{call: c}
	out := &admincall.NodeLagFacts{Counts: c.Image().AtLeast(cluster.Level8), Expired: expiredCounts(c, r.Groups, filter)}
	done := gather(2, func() { reply(out, filter.stale) })
	describePartitions(c, r.Partitions, filter, out, done)
	if r.Explain == nil || !filter.allows(describeGroup, *r.Explain) {
		done()
		return
	}
	visible := func(topic string) bool { return filter.allows(describeTopic, topic) }
	out.Fetchers = c.Client.Shared.fetching.describe(r.Clients, c.Monotonic(), func(t *cluster.Topic) bool { return visible(t.Name) })
	describe := func(to message.ReplyTo) any { return &message.DescribeLag{ReplyTo: to, Group: *r.Explain} }
	askWithin(c, factsTimeout, c.Client.Node.LagMonitor.Load(), describe, func(m *message.DescribeLagReply, ok bool) {
		defer done()
		if !ok {
			return
		}
		out.Progress = slices.DeleteFunc(m.Partitions, func(p message.PartitionProgress) bool { return !visible(p.Topic) })
		out.Consumed, out.CommitIntervalMs = m.Consumed, m.CommitInterval.Milliseconds()
		maps.DeleteFunc(out.Consumed, func(topic string, _ float64) bool { return !visible(topic) })
		out.KeepsUp = slices.DeleteFunc(m.KeepsUp, func(topic string) bool { return !visible(topic) })
		out.JoinsWithoutCommit, out.OffsetsLeftMs = m.JoinsWithoutCommit, m.OffsetsLeft.Milliseconds()
		out.AllVisible = !slices.ContainsFunc(m.Topics, func(topic string) bool { return !visible(topic) })
		if !out.AllVisible {
			return
		}
		for _, s := range m.Samples {
			out.History = append(out.History, admincall.LagPoint{TimeMs: c.Now().Add(-s.Age).UnixMilli(), Lag: s.Records})
		}
	})
}

func expiredCounts(c *Call, groups []string, filter *visibility) (out []admincall.ExpiredCount) {
	im, now := c.Image(), kafka.Timestamp(c.Client.Node.Expiry().Now.UnixMilli())
	for _, group := range slices.Compact(slices.Sorted(slices.Values(groups))) {
		for _, x := range im.ExpiredUnread.Of(group) {
			if t := im.Stored(x.StoredAs); t != nil && filter.allows(describeGroup, group) && filter.allows(describeTopic, t.Name) {
				out = append(out, admincall.ExpiredCount{Group: group, Topic: t.Name, Records: x.Shown(now), Discarded: x.ShownDiscarded(now),
					LostIn: x.LostIn, CountedTo: x.CountedTo})
			}
		}
	}
	return out
}

// describePartitions adds the wanted partitions that this node leads to out.
func describePartitions(c *Call, wanted map[string][]int32, filter *visibility, out *admincall.NodeLagFacts, done func()) {
	im, view, now := c.Image(), c.View(), c.Monotonic()
	open := map[wal.GroupID]health.OpenTransaction{}
	for _, t := range c.Client.Node.Health.Transactions.Before(now) {
		open[wal.GroupID(t.Group)] = t
	}
	topicDone := gather(len(wanted), done)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		t := im.Topics[name]
		led := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(wanted[name]))), func(i int32) bool {
			p := t.Partition(i)
			return p == nil || view.Leader(p.Group).Leader != view.NodeID || !filter.allows(describeTopic, name)
		})
		arrived := gather(len(led), topicDone)
		for _, i := range led {
			facts, log := admincall.PartitionFacts{Topic: name, Partition: i, RetentionMs: -1}, t.Partition(i).Group
			if cfg := c.Client.topicConfig(im, t); cfg.Delete {
				facts.RetentionMs = cfg.RetentionMs
			}
			txn, blocked := open[log]
			describe := func(to message.ReplyTo) any {
				return &message.DescribeReplica{ReplyTo: to, Retention: true, Producers: blocked}
			}
			askWithin(c, factsTimeout, view.Replica(log), describe, func(m *message.DescribeReplicaReply, ok bool) {
				defer arrived()
				if !ok || m.Reason != kerror.None {
					return
				}
				facts.Retention, facts.LogStart = m.Retention, int64(m.LogStart)
				for _, p := range m.Producers {
					if int64(p.CurrentTxnStart) == txn.Offset {
						facts.Transaction = &admincall.OpenTransaction{ProducerID: int64(p.ID), Offset: txn.Offset,
							AgeMs: (now - txn.Since).Milliseconds()}
					}
				}
				out.Partitions = append(out.Partitions, facts)
			})
		}
	}
}

func acknowledgeExpired(c *Call, r *admincall.AcknowledgeRequest, reply respond[extension.None]) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		change, err := resolveAcknowledgement(c, im, r)
		if err != nil {
			reply(nil, err)
			return
		}
		limitToLogStarts(c, im, change.Updates, func(err *extension.Error) {
			if err != nil {
				reply(nil, err)
				return
			}
			c.propose(message.CmdUpdateExpired, change, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
				c.Tell(c.Client.Node.LagMonitor.Load(), &message.ExpiredAcknowledged{})
				reply(&extension.None{}, extension.ErrorFor(code, text))
			})
		})
	})
}

// limitToLogStarts shortens updates to the offsets that are already deleted, so that no later loss can be acknowledged.
func limitToLogStarts(c *Call, im *cluster.Image, updates []cluster.UnreadUpdate, done func(*extension.Error)) {
	var failed *extension.Error
	arrived := gather(len(updates), func() { done(failed) })
	for i := range updates {
		r := &updates[i]
		if r.To <= 0 {
			arrived()
			continue
		}
		t := im.Stored(r.StoredAs)
		describe := func(to message.ReplyTo) any { return &message.DescribeReplica{ReplyTo: to} }
		askWithin(c, factsTimeout, c.View().Replica(t.Partition(r.Partition).Group), describe, func(m *message.DescribeReplicaReply, ok bool) {
			defer arrived()
			if ok && m.Reason == kerror.None {
				r.To = min(r.To, int64(m.LogStart))
			} else {
				failed = extension.Errorf(kerror.NotLeaderOrFollower, "the log start of %s-%d is unknown on this node; try again", t.Name, r.Partition)
			}
		})
	}
}

func resolveAcknowledgement(c *Call, im *cluster.Image, r *admincall.AcknowledgeRequest) (*cluster.UnreadChange, *extension.Error) {
	if err := im.Require(cluster.Level8, "acknowledging expired records"); err != nil { // the leader may not know the command
		return nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error())
	}
	if len(r.Group) > math.MaxInt16 {
		return nil, extension.Errorf(kerror.InvalidGroupID, "the group's name is too long")
	}
	change := &cluster.UnreadChange{}
	for _, name := range slices.Sorted(maps.Keys(r.Topics)) {
		if err := requireOnTopic(c, admincall.AcknowledgeExpired.Name, describeTopic, name); err != nil {
			return nil, err
		}
		t := im.Topics[name]
		update := cluster.UnreadUpdate{Kind: cluster.UnreadAcknowledged, Group: r.Group, StoredAs: t.StoredAs()}
		if len(r.Topics[name]) == 0 {
			change.Updates = append(change.Updates, update)
		}
		for _, i := range slices.Sorted(maps.Keys(r.Topics[name])) {
			if t.Partition(i) == nil {
				return nil, extension.Errorf(kerror.UnknownTopicOrPartition, "topic %.255q has no partition %d", name, i)
			}
			update.Partition, update.To = i, r.Topics[name][i]
			change.Updates = append(change.Updates, update)
		}
	}
	return change, nil
}
