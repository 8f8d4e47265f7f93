package raftgroup

// WarmCPUCache loads the state for a proposal or a finished write into the CPU's caches. The result means nothing.
func (g *Group) WarmCPUCache() (sum int) {
	sum = int(g.c.Incarnation) + int(g.members.until) + len(g.lazy.followers) + g.idleTicks
	if cap(g.proposed) > 0 {
		sum += len(g.proposed[:1][0])
	}
	if cap(g.writing) > 0 {
		oldest := &g.writing[:1][0]
		if len(oldest.entries) > 0 && len(oldest.entries[0].Data) > 0 {
			sum += int(oldest.entries[0].Data[0])
		}
		for _, m := range oldest.responses {
			sum += int(m.GetTo()+m.GetIndex()) + len(m.Context)
		}
	}
	return sum + g.rn.WarmCPUCache()
}
