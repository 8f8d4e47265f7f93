package metadata

import (
	"slices"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/raftgroup"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// PlanVoters returns the nodes that should vote in the metadata log, and why they differ from the present ones, or "".
func PlanVoters(im *cluster.Image, view *cluster.View, cfg config.Autopilot) (ids []int32, reason string) {
	ids, reason = planVoters(im, view, cfg, false)
	dead := func(id int32) bool { return im.Nodes[kafka.NodeID(id)].Dead && !view.Online(kafka.NodeID(id)) }
	if slices.ContainsFunc(ids, dead) { // a running node in maintenance is the better voter
		return planVoters(im, view, cfg, true)
	}
	return ids, reason
}

func planVoters(im *cluster.Image, view *cluster.View, cfg config.Autopilot, useMaintenance bool,
) (ids []int32, reason string) {
	var nodes []placement.Voter
	formed := im.Formation.Voters
	present := 0
	living := 0
	candidates, chosen := map[string]int{}, false // by rack
	for _, n := range sortedNodes(im) {
		v := placement.Voter{Node: placement.NodeOf(n), Votes: slices.Contains(im.MetaVoters, n.Replica),
			Always: n.Vote == cluster.VoteAlways, Never: n.Vote == cluster.VoteNever}
		v.Removing = n.Removing && (!v.Votes || n.Removal.Drained) // until then, the removal may be cancelled
		switch online := view.Online(n.ID); {
		case !online && n.Dead:
			v.State = placement.Dead
		case online && n.Maintenance && useMaintenance:
		case !online || (!v.Votes && (n.Maintenance || !view.Fit(n.ID))):
			v.State = placement.Down
		}
		nodes = append(nodes, v)
		if v.Never {
			if n.ControllerOnly || !im.HasControllers() { // with dedicated controllers, brokers were not initial voters
				formed--
			}
			continue
		}
		if v.Votes {
			present++
		}
		if v.State != placement.Dead && !v.Removing {
			living++
			chosen = chosen || v.Always
			if v.Votes || v.State == placement.Up {
				candidates[n.Rack]++
			}
		}
	}
	want := cfg.Voters
	if want == 0 {
		want = max(formed, present)
	}
	// A dead voter that nobody can replace only raises the majority.
	want = max(metaVoters, min(want, living))
	size := want
	if !chosen && want != cfg.Voters {
		size = rackTolerantSize(candidates, want)
	}
	ids, reason = placement.Voters(nodes, size)
	if size < min(want, present) && reason != "" {
		reason += "; a larger quorum would not survive the loss of a rack"
	}
	return ids, reason
}

// rackTolerantSize returns the largest quorum of up to want voters in which no rack has half of the votes, or want if
// there is none.
func rackTolerantSize(candidates map[string]int, want int) int {
	for size := want; size >= metaVoters; size-- {
		usable := 0
		for rack, n := range candidates {
			if rack != "" {
				n = min(n, (size-1)/2)
			}
			usable += n
		}
		if usable >= size {
			return size
		}
	}
	return want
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

// bestCandidate returns the index of the learner that should fill a vacancy: preferably one that is not being removed, in
// the rack with the fewest voters.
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
