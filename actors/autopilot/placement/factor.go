package placement

import (
	"fmt"
	"slices"
)

// SetFactor gives each partition the number of replicas that factor returns; 0 leaves it alone. Only new replicas are
// copied. Leaders stay, unless spreadLeaders is set.
func SetFactor(c Cluster, factor func(PartitionID) int, spreadLeaders bool) Result {
	l := newLayout(c, true)
	l.setShares(false)
	for _, s := range l.slots {
		want := factor(s.PartitionID)
		if want <= 0 || want == len(s.to) {
			continue
		}
		for len(s.to) < want {
			v := l.chooseNeeded(s, -1)
			if v < 0 {
				l.block(s, Resize, -1, l.whyNowhere(s))
				break
			}
			l.add(s, v)
		}
		for len(s.to) > want {
			l.drop(s, l.dispensable(s))
		}
		s.reorderable = spreadLeaders
		l.explain(s, Resize, fmt.Sprintf("replication factor %d", want))
	}
	l.setShares(false)
	l.balance(l.slots)
	return l.result()
}

// dispensable returns the node whose replica of a partition is the best to drop.
func (l *layout) dispensable(s *slot) int {
	need := func(u int) []int64 {
		n := &l.nodes[u]
		return []int64{one(n.State == Up), one(n.ID == s.Leader), one(!n.Removing), one(u == s.from[0]),
			-l.rackPeers(s, u, u), -n.load[evenReplicas]}
	}
	return slices.MinFunc(s.to, func(a, b int) int { return slices.Compare(need(a), need(b)) })
}
