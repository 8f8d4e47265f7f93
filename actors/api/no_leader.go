package api

import (
	"time"

	"chronik/actors/cluster"
)

// complainEvery is the least time between two log lines about requests that found no leader.
const complainEvery = time.Second

// noLeader logs that a request found no leader, unless the node has logged that within complainEvery.
func (s *Shared) noLeader(c *Call, p *cluster.Partition) {
	now := int64(c.Env().Clock.Monotonic())
	next := s.nextComplaint.Load()
	if now < next || !s.nextComplaint.CompareAndSwap(next, now+int64(complainEvery)) {
		return
	}
	c.Env().Log.Warn(NoLeaderText, "raft_group", uint64(p.Group), "partition", int32(p.Index))
}
