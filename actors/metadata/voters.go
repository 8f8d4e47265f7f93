package metadata

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/placement"
	"chronik/actors/raftgroup"
	"chronik/protocol/config"
	"chronik/wal"
)

// PlanVoters returns the nodes that should vote in the metadata log, and why they differ from the present ones, or "".
func PlanVoters(im *cluster.Image, view *cluster.View, cfg config.Autopilot) (ids []int32, reason string) {
	var nodes []placement.Voter
	formed, present, living := im.Formation.Voters, 0, 0
	racks, chosen := map[string]bool{}, false
	for _, n := range sortedNodes(im) {
		v := placement.Voter{Node: placement.NodeOf(n), Votes: slices.Contains(im.MetaVoters, n.Replica),
			Always: n.Vote == cluster.VoteAlways, Never: n.Vote == cluster.VoteNever}
		v.Removing = n.Removing && (!v.Votes || n.Removal.Drained) // until then, the removal may be cancelled
		switch online := view.Online(n.ID); {
		case !online && n.Dead:
			v.State = placement.Dead
		case !online || !v.Votes && (n.Maintenance || !view.Fit(n.ID)):
			v.State = placement.Down
		}
		nodes = append(nodes, v)
		if v.Never {
			formed--
			continue
		}
		if v.Votes {
			present++
		}
		if v.State != placement.Dead && !v.Removing {
			living++
			racks[n.Rack], chosen = true, chosen || v.Always
		}
	}
	want := cfg.Voters
	if want == 0 {
		want = max(formed, present)
	}
	// A dead voter that nobody can replace only raises the majority.
	want = max(metaVoters, min(want, living))
	if want == 4 && len(racks) == 3 && !chosen { // one rack would have half of the votes
		want = 3
	}
	return placement.Voters(nodes, want)
}

// improved applies PlanVoters to a configuration that has no other change of voters pending.
func (m *Metadata) improved(to raftgroup.Members) raftgroup.Members {
	im, cfg := m.image, m.o.Node.Config().Autopilot
	unregistered := func(r wal.ReplicaID) bool { return im.NodeByReplica(r) == nil }
	if len(im.Nodes) <= metaVoters || !AutopilotMode(im, cfg).Heals() || !sameMembers(to.Voters, im.MetaVoters) ||
		slices.ContainsFunc(to.Voters, unregistered) {
		return to
	}
	ids, _ := PlanVoters(im, m.o.Node.View, cfg)
	to = raftgroup.Members{}
	for _, n := range sortedNodes(im) {
		if slices.Contains(ids, int32(n.ID)) {
			to.Voters = append(to.Voters, n.Replica)
		} else {
			to.Learners = append(to.Learners, n.Replica)
		}
	}
	return to
}

// bestCandidate returns the index of the learner that should fill a vacancy: one that stays, in the rack with the
// fewest voters.
func bestCandidate(im *cluster.Image, voters, learners []wal.ReplicaID) (best int) {
	inRack := map[string]int{}
	for _, v := range voters {
		inRack[im.NodeByReplica(v).Rack]++
	}
	least := 0
	for i, r := range learners {
		n := im.NodeByReplica(r)
		cost := inRack[n.Rack]
		if n.Removing {
			cost += len(voters) + 1
		}
		if i == 0 || cost < least {
			best, least = i, cost
		}
	}
	return best
}
