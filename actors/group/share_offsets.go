package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// describeShareOffsets answers DescribeShareGroupOffsets 0-1 for this group. Version 1 adds the lag
// (KIP-1226).
func (g *machine) describeShareOffsets(c *call, req *kmsg.DescribeShareGroupOffsetsRequest) {
	ask := req.Groups[0] // a copy: the gate filters the response by what the client has asked for
	r := refuse(req, kerror.None).(*kmsg.DescribeShareGroupOffsetsResponse)
	out := &r.Groups[0]
	if g.shared == nil && ask.Topics == nil && g.absent() {
		g.reply(c, r)
		return
	}
	if g.shared == nil && !g.absent() {
		text := g.noShareGroup().Error()
		out.ErrorCode, out.ErrorMessage = int16(kerror.GroupIDNotFound), &text
		g.reply(c, r)
		return
	}
	topics := g.limits().topics
	if ask.Topics == nil {
		for _, t := range consumer.TopicsOf(g.shared.State.Initialized) {
			if name, _, ok := topics.Name(t); ok {
				x := kmsg.NewDescribeShareGroupOffsetsRequestGroupTopic()
				x.Topic, x.Partitions = name, g.shared.State.Initialized[t].Partitions
				ask.Topics = append(ask.Topics, x)
			}
		}
	}
	var missing int
	arrived := func() {
		if missing--; missing > 0 {
			return
		}
		// A share coordinator may only be starting. Clients repeat a request that fails as a whole, but
		// would leave out partitions that fail alone.
		for i := range out.Topics {
			for k := range out.Topics[i].Partitions {
				if kerror.Code(out.Topics[i].Partitions[k].ErrorCode).CoordinatorMoves() {
					g.reply(c, refuse(req, kerror.CoordinatorNotAvailable))
					return
				}
			}
		}
		g.reply(c, r)
	}
	missing = 1
	for i := range ask.Topics {
		t := &ask.Topics[i]
		x := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
		x.Topic = t.Topic
		id, n, ok := topics.Topic(t.Topic)
		x.TopicID = id
		x.Partitions = make([]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, len(t.Partitions))
		for k, p := range t.Partitions {
			y := &x.Partitions[k]
			*y = kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			y.Partition = p
			if y.StartOffset = -1; !ok || int(p) >= n || p < 0 {
				continue // as in Kafka: a partition that does not exist has no start offset
			}
			missing++
			g.describePartition(share.Partition{Topic: id, Index: p}, y, arrived)
		}
		out.Topics = append(out.Topics, x)
	}
	arrived()
}

func textOf(code kerror.Code) *string {
	text := code.Text()
	return &text
}

// describePartition finds out where the group is in a partition, and how far it is behind.
func (g *machine) describePartition(p share.Partition, y *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, arrived func()) {
	req := kmsg.NewPtrReadShareGroupStateSummaryRequest()
	req.Version = 1
	t, x := kmsg.NewReadShareGroupStateSummaryRequestTopic(), kmsg.NewReadShareGroupStateSummaryRequestTopicPartition()
	x.Partition, x.LeaderEpoch = p.Index, -1
	t.TopicID, t.Partitions = p.Topic, append(t.Partitions, x)
	req.GroupID, req.Topics = g.id, append(req.Topics, t)
	g.askShare(p, req, func(r *message.ShareReply) {
		s, ok := r.Response.(*kmsg.ReadShareGroupStateSummaryResponse)
		if !ok || len(s.Topics) != 1 || len(s.Topics[0].Partitions) != 1 {
			y.ErrorCode, y.ErrorMessage = int16(kerror.CoordinatorNotAvailable), textOf(kerror.CoordinatorNotAvailable)
			arrived()
			return
		}
		z := &s.Topics[0].Partitions[0]
		y.StartOffset, y.LeaderEpoch, y.ErrorCode, y.ErrorMessage = z.StartOffset, z.LeaderEpoch, z.ErrorCode, z.ErrorMessage
		log, led := g.limits().logOf(p.Topic, p.Index)
		if z.ErrorCode != 0 || z.StartOffset < 0 || z.DeliveryCompleteCount < 0 || !led {
			arrived()
			return
		}
		g.askEnd(log, func(e *message.ListOffsetsReply) {
			if e.Reason == kerror.None && e.Offset >= 0 {
				y.Lag = max(int64(e.Offset)-z.StartOffset-int64(z.DeliveryCompleteCount), 0)
			} else if e.Reason != kerror.None {
				y.ErrorCode, y.ErrorMessage = int16(e.Reason), textOf(e.Reason)
			}
			arrived()
		})
	})
}

// emptyShareGroup returns an error unless this is a share group without members, whose offsets may be
// changed.
func (g *machine) emptyShareGroup() error {
	switch {
	case g.state == dead, g.shared == nil:
		return g.noShareGroup()
	case len(g.shared.Members) > 0:
		return &consumer.Refusal{Code: kerror.NonEmptyGroup, Text: kerror.NonEmptyGroup.Text()}
	}
	return nil
}

