package replica

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// barriers are the pending read barriers. Each waits for a quorum to confirm the leader, and then for all
// entries up to the confirmed commit index to be applied.
type barriers struct {
	asked   map[uint64]message.ReplyTo // by the token of ReadIndex
	waiting []confirmedRead            // confirmed, in order
}

type confirmedRead struct {
	to message.ReplyTo
	at wal.Index
}

// maxBarriers is how many barriers can wait at the same time. Each coordinator has one.
const maxBarriers = 100_000

func (r *Replica) readBarrier(ctx actor.Context, m *message.ReadBarrier) {
	if !r.g.Leading() || m.LeaderEpoch != r.epoch() || len(r.barriers.asked) >= maxBarriers {
		answerBarrier(ctx, m.ReplyTo, kerror.NotLeaderOrFollower)
		return
	}
	if r.barriers.asked == nil {
		r.barriers.asked = map[uint64]message.ReplyTo{}
	}
	r.barriers.asked[r.g.ReadIndex(ctx)] = m.ReplyTo
}

func answerBarrier(ctx actor.Context, to message.ReplyTo, code kerror.Code) {
	to.Send(ctx, &message.ReadBarrierReply{Answered: message.Answered{Token: to.Token}, Reason: code})
}

// ReadReady implements raftgroup.Machine.
func (r *Replica) ReadReady(token uint64, index wal.Index) {
	if r.target != nil && token == r.target.question {
		r.target.question = 0
		r.tellReached(r.context())
		return
	}
	to, ok := r.barriers.asked[token]
	if !ok {
		return
	}
	delete(r.barriers.asked, token)
	r.barriers.waiting = append(r.barriers.waiting, confirmedRead{to, index})
	r.passBarriers(r.context())
}

// passBarriers answers the barriers whose confirmed index is applied.
func (r *Replica) passBarriers(ctx actor.Context) {
	keep := r.barriers.waiting[:0]
	for _, w := range r.barriers.waiting {
		if w.at > r.g.Applied() {
			keep = append(keep, w)
			continue
		}
		answerBarrier(ctx, w.to, kerror.None)
	}
	clear(r.barriers.waiting[len(keep):])
	r.barriers.waiting = keep
}

// failBarriers refuses all barriers: this replica no longer leads.
func (r *Replica) failBarriers(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(r.barriers.asked)) {
		answerBarrier(ctx, r.barriers.asked[token], kerror.NotLeaderOrFollower)
	}
	for _, w := range r.barriers.waiting {
		answerBarrier(ctx, w.to, kerror.NotLeaderOrFollower)
	}
	r.barriers = barriers{}
}
