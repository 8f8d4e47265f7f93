package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// read parks a call until a read barrier has confirmed that this coordinator knows everything that was
// acknowledged. A dead group refuses at once, since its actor stops before a barrier could be answered.
func (g *machine) read(c *call) {
	if g.state == dead {
		g.reply(c, refuse(c.Request, kerror.CoordinatorNotAvailable))
		return
	}
	g.reads = append(g.reads, c)
	g.park(c)
}

// barrierPassed answers the reads that waited for this barrier. Replies to earlier barriers are ignored.
func (g *machine) barrierPassed(now time.Time, number uint64, code kerror.Code) {
	g.now = now
	if number != g.barrier {
		return
	}
	calls := g.confirmed
	g.confirmed = nil
	for _, c := range calls {
		if code != kerror.None {
			g.reply(c, refuse(c.Request, kerror.NotCoordinator))
			continue
		}
		switch req := c.Request.(type) {
		case *kmsg.OffsetFetchRequest:
			if code := g.memberMayFetch(req); code != kerror.None {
				g.reply(c, refuse(req, code))
				continue
			}
			g.reply(c, g.offsetsOf(req))
		case *kmsg.ConsumerGroupDescribeRequest:
			g.reply(c, g.consumerDescription(req))
		case *kmsg.DescribeGroupsRequest:
			g.reply(c, g.description(req))
		case *kmsg.ShareGroupDescribeRequest:
			g.reply(c, g.shareDescription(req))
		case *kmsg.StreamsGroupDescribeRequest:
			g.reply(c, g.streamsDescription(req))
		case *kmsg.DescribeShareGroupOffsetsRequest:
			g.describeShareOffsets(c, req)
		default:
			panic("BUG: a call that is no read waited for a barrier")
		}
	}
	g.settle()
}

// fetchOffsets handles OffsetFetch in the form of version 8 or later with exactly one group. The caller has
// put topic names and, if known, ids into the request. With RequireStable, it waits for all writes that
// were queued before (KIP-447).
func (g *machine) fetchOffsets(c *call, req *kmsg.OffsetFetchRequest) {
	if !req.RequireStable {
		g.read(c)
		return
	}
	g.afterWrites(c, func() { g.read(c) })
}

// offsetsOf returns the committed offsets that a request asks for, or all if it names no topics. An offset
// of an earlier topic with the same name counts as none.
func (g *machine) offsetsOf(req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	r := kmsg.NewPtrOffsetFetchResponse()
	r.Version = req.Version
	out := kmsg.NewOffsetFetchResponseGroup()
	out.Group = g.id
	catalog := g.limits().topics
	if topics := req.Groups[0].Topics; topics != nil {
		for _, t := range topics {
			x := kmsg.NewOffsetFetchResponseGroupTopic()
			x.Topic, x.TopicID = t.Topic, t.TopicID
			for _, p := range t.Partitions {
				v, ok := g.offsets.get(t.Topic, p)
				if ok && otherTopic(v.TopicID, catalog.StoredAs(t.TopicID)) {
					ok = false
				}
				x.Partitions = append(x.Partitions, g.stable(req, t.Topic, fetched(p, v, ok)))
			}
			out.Topics = append(out.Topics, x)
		}
	} else {
		for _, topic := range g.offsets.topics() {
			x := kmsg.NewOffsetFetchResponseGroupTopic()
			id, _, _ := catalog.Topic(topic)
			stored := catalog.StoredAs(id)
			x.Topic = topic
			for _, p := range g.offsets.partitions(topic) {
				v, _ := g.offsets.get(topic, p)
				if stored != id { // a client cannot tell a mirror from its predecessor by the id
					if otherTopic(v.TopicID, stored) {
						continue
					}
					v.TopicID = id
				}
				x.TopicID = v.TopicID
				x.Partitions = append(x.Partitions, g.stable(req, topic, fetched(p, v, true)))
			}
			if len(x.Partitions) > 0 {
				out.Topics = append(out.Topics, x)
			}
		}
	}
	r.Groups = append(r.Groups, out)
	return r
}

// stable replaces an offset with UNSTABLE_OFFSET_COMMIT if the client requires stable offsets and an open
// transaction has written another one (KIP-447).
func (g *machine) stable(req *kmsg.OffsetFetchRequest, topic string, x kmsg.OffsetFetchResponseGroupTopicPartition) kmsg.OffsetFetchResponseGroupTopicPartition {
	if req.RequireStable && g.undecided.unstable(topic, x.Partition) {
		none := ""
		x.Offset, x.LeaderEpoch, x.Metadata, x.ErrorCode = -1, -1, &none, int16(kerror.UnstableOffsetCommit)
	}
	return x
}

func otherTopic(a, b [16]byte) bool {
	none := [16]byte{}
	return a != b && a != none && b != none
}

func fetched(partition int32, v committed, ok bool) kmsg.OffsetFetchResponseGroupTopicPartition {
	x := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	metadata := v.Metadata
	x.Partition, x.Offset, x.LeaderEpoch, x.Metadata = partition, v.Offset, v.LeaderEpoch, &metadata
	if !ok {
		none := ""
		x.Offset, x.LeaderEpoch, x.Metadata = -1, -1, &none
	}
	return x
}
