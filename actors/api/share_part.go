package api

import (
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// shareAt finds a share-partition. It returns an error code if this node does not lead the partition.
func (c *Call) shareAt(im *cluster.Image, group string, p sharePart) (message.SharePart, *cluster.Partition, kerror.Code) {
	at := message.SharePart{ShareKey: message.ShareKey{Group: group, Topic: p.id, Index: p.index}}
	t := im.ByID[p.id]
	if code := c.grant.TopicDenied(t, "", true); code != kerror.None {
		return at, nil, code
	}
	if t == nil {
		return at, nil, kerror.UnknownTopicID
	}
	part := t.Partition(p.index)
	if part == nil {
		return at, nil, kerror.UnknownTopicOrPartition
	}
	at.Log = part.Group
	if c.View().Leader(part.Group).Leader != c.View().NodeID {
		return at, part, kerror.NotLeaderOrFollower
	}
	return at, part, kerror.None
}

// shareLeader returns the leader to report to a share consumer that asked the wrong node, or NoNode if
// there is none.
func (c *Call) shareLeader(im *cluster.Image, part *cluster.Partition, code kerror.Code) (kafka.NodeID, kafka.LeaderEpoch) {
	if part == nil || code != kerror.NotLeaderOrFollower && code != kerror.FencedLeaderEpoch {
		return kafka.NoNode, kafka.NoLeaderEpoch
	}
	leader, epoch := c.leaderOf(im, part.Group)
	if leader == kafka.NoNode {
		c.Client.Shared.noLeader(c, part)
		return kafka.NoNode, kafka.NoLeaderEpoch
	}
	return leader, epoch
}

// saneAcks reports whether acknowledgements are valid regardless of the records' state: the batches are
// in order and each has one type for all of its records, or one type per record. Only requests that
// declare it may renew locks (KIP-1222).
func saneAcks(acks []message.ShareAck, renews bool) bool {
	last := int64(-1)
	for _, a := range acks {
		n := int64(len(a.Types))
		if a.First <= last || a.Last < a.First || n == 0 || n > 1 && n != a.Last-a.First+1 {
			return false
		}
		for _, t := range a.Types {
			if t < window.TypeGap || t > window.TypeRenew || t == window.TypeRenew && !renews {
				return false
			}
		}
		last = a.Last
	}
	return true
}

// acknowledgeShare sends acknowledgements to a share-partition. then gets the outcome.
func (c *Call) acknowledgeShare(at message.SharePart, member string, acks []message.ShareAck, renews bool, then func(kerror.Code, string)) {
	if !saneAcks(acks, renews) {
		then(kerror.InvalidRequest, "")
		return
	}
	ask := &message.ShareAcknowledge{SharePart: at, Member: member, Batches: acks}
	askFor(c, c.Client.Node.Shares, func(r message.ReplyTo) any {
		ask.ReplyTo = r
		return ask
	}, func(r *message.ShareAcknowledgeReply, ok bool) {
		if !ok {
			then(kerror.RequestTimedOut, "")
			return
		}
		then(r.Reason, r.Message)
	})
}
