package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// appendBarrier answers an AppendBatch without a batch when the last proposal would be acknowledged with acks=1.
// Like a duplicate, it waits at the position of that proposal, and adds no entry.
func (r *Replica) appendBarrier(ctx actor.Context, m *message.AppendBatch) {
	p := &pendingAppend{
		to: m.ReplyTo, acks: 1, deadline: m.Deadline, base: kafka.NoOffset, appendTime: kafka.NoTimestamp,
		duplicate: true,
	}
	switch {
	case !r.g.Leading():
		r.fail(ctx, p, kerror.NotLeaderOrFollower)
	case len(r.queue) > 0:
		r.queue = append(r.queue, p)
	default:
		p.at = wal.Position{Index: r.log.last(), Term: r.g.Role().Term}
		r.wait(p)
		r.acknowledgeReady(ctx)
	}
}

// soleVoter reports whether this replica commits by itself.
func (r *Replica) soleVoter() bool {
	return len(r.conf.GetVoters()) == 1 && len(r.conf.GetVotersOutgoing()) == 0
}
