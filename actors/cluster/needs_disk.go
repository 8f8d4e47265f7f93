package cluster

import (
	"slices"

	"chronik/wal"
)

// NeedsDisk reports whether a partition has a majority of registered disks now, but may have none without the disk of
// registration r.
func (im *Image) NeedsDisk(p *Partition, r wal.ReplicaID) bool {
	majority := func(voters []wal.ReplicaID, without wal.ReplicaID) bool {
		left := 0
		for _, v := range voters {
			// A replica that is being renewed on its node has lost its data.
			if of := v.Registration(); of != without && im.NodeByReplica(of) != nil && p.ReplicaOf(of) == v {
				left++
			}
		}
		return left > len(voters)/2
	}
	// The group may have reached this target, or an earlier one, without having reported it yet.
	former := slices.ContainsFunc(p.Former, func(v wal.ReplicaID) bool { return v.Registration() == r })
	target := p.Target != nil && !majority(p.TargetVoters, r)
	return majority(p.Voters, 0) && (former || target || !majority(p.Voters, r))
}
