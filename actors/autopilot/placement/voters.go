package placement

import (
	"fmt"
	"slices"
)

// Voter is a node with its role in the metadata log.
type Voter struct {
	Node
	Votes         bool // at present
	Always, Never bool // an operator's choice
}

// Voters returns the sorted ids of the nodes that should vote, and why they differ from the present voters, or "".
// It spreads want voters over the racks with the fewest changes. Only a node that is up gains a vote, and a dead voter
// stays until there is a replacement.
func Voters(nodes []Voter, want int) (ids []int32, reason string) {
	var present []int32
	var candidates []Voter
	for _, n := range nodes {
		if n.Votes {
			present = append(present, n.ID)
		}
		if !n.Never && !n.Removing && (n.Votes || n.State == Up) {
			candidates = append(candidates, n)
		}
	}
	slices.Sort(present)
	if !slices.ContainsFunc(candidates, func(n Voter) bool { return n.State == Up }) {
		return present, ""
	}
	if len(candidates) == 4 && len(present) < 4 {
		want = min(want, 3) // four tolerate no more failures than three
	}
	inRack := map[string]int64{}
	order := func(n Voter) []int64 {
		return []int64{one(n.State == Dead), one(!n.Always), inRack[n.Rack], one(!n.Votes), int64(n.State),
			one(n.Maintenance), int64(n.ID)}
	}
	for len(candidates) > 0 {
		n := slices.MinFunc(candidates, func(a, b Voter) int { return slices.Compare(order(a), order(b)) })
		if len(ids) >= want && (!n.Always || n.State == Dead) {
			break
		}
		ids = append(ids, n.ID)
		inRack[n.Rack] += one(n.Rack != "")
		candidates = slices.DeleteFunc(candidates, func(o Voter) bool { return o.ID == n.ID })
	}
	slices.Sort(ids)
	return ids, voterReason(nodes, present, ids)
}

func voterReason(nodes []Voter, from, to []int32) string {
	if slices.Equal(from, to) {
		return ""
	}
	for _, id := range append(Missing(from, to), Missing(to, from)...) {
		switch n := nodes[slices.IndexFunc(nodes, func(n Voter) bool { return n.ID == id })]; {
		case n.State == Dead:
			return fmt.Sprintf("node %d is dead", id)
		case n.Removing:
			return fmt.Sprintf("node %d is being removed", id)
		case n.Always || n.Never:
			return fmt.Sprintf("an operator changed the vote of node %d", id)
		}
	}
	if len(from) != len(to) {
		return fmt.Sprintf("the quorum should have %d voters", len(to))
	}
	return "voters share a rack"
}
