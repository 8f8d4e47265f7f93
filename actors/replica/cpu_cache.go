package replica

import "chronik/actors/message"

// warmCPUCache reads the state that an append or its acknowledgement is about to use. With many partitions, that state has
// left the CPU's caches since the last batch. Cache misses overlap if the reads are close together, whereas the handlers
// would wait for each in turn.
//
// Go has no prefetch instruction. The result means nothing, and only keeps the compiler from removing the reads.
//
//go:noinline
func (r *Replica) warmCPUCache(m any) (sum int) {
	appending, _ := m.(*message.AppendBatch)
	if _, done := m.(*message.WriteDone); appending == nil && !done {
		return 0
	}
	l := &r.log
	sum = int(r.o.Group) + int(l.high) + int(l.pos.Index) + len(l.stable.aborted) + r.appends.memory.counted +
		len(r.parked) + len(r.barriers.asked) + len(r.isr.members) + len(r.isr.announced.InSync) + int(r.cleaning.looked)
	if r.closing {
		return sum
	}
	sum += int(r.g.Applied()) + len(l.end.Producers) + int(l.end.Forgotten) + len(l.conf().GetVoters())
	if n := len(l.rows); n > 1 {
		sum += int(l.rows[n-1].memory + l.rows[n-2].memory)
	}
	if h := r.flush.counted; h != nil {
		sum += int(h.kept)
	}
	for _, list := range [...][]*pendingAppend{r.appends.waiters, r.appends.queue} {
		if len(list) > 0 && list[0] != nil {
			sum += int(list[0].acks)
		}
	}
	if appending != nil {
		sum += l.end.warmCPUCache(appending)
	}
	return sum + r.g.WarmCPUCache()
}

func (s *state) warmCPUCache(m *message.AppendBatch) (sum int) {
	if n := len(s.Epochs); n > 0 {
		sum = int(s.Epochs[n-1].Start)
	}
	if p := s.Producers[m.Header.ProducerID]; p != nil && len(p.Batches) == window {
		sum += int(p.Batches[0].Base + p.Batches[window/2].Base + p.Batches[window-1].Base)
	}
	return sum
}
