package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/records"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// askShare sends a request to the share coordinator, and calls then with the reply.
func (g *machine) askShare(p share.Partition, req kmsg.Request, then func(*message.ShareReply)) {
	c := &message.ShareCall{Key: message.ShareKey{Group: g.id, Topic: p.Topic, Index: p.Index}, Request: req, Anywhere: true}
	c.Token = g.await(func(r *message.ShareReply, _ *message.ListOffsetsReply) {
		if r != nil {
			then(r)
		}
	})
	g.out.shares = append(g.out.shares, c)
}

// askEnd asks for the end offset of a partition, and calls then with the reply.
func (g *machine) askEnd(log wal.GroupID, then func(*message.ListOffsetsReply)) {
	e := &message.ShareEnd{Log: log}
	e.Token = g.await(func(_ *message.ShareReply, r *message.ListOffsetsReply) {
		if r != nil {
			then(r)
		}
	})
	g.out.ends = append(g.out.ends, e)
}

func (g *machine) await(then func(*message.ShareReply, *message.ListOffsetsReply)) uint64 {
	if g.sharing.asked == nil {
		g.sharing.asked = map[uint64]func(*message.ShareReply, *message.ListOffsetsReply){}
	}
	g.sharing.token++
	g.sharing.asked[g.sharing.token] = then
	return g.sharing.token
}

// shareAnswered handles the reply to askShare or askEnd.
func (g *machine) shareAnswered(now time.Time, token uint64, r *message.ShareReply, end *message.ListOffsetsReply) {
	g.now, g.flight.cause = now, ""
	then := g.sharing.asked[token]
	if then == nil {
		return
	}
	delete(g.sharing.asked, token)
	then(r, end)
	g.settle()
}

// initialize asks the share coordinator to create the state of partitions, and calls then with the outcome.
// Until then nothing else may request it, since that would create another state.
func (g *machine) initialize(list []share.Partition, start func(share.Partition) int64, then func(made []share.Partition, failed map[share.Partition]int16)) {
	if g.sharing.making == nil {
		g.sharing.making = map[share.Partition]time.Time{}
	}
	epoch, missing := g.shared.Epoch, len(list)
	var made []share.Partition
	failed := map[share.Partition]int16{}
	for _, p := range list {
		g.sharing.making[p] = g.now.Add(g.limits().share.InitializeRetry)
		req := kmsg.NewPtrInitializeShareGroupStateRequest()
		t, x := kmsg.NewInitializeShareGroupStateRequestTopic(), kmsg.NewInitializeShareGroupStateRequestTopicPartition()
		x.Partition, x.StateEpoch, x.StartOffset = p.Index, epoch, start(p)
		t.TopicID, t.Partitions = p.Topic, append(t.Partitions, x)
		req.GroupID, req.Topics = g.id, append(req.Topics, t)
		stored := g.limits().topics.StoredAs(p.Topic)
		if stored != p.Topic { // the share coordinator's metadata may still have a mirror's predecessor
			req.UnknownTags.Set(records.StorageTag, stored[:])
		}
		g.askShare(p, req, func(r *message.ShareReply) {
			if g.limits().topics.StoredAs(p.Topic) != stored {
				failed[p] = int16(kerror.UnknownTopicOrPartition)
			} else if x, ok := r.Response.(*kmsg.InitializeShareGroupStateResponse); ok && len(x.Topics) == 1 && len(x.Topics[0].Partitions) == 1 && x.Topics[0].Partitions[0].ErrorCode == 0 {
				made = append(made, p)
			} else {
				failed[p] = int16(kerror.CoordinatorNotAvailable)
				if ok && len(x.Topics) == 1 && len(x.Topics[0].Partitions) == 1 {
					failed[p] = x.Topics[0].Partitions[0].ErrorCode
				}
			}
			if missing--; missing == 0 {
				for p := range failed {
					g.sharing.making[p] = g.now.Add(makeAgain)
					g.due(g.sharing.making[p])
				}
				then(made, failed)
			}
		})
	}
	if len(list) == 0 {
		then(nil, failed)
	}
}

