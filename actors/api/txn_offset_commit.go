package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// txnOffsetCommit answers TxnOffsetCommit 0-6. Unknown partitions are refused here; the coordinator
// handles the others. Version 6 has topic ids instead of names. The coordinator gets both, since another
// topic may have the name later.
func txnOffsetCommit(c *Call) {
	req := c.Request.(*kmsg.TxnOffsetCommitRequest)
	if req.Group == "" {
		c.Reply(group.Refuse(req, kerror.InvalidGroupID))
		return
	}
	if req.TransactionalID == "" {
		c.Reply(group.Refuse(req, kerror.InvalidRequest))
		return
	}
	im := c.Image()
	known := *req
	known.Topics = nil
	var refused []kmsg.TxnOffsetCommitResponseTopic
	for _, t := range req.Topics {
		var good []kmsg.TxnOffsetCommitRequestTopicPartition
		x := kmsg.NewTxnOffsetCommitResponseTopic()
		topic, code := topicOf(im, t.Topic, t.TopicID, req.Version >= 6)
		if topic != nil {
			t.Topic, t.TopicID, code = topic.Name, topic.ID, kerror.UnknownTopicOrPartition
		}
		x.Topic, x.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			if topic.Partition(p.Partition) != nil {
				good = append(good, p)
				continue
			}
			y := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			y.Partition, y.ErrorCode = p.Partition, int16(code)
			x.Partitions = append(x.Partitions, y)
		}
		if len(x.Partitions) > 0 {
			refused = append(refused, x)
		}
		if len(good) > 0 {
			t.Partitions = good
			known.Topics = append(known.Topics, t)
		}
	}
	if len(known.Topics) == 0 {
		resp := kmsg.NewPtrTxnOffsetCommitResponse()
		resp.Topics = refused
		c.Reply(resp)
		return
	}
	c.joinTransaction(im, req, func() {
		c.askGroup(req.Group, &known, Patience, func(r kmsg.Response) {
			resp := r.(*kmsg.TxnOffsetCommitResponse)
			if req.Version < 2 {
				forOldProducers(resp)
			}
			resp.Topics = joinTopics(refused, resp.Topics, func(t *kmsg.TxnOffsetCommitResponseTopic) string { return t.Topic }, func(to, from *kmsg.TxnOffsetCommitResponseTopic) {
				to.Partitions = append(to.Partitions, from.Partitions...)
			})
			c.Reply(resp)
		})
	})
}

// joinTransaction adds the partition that stores a group's offsets to the transaction, if that is up to the
// broker (KIP-890), and then calls then. The partition asks the coordinator again before it appends, and
// nobody else in the group can write until it has the reply. So what may take long is done here: a transaction
// does not begin before the last one has all its markers.
func (c *Call) joinTransaction(im *cluster.Image, req *kmsg.TxnOffsetCommitRequest, then func()) {
	topic := im.Topics[group.TopicName]
	if req.Version < 5 || topic == nil || len(topic.Partitions) == 0 {
		then()
		return
	}
	askWithin(c, message.TransactionWait, c.Client.Node.Transactions, func(r message.ReplyTo) any {
		return &message.VerifyTransaction{ReplyTo: r, ID: req.TransactionalID, Producer: kafka.ProducerID(req.ProducerID), Epoch: kafka.ProducerEpoch(req.ProducerEpoch),
			Topic: group.TopicName, Index: group.PartitionFor(req.Group, len(topic.Partitions)), Add: true}
	}, func(r *message.VerifyTransactionReply, ok bool) {
		code := kerror.RequestTimedOut
		if ok {
			code = r.Reason
		}
		switch {
		case code == kerror.ConcurrentTransactions:
			c.Reply(group.Refuse(req, code))
		case code == kerror.ProducerFenced:
			c.Reply(group.Refuse(req, kerror.InvalidProducerEpoch)) // this API's name for it
		case code.Retriable():
			c.Reply(group.Refuse(req, kerror.CoordinatorNotAvailable))
		default: // the partition decides: a transaction that is open there needs no coordinator
			then()
		}
	})
}

// forOldProducers replaces an error that producers before Kafka 2.0 do not retry.
func forOldProducers(r *kmsg.TxnOffsetCommitResponse) {
	for _, t := range r.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; kerror.Code(p.ErrorCode) == kerror.CoordinatorLoadInProgress {
				p.ErrorCode = int16(kerror.CoordinatorNotAvailable)
			}
		}
	}
}
