package coordinator

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
)

// countTimeout bounds the wait for a shard's count. The reply omits a shard that does not answer.
const countTimeout = 2 * time.Second

// CountExpiring answers m with the sum of all shards' replies.
func (s *Shards) CountExpiring(ctx actor.Context, box *ask.Box, m *message.CountExpiring) {
	sum := &message.CountExpiringReply{Answered: message.Answered{Token: m.Token}}
	missing := len(s.refs)
	if missing == 0 {
		m.Send(ctx, sum)
	}
	build := func(to message.ReplyTo) *message.CountExpiring {
		return &message.CountExpiring{ReplyTo: to, Retention: m.Retention}
	}
	for _, shard := range s.All() {
		ask.For(box, shard, countTimeout, build, func(r *message.CountExpiringReply, err error) {
			if err == nil {
				sum.Count += r.Count
				sum.Partitions = append(sum.Partitions, r.Partitions...)
			}
			missing--
			if missing == 0 {
				m.Send(box.Context(), sum)
			}
		})
	}
}

// ReplyCount answers m for one shard. The count is omitted unless the shard has its complete state.
func (l *Loader) ReplyCount(ctx actor.Context, m *message.CountExpiring, count int) {
	r := &message.CountExpiringReply{Answered: message.Answered{Token: m.Token}}
	if l.Loaded() {
		r.Count, r.Partitions = int64(count), []int32{int32(l.log.Partition)}
	}
	m.Send(ctx, r)
}
