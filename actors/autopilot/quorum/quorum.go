package quorum

import "slices"

// Outcome is what becomes of a group. A higher value is worse.
type Outcome int

// The outcomes.
const (
	Available   Outcome = iota
	BelowMinISR         // it has a leader, but rejects writes with acks=all
	NoMajority
)

func (o Outcome) String() string {
	return [...]string{"available", "below min.insync.replicas", "no in-sync majority"}[o]
}

// Group is a partition or the metadata log.
type Group[ID comparable] struct {
	Voters []ID
	// Joint has the other set of voters during a membership change.
	Joint []ID
	// InSync has the replicas that are up and have caught up.
	InSync []ID
	// MinInSync is min.insync.replicas. As in Kafka, it is capped at the number of replicas.
	MinInSync int
}

// Without returns what becomes of the group if it loses some nodes.
func (g Group[ID]) Without(lost []ID) Outcome {
	if len(g.Joint) == 0 {
		return g.outcome(g.Voters, lost)
	}
	return max(g.outcome(g.Voters, lost), g.outcome(g.Joint, lost))
}

func (g Group[ID]) outcome(voters, lost []ID) Outcome {
	left := 0
	for _, v := range voters {
		if slices.Contains(g.InSync, v) && !slices.Contains(lost, v) {
			left++
		}
	}
	switch {
	case left <= len(voters)/2:
		return NoMajority
	case left < min(g.MinInSync, len(voters)):
		return BelowMinISR
	}
	return Available
}
