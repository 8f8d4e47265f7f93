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
	if f.sendBack(p) {
		back := *r
		back.Reason = kerror.None
		r = &back
	}
	f.accept(p, r, true)
}

// sendBack names the leader as the consumer's preferred replica, and reports whether that replaces NOT_LEADER_OR_FOLLOWER.
// That error makes every client refresh its metadata, but KafkaJS, kafka-python and older librdkafka keep their preferred
// replica after it. A consumer that is still here after it was sent back ignores preferred replicas, and gets the error.
func (f *fetchCall) sendBack(p *fetchPart) bool {
	leader, _ := f.leaderOf(f.im, p.part.Group)
	if f.rack == "" || leader == kafka.NoNode || leader == f.View().NodeID {
		return false
	}
	if last, sent := f.Client.sentAway[p.part.Group]; sent && last.offset == p.want.offset {
		delete(f.Client.sentAway, p.part.Group)
		return false
	}
	p.preferred = leader
	p.batches, p.size = nil, 0 // clients differ in whether they use records beside a preferred replica
	f.noteRedirect(p)
	return true
}
