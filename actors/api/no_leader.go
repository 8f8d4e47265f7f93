package api

import "chronik/actors/cluster"

// noLeader logs that a request found no leader, unless the node has logged that within a second.
func (s *Shared) noLeader(c *Call, p *cluster.Partition) {
	if _, ok := s.noLeaderLog.Allow(c.Env().Clock.Monotonic()); !ok {
		return
	}
	c.Env().Log.Warn(NoLeaderText, "raft_group", uint64(p.Group), "partition", int32(p.Index))
}
