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
	if !r.g.Leading() {
		r.fail(ctx, p, kerror.NotLeaderOrFollower)
		return
	}
	r.afterProposals(p)
}

// afterProposals gives a duplicate the position of the last proposal, now or when that is in the log.
func (r *Replica) afterProposals(p *pendingAppend) {
	if len(r.queue) > 0 {
		r.queue = append(r.queue, p)
		return
	}
	p.at = wal.Position{Index: r.log.last(), Term: r.g.Role().Term}
	if p.free != nil {
		p.free()
		p.free = nil
	}
	if p.to.PID != nil {
		r.wait(p)
		r.acknowledgeReady(r.context())
	}
}

// soleVoter reports whether this replica commits by itself.
func (r *Replica) soleVoter() bool {
	return len(r.conf.GetVoters()) == 1 && len(r.conf.GetVotersOutgoing()) == 0
}
