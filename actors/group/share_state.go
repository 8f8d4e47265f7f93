package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/records"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// makeAgain is how soon creating a state is tried again after the share coordinator could not do it. The
// coordinator may be moving to another node, or its topic is being created.
const makeAgain = 200 * time.Millisecond

// shareStates is a share group's client of the share coordinator, which keeps the state of its partitions.
type shareStates struct {
	*groupIO
	making map[share.Partition]time.Time // partitions whose state is being created, and when to try again
	open   int                           // requests without a reply
}

// question is a request in the outbox, with what follows its reply. The actor fills in ReplyTo, and passes the
// call of then to machine.resume.
type question[Q, R any] struct {
	request Q
	then    func(R)
}

type (
	shareQuestion = question[*message.ShareCall, *message.ShareReply]
	endQuestion   = question[*message.ShareEnd, *message.ListOffsetsReply]
)

// askShare sends a request to the share coordinator, and calls then with the reply.
func (g *shareStates) askShare(p share.Partition, req kmsg.Request, then func(*message.ShareReply)) {
	c := &message.ShareCall{Key: message.ShareKey{Group: g.id, Topic: p.Topic, Index: p.Index}, Request: req, Anywhere: true}
	g.open++
	g.out.shares = append(g.out.shares, shareQuestion{c, then})
}

// askEnd asks for the end offset of a partition, and calls then with the reply.
func (g *shareStates) askEnd(log wal.GroupID, then func(*message.ListOffsetsReply)) {
	g.open++
	g.out.ends = append(g.out.ends, endQuestion{&message.ShareEnd{Log: log}, then})
}

// initialize asks the share coordinator to create the state of partitions, and calls then with the outcome.
// Until then nothing else may request it, since that would create another state. list must not be empty.
// Unless reset is set, a repeated request changes nothing.
func (g *shareStates) initialize(list []share.Partition, epoch int32, reset bool, start func(share.Partition) int64, then func(made []share.Partition, failed map[share.Partition]int16)) {
	if g.making == nil {
		g.making = map[share.Partition]time.Time{}
	}
	missing := len(list)
	var made []share.Partition
	failed := map[share.Partition]int16{}
	for _, p := range list {
		g.making[p] = g.now.Add(g.limits().share.InitializeRetry)
		req := kmsg.NewPtrInitializeShareGroupStateRequest()
		t, x := kmsg.NewInitializeShareGroupStateRequestTopic(), kmsg.NewInitializeShareGroupStateRequestTopicPartition()
		x.Partition, x.StateEpoch, x.StartOffset = p.Index, epoch, start(p)
		t.TopicID, t.Partitions = p.Topic, append(t.Partitions, x)
		req.GroupID, req.Topics = g.id, append(req.Topics, t)
		stored := g.limits().topics.StoredAs(p.Topic)
		if stored != p.Topic { // the share coordinator's metadata may still have a mirror's predecessor
			req.UnknownTags.Set(records.StorageTag, stored[:])
		}
		if !reset && x.StartOffset >= 0 { // -1 implies it
			req.UnknownTags.Set(records.KeepTag, nil)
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
					g.making[p] = g.now.Add(makeAgain)
					g.due(g.making[p])
				}
				then(made, failed)
			}
		})
	}
}

// deleteState asks the share coordinator to delete the state of partitions, and calls then with an error if
// there was one. If a topic was deleted, its state may be gone already: the group may not have heard of the
// deletion yet.
func (g *shareStates) deleteState(list []share.Partition, then func(code kerror.Code)) {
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

// describePartition finds out where the group is in a partition, and how far it is behind.
func (g *shareStates) describePartition(p share.Partition, y *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, arrived func()) {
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
				extension.SetWaiting(&y.UnknownTags, min(extension.Waiting(&z.UnknownTags), y.Lag))
			} else if e.Reason != kerror.None {
				y.ErrorCode, y.ErrorMessage = int16(e.Reason), textOf(e.Reason)
			}
			arrived()
		})
	})
}