// alterShareOffsets handles AlterShareGroupOffsets 0. It creates the state of the partitions anew, in the
// group's epoch. This epoch has risen since any member read, so that no partition leader can still write to
// the old state. If there is no group, it creates one.
func (g *machine) alterShareOffsets(c *call, req *kmsg.AlterShareGroupOffsetsRequest) {
	r := refuse(req, kerror.None).(*kmsg.AlterShareGroupOffsetsResponse)
	var list []share.Partition
	starts := map[share.Partition]int64{}
	where := map[share.Partition]*kmsg.AlterShareGroupOffsetsResponseTopicPartition{}
	stored := func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.reply(c, refuse(req, groupWriteError(code)))
			return
		}
		g.initialize(list, func(p share.Partition) int64 { return starts[p] }, func(made []share.Partition, failed map[share.Partition]int16) {
			again := kerror.None
			for p, code := range failed {
				where[p].ErrorCode, where[p].ErrorMessage = code, textOf(kerror.Code(code))
				if kerror.Code(code).CoordinatorMoves() {
					again = kerror.CoordinatorNotAvailable
				}
			}
			g.noteMade(made, func(code kerror.Code) {
				if code == kerror.None {
					code = again
				}
				// Otherwise the first member to join would have the state created again, and the group
				// would begin elsewhere.
				if code != kerror.None {
					g.reply(c, refuse(req, groupWriteError(code)))
					return
				}
				g.reply(c, r)
			})
		})
	}
	g.enqueue(&op{call: c, decide: func() []record {
		if err := g.emptyShareGroup(); err != nil && (g.state == dead || !g.absent()) {
			g.reply(c, refusal(req, err))
			return nil
		}
		if code := g.copies.admitShare(g, c.Copy, req); code != kerror.None {
			g.reply(c, refuse(req, code))
			return nil
		}
		for i := range req.Topics {
			t := &req.Topics[i]
			x := kmsg.NewAlterShareGroupOffsetsResponseTopic()
			x.Topic = t.Topic
			id, n, ok := g.limits().topics.Topic(t.Topic)
			x.TopicID = id
			x.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(t.Partitions))
			for k, p := range t.Partitions {
				y := &x.Partitions[k]
				y.Partition = p.Partition
				at := share.Partition{Topic: id, Index: p.Partition}
				if !ok || p.Partition < 0 || int(p.Partition) >= n {
					y.ErrorCode, y.ErrorMessage = int16(kerror.UnknownTopicOrPartition), textOf(kerror.UnknownTopicOrPartition)
					continue
				}
				list, starts[at], where[at] = append(list, at), p.StartOffset, y
			}
			r.Topics = append(r.Topics, x)
		}
		if len(list) == 0 {
			g.reply(c, r)
			return nil
		}
		d := g.shareDraft()
		d.Ensure()
		d.Initializing(list)
		g.converting = g.shared == nil
		return orAtOnce(encoded(g.id, d.Facts), stored)
	}, done: stored})
}

// orAtOnce calls done at once if there is nothing to store, because the same request is already under way.
func orAtOnce(records []record, done func(kerror.Code)) []record {
	if len(records) == 0 {
		done(kerror.None)
	}
	return records
}

// deleteShareOffsets handles DeleteShareGroupOffsets 0.
func (g *machine) deleteShareOffsets(c *call, req *kmsg.DeleteShareGroupOffsetsRequest) {
	r := refuse(req, kerror.None).(*kmsg.DeleteShareGroupOffsetsResponse)
	var list []kafka.TopicID
	var parts []share.Partition
	stored := func(code kerror.Code) {
		if code != kerror.None {
			g.reply(c, refuse(req, groupWriteError(code)))
			return
		}
		g.deleteState(parts, func(code kerror.Code) {
			if code.CoordinatorMoves() {
				g.reply(c, refuse(req, kerror.CoordinatorNotAvailable))
				return
			}
			if code != kerror.None {
				for i := range r.Topics {
					if x := &r.Topics[i]; slices.Contains(list, kafka.TopicID(x.TopicID)) {
						x.ErrorCode, x.ErrorMessage = int16(code), textOf(code)
					}
				}
				g.reply(c, r)
				return
			}
			done := func(kerror.Code) { g.reply(c, r) }
			g.enqueue(&op{call: c, decide: func() []record {
				if g.shared == nil {
					g.reply(c, r)
					return nil
				}
				d := g.shareDraft()
				d.Deleted(list)
				return orAtOnce(encoded(g.id, d.Facts), done)
			}, done: done})
		})
	}
	g.enqueue(&op{call: c, decide: func() []record {
		if err := g.emptyShareGroup(); err != nil {
			g.reply(c, refusal(req, err))
			return nil
		}
		for i := range req.Topics {
			x := kmsg.NewDeleteShareGroupOffsetsResponseTopic()
			x.Topic = req.Topics[i].Topic
			id, _, ok := g.limits().topics.Topic(x.Topic)
			switch {
			case !ok:
				x.ErrorCode, x.ErrorMessage = int16(kerror.UnknownTopicOrPartition), textOf(kerror.UnknownTopicOrPartition)
			case !slices.Contains(g.shareTopics(), id):
				text := "There is no offset information to delete."
				x.ErrorCode, x.ErrorMessage = int16(kerror.UnknownTopicOrPartition), &text
			default: // the others get no id, as in Kafka
				x.TopicID = id
				list, parts = append(list, id), append(parts, g.knownPartitions(id)...)
			}
			r.Topics = append(r.Topics, x)
		}
		if len(list) == 0 {
			g.reply(c, r)
			return nil
		}
		d := g.shareDraft()
		d.Deleting(list)
		return orAtOnce(encoded(g.id, d.Facts), stored)
	}, done: stored})
}