// deleteState asks the share coordinator to delete the state of partitions, and calls then with an error if
// there was one. If a topic was deleted, its state may be gone already: the group may not have heard of the
// deletion yet.
func (g *machine) deleteState(list []share.Partition, then func(code kerror.Code)) {
	missing, code := len(list), kerror.None
	for _, p := range list {
		req := kmsg.NewPtrDeleteShareGroupStateRequest()
		t, x := kmsg.NewDeleteShareGroupStateRequestTopic(), kmsg.NewDeleteShareGroupStateRequestTopicPartition()
		x.Partition = p.Index
		t.TopicID, t.Partitions = p.Topic, append(t.Partitions, x)
		req.GroupID, req.Topics = g.id, append(req.Topics, t)
		g.askShare(p, req, func(r *message.ShareReply) {
			x, ok := r.Response.(*kmsg.DeleteShareGroupStateResponse)
			_, _, exists := g.limits().topics.Name(p.Topic)
			switch {
			case !ok || len(x.Topics) != 1 || len(x.Topics[0].Partitions) != 1:
				code = kerror.CoordinatorNotAvailable
			case !exists && x.Topics[0].Partitions[0].ErrorCode == int16(kerror.UnknownTopicOrPartition):
			case x.Topics[0].Partitions[0].ErrorCode != 0 && code == kerror.None:
				code = kerror.Code(x.Topics[0].Partitions[0].ErrorCode)
			}
			if missing--; missing == 0 {
				then(code)
			}
		})
	}
	if len(list) == 0 {
		then(kerror.None)
	}
}

// deleteShareGroup begins to delete a share group. records store that the state of its partitions is being
// deleted; done then deletes the state, and after it the group. Without these records, a member that joins
// meanwhile, or after a failure halfway, would wait for a state that nobody creates.
func (g *machine) deleteShareGroup(c *call) (records []record, done func(kerror.Code)) {
	topics := g.shareTopics()
	var all []share.Partition
	for _, t := range topics {
		all = append(all, g.knownPartitions(t)...)
	}
	d := g.shareDraft()
	d.Deleting(topics)
	return encoded(g.id, d.Facts), func(code kerror.Code) {
		if code != kerror.None {
			g.reply(c, refuse(c.Request, groupWriteError(code)))
			return
		}
		g.deleteState(all, func(code kerror.Code) {
			if code != kerror.None {
				g.reply(c, refuse(c.Request, code))
				return
			}
			g.enqueue(&op{call: c, decide: func() []record {
				switch {
				case g.state == dead, g.shared == nil:
					g.reply(c, refuse(c.Request, kerror.GroupIDNotFound))
					return nil
				case g.peopled():
					g.reply(c, refuse(c.Request, kerror.NonEmptyGroup))
					return nil
				}
				g.closing = true
				return g.tombstones()
			}, done: func(code kerror.Code) {
				g.closed(code)
				g.reply(c, refuse(c.Request, groupWriteError(code)))
			}})
		})
	}
}

// shareTopics returns the topics that have state, or may have.
func (g *machine) shareTopics() []kafka.TopicID {
	all := map[kafka.TopicID]bool{}
	for t := range g.shared.State.Initializing {
		all[t] = true
	}
	for t := range g.shared.State.Initialized {
		all[t] = true
	}
	for t := range g.shared.State.Deleting {
		all[t] = true
	}
	return consumer.TopicsOf(all)
}

// knownPartitions returns the partitions of a topic that may have state: all of them if the state is being
// deleted.
func (g *machine) knownPartitions(t kafka.TopicID) []share.Partition {
	known := g.shared.Known(t)
	if _, deleting := g.shared.State.Deleting[t]; deleting {
		if _, n, ok := g.limits().topics.Name(t); ok {
			for p := range int32(n) {
				known = append(known, share.Partition{Topic: t, Index: p})
			}
		}
	}
	slices.SortFunc(known, func(a, b share.Partition) int { return int(a.Index - b.Index) })
	return slices.Compact(known)
}
