package availability

import (
	"slices"

	"chronik/actors/autopilot/quorum"
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// fullSize is the number of voters to which the metadata quorum grows by itself.
const fullSize = 3

// alwaysBlocks reports whether a Raft group needs the stopping nodes even with all its replicas in sync. During a
// reassignment, it judges the target.
func (a *assessment) alwaysBlocks(im *cluster.Image, g quorum.Group[kafka.NodeID]) bool {
	voters := g.Voters
	if len(g.Joint) > 0 {
		voters = g.Joint
	}
	if slices.ContainsFunc(voters, func(id kafka.NodeID) bool { return id == kafka.NoNode || im.Nodes[id].Removing }) {
		return false // the group is about to get other replicas
	}
	best := quorum.Group[kafka.NodeID]{Voters: voters, InSync: voters, MinInSync: g.MinInSync}
	return best.Without(a.lost) != quorum.Available
}

// gainsVoter reports whether a member is about to fill a vacancy in the metadata quorum.
func gainsVoter(im *cluster.Image, voters []kafka.NodeID) bool {
	dedicated := im.HasControllers()
	for id, n := range im.Nodes {
		if n.Vote != cluster.VoteNever && n.ControllerOnly == dedicated && !slices.Contains(voters, id) {
			return len(voters) < fullSize
		}
	}
	return false
}

func (v *Verdict) addNever(topic string) {
	v.Never++
	if len(v.NeverTopics) < MaxNamed && !slices.Contains(v.NeverTopics, topic) {
		v.NeverTopics = append(v.NeverTopics, topic)
	}
}
