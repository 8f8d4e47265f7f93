package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// describeOffsets answers DescribeShareGroupOffsets 0-1 for this group, which need not exist, or with err if it
// is of another kind. Version 1 adds the lag (KIP-1226).
func (g *shareGroup) describeOffsets(c *call, req *kmsg.DescribeShareGroupOffsetsRequest, err error) {
	ask := req.Groups[0] // a copy: the gate filters the response by what the client has asked for
	r := refuse(req, kerror.None).(*kmsg.DescribeShareGroupOffsetsResponse)
	out := &r.Groups[0]
	if err != nil {
		out.ErrorCode, out.ErrorMessage = failure(err)
		g.reply(c, r)
		return
	}
	topics := g.limits().topics
	if ask.Topics == nil && g.Group != nil {
		for _, t := range consumer.TopicsOf(g.State.Initialized) {
			if name, _, ok := topics.Name(t); ok {
				x := kmsg.NewDescribeShareGroupOffsetsRequestGroupTopic()
				x.Topic, x.Partitions = name, g.State.Initialized[t].Partitions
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
			g.states.describePartition(share.Partition{Topic: id, Index: p}, y, arrived)
		}
		out.Topics = append(out.Topics, x)
	}
	arrived()
}

func textOf(code kerror.Code) *string {
	text := code.Text()
	return &text
}

// emptyShareGroup returns an error unless this is a share group without members, whose offsets may be
// changed.
func (g *machine) emptyShareGroup() error {
	if g.share.Group != nil && len(g.share.Members) > 0 {
		return &consumer.Refusal{Code: kerror.NonEmptyGroup, Text: kerror.NonEmptyGroup.Text()}
	}
	return g.require(&g.share, "Share group")
}

// alterShareOffsets handles AlterShareGroupOffsets 0. If there is no group, it creates one.
func (g *machine) alterShareOffsets(c *call, req *kmsg.AlterShareGroupOffsetsRequest) {
	g.log.enqueue(g.storing(c, func() (decision, error) {
		if err := g.emptyShareGroup(); err != nil && !g.absent() {
			return decision{}, err
		}
		if code := g.copies.admitShare(g.share.Group, c.Copy, req); code != kerror.None {
			return decision{reply: refuse(req, code)}, nil
		}
		return g.share.alterOffsets(c, req), nil
	}))
}

// deleteShareOffsets handles DeleteShareGroupOffsets 0.
func (g *machine) deleteShareOffsets(c *call, req *kmsg.DeleteShareGroupOffsetsRequest) {
	g.log.enqueue(g.storing(c, func() (decision, error) {
		if err := g.emptyShareGroup(); err != nil {
			return decision{}, err
		}
		return g.share.deleteOffsets(c, req), nil
	}))
}

// alterOffsets creates the state of the partitions anew, in the group's epoch. This epoch has risen since any
// member read, so that no partition leader can still write to the old state.
func (g *shareGroup) alterOffsets(c *call, req *kmsg.AlterShareGroupOffsetsRequest) decision {
	r := refuse(req, kerror.None).(*kmsg.AlterShareGroupOffsetsResponse)
	var list []share.Partition
	starts := map[share.Partition]int64{}
	where := map[share.Partition]*kmsg.AlterShareGroupOffsetsResponseTopicPartition{}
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
		return decision{reply: r}
	}
	draft := g.draft()
	draft.Ensure()
	g.noteOriginal(draft.Group(), list)
	draft.Initializing(list)
	return g.decision(draft, nil).then(func() {
		g.states.initialize(list, g.Epoch, true, func(p share.Partition) int64 { return starts[p] }, func(made []share.Partition, failed map[share.Partition]int16) {
			again := kerror.None
			for p, code := range failed {
				where[p].ErrorCode, where[p].ErrorMessage = code, textOf(kerror.Code(code))
				if kerror.Code(code).CoordinatorMoves() {
					again = kerror.CoordinatorNotAvailable
				}
			}
			g.noteMade(made, func(code kerror.Code) {
				// Otherwise the first member to join would have the state created again, and the group
				// would begin elsewhere.
				if code = cmp.Or(code, again); code != kerror.None {
					g.reply(c, refuse(req, groupWriteError(code)))
					return
				}
				g.reply(c, r)
			})
		})
	})
}

// deleteOffsets deletes the state of the topics that a request names.
func (g *shareGroup) deleteOffsets(c *call, req *kmsg.DeleteShareGroupOffsetsRequest) decision {
	r := refuse(req, kerror.None).(*kmsg.DeleteShareGroupOffsetsResponse)
	var list []kafka.TopicID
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
			list = append(list, id)
		}
		r.Topics = append(r.Topics, x)
	}
	if len(list) == 0 {
		return decision{reply: r}
	}
	return g.deleteTopics(list, func(code kerror.Code) {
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
		g.log.enqueue(&op{call: c, decide: func() []record {
			if g.Group == nil {
				g.reply(c, r)
				return nil
			}
			d := g.draft()
			d.Deleted(list)
			return encoded(g.id, d.Facts)
		}, done: func(kerror.Code) { g.reply(c, r) }})
	})
}

// deleteTopics stores that the state of topics is being deleted, then deletes it and calls then with the
// outcome. Without these records, a member that joins meanwhile, or after a failure halfway, would wait for a
// state that nobody creates.
func (g *shareGroup) deleteTopics(topics []kafka.TopicID, then func(kerror.Code)) decision {
	var all []share.Partition
	for _, t := range topics {
		all = append(all, g.knownPartitions(t)...)
	}
	draft := g.draft()
	draft.Deleting(topics)
	return g.decision(draft, nil).then(func() { g.states.deleteState(all, then) })
}

// forget returns the records that remove deleted topics from the group, if there is one.
func (g *shareGroup) forget(deleted map[string]kafka.TopicID) []record {
	if g.Group == nil {
		return nil
	}
	draft := g.draft()
	draft.Forget(g.limits().renamed.endedForShares(deleted))
	return encoded(g.id, draft.Facts)
}

// shareTopics returns the topics that have state, or may have.
func (g *shareGroup) shareTopics() []kafka.TopicID {
	all := map[kafka.TopicID]bool{}
	for t := range g.State.Initializing {
		all[t] = true
	}
	for t := range g.State.Initialized {
		all[t] = true
	}
	for t := range g.State.Deleting {
		all[t] = true
	}
	return consumer.TopicsOf(all)
}

// knownPartitions returns the partitions of a topic that may have state: all of them if the state is being
// deleted.
func (g *shareGroup) knownPartitions(t kafka.TopicID) []share.Partition {
	known := g.Known(t)
	if _, deleting := g.State.Deleting[t]; deleting {
		if _, n, ok := g.limits().topics.Name(t); ok {
			for p := range int32(n) {
				known = append(known, share.Partition{Topic: t, Index: p})
			}
		}
	}
	slices.SortFunc(known, func(a, b share.Partition) int { return int(a.Index - b.Index) })
	return slices.Compact(known)
}
