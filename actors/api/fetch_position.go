package api

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// A consumer gives up its position when it is told that the log lacks it, and may then skip records. Only a leader that a
// quorum has just confirmed may say so: a follower, or a leader that has not heard of its successor, may be behind.

// confirmTimeout bounds how long a leader without a quorum delays the other partitions of a request.
const confirmTimeout = 2 * time.Second

// confirmLeader asks a quorum whether a replica still leads in an epoch. It returns a token for Forget.
func confirmLeader(c *Call, replica *actor.PID, epoch kafka.LeaderEpoch, then func(leads bool)) uint64 {
	return askWithin(c, confirmTimeout, replica, func(r message.ReplyTo) any {
		return &message.ReadBarrier{ReplyTo: r, LeaderEpoch: epoch}
	}, func(r *message.ReadBarrierReply, ok bool) { then(ok && r.Reason == kerror.None) })
}

// unknownPosition handles a reply with UnknownPosition.
func (f *fetchCall) unknownPosition(p *fetchPart, r *message.FetchReply) {
	if r.Reason != kerror.NotLeaderOrFollower {
		p.token = confirmLeader(f.Call, p.pid, r.LeaderEpoch, func(leads bool) { f.accept(p, r, leads) })
		return
	}
	// NOT_LEADER_OR_FOLLOWER makes every client refresh its metadata. But KafkaJS, kafka-python and older librdkafka keep
	// their preferred replica after it, so a consumer that was sent here is sent back in the same way.
	leader, _ := f.leaderOf(f.im, p.part.Group)
	if f.readsNearby() && leader != kafka.NoNode && leader != f.View().NodeID {
		redirect := *r
		redirect.Reason = kerror.None
		p.preferred = leader
		r = &redirect
	}
	f.accept(p, r, true)
}

// readsNearby reports whether the consumer may be sent to a replica in its rack (KIP-392).
func (f *fetchCall) readsNearby() bool {
	return f.req.Version >= 11 && f.req.Rack != "" && f.Config().RackAwareReads
}
