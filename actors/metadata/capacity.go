package metadata

import (
	"fmt"
	"slices"

	"chronik/actors/budget"
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// capacity refuses partitions and configs that the nodes cannot hold. It serves one command: it counts what the
// image has when it is first asked, and then adds what it admits. Only the leader asks it, before anything is
// logged, so the budgets of nodes have no effect on how records are applied.
type capacity struct {
	// own is the leader's budget. It stands in for nodes that have not registered their memory.
	own      budget.Budget
	replicas map[kafka.NodeID]int // nil: not counted yet
	configs  *int64
}

const moreMemory = "give the nodes more memory (cgroup limit, GOMEMLIMIT or " + budget.Setting + ")"

func (c *capacity) budgetOf(n *cluster.Node) budget.Budget {
	if n.Memory > 0 {
		return budget.Budget{Bytes: n.Memory}
	}
	return c.own
}

// smallest returns the lowest budget of all nodes.
func (c *capacity) smallest(im *cluster.Image) (least budget.Budget) {
	for _, n := range im.Nodes {
		if b := c.budgetOf(n).Memory(); least.Bytes == 0 || b < least.Bytes {
			least.Bytes = b
		}
	}
	return least
}

// admitPartitions returns why new partitions cannot be created, or nil. Those of internal topics always can:
// groups and transactions need them, and their number is fixed.
func (c *capacity) admitPartitions(im *cluster.Image, ps []*cluster.Partition, internal bool) error {
	added := map[kafka.NodeID]int{}
	for _, p := range ps {
		for _, id := range p.Replicas {
			added[id]++
		}
	}
	if total, least := len(im.ByGroup)+len(ps), c.smallest(im); !internal && total > least.MaxClusterPartitions() {
		return fmt.Errorf("the cluster would have %d partitions, above the limit of %d for its smallest node with %s "+
			"of memory; delete topics, or %s",
			total, least.MaxClusterPartitions(), budget.Size(least.Memory()), moreMemory)
	}
	return c.admitReplicas(im, added, internal)
}

// admitMove returns why a partition cannot get a new target, or nil. A replica counts on its old node until the
// move is complete.
func (c *capacity) admitMove(im *cluster.Image, have *cluster.Partition, to []kafka.NodeID, internal bool) error {
	added := map[kafka.NodeID]int{}
	for _, id := range to {
		if !slices.Contains(have.All(), id) {
			added[id]++
		}
	}
	return c.admitReplicas(im, added, internal)
}

func (c *capacity) admitReplicas(im *cluster.Image, added map[kafka.NodeID]int, internal bool) error {
	if c.replicas == nil {
		c.replicas = map[kafka.NodeID]int{}
		for _, t := range im.Topics {
			for _, p := range t.Partitions {
				for _, id := range p.All() {
					c.replicas[id]++
				}
			}
		}
	}
	for _, n := range sortedNodes(im) {
		b, total := c.budgetOf(n), c.replicas[n.ID]+added[n.ID]
		if !internal && added[n.ID] > 0 && total > b.MaxReplicas() {
			return fmt.Errorf("node %d would hold %d partition replicas, above its limit of %d for %s of memory; "+
				"delete topics, add nodes, or %s", n.ID, total, b.MaxReplicas(), budget.Size(b.Memory()), moreMemory)
		}
	}
	for id, n := range added {
		c.replicas[id] += n
	}
	return nil
}

// admitConfigs returns why a resource's configs cannot be replaced, or nil. They can always shrink.
func (c *capacity) admitConfigs(im *cluster.Image, name string, old, next map[string]string) error {
	growth := configBytes(name, next) - configBytes(name, old)
	if growth <= 0 {
		return nil
	}
	if c.configs == nil {
		c.configs = new(int64)
		for _, t := range im.Topics {
			*c.configs += configBytes(t.Name, t.Configs)
		}
		for _, all := range []map[string]map[string]string{im.GroupConfigs, im.ClientMetrics} {
			for name, configs := range all {
				*c.configs += configBytes(name, configs)
			}
		}
	}
	if least := c.smallest(im); *c.configs+growth > least.Configs() {
		return fmt.Errorf("the configs of topics, groups and client metrics would exceed their limit of %s for %s of "+
			"memory; delete some, or %s", budget.Size(least.Configs()), budget.Size(least.Memory()), moreMemory)
	}
	*c.configs += growth
	return nil
}

// configBytes estimates the memory of one resource's configs.
func configBytes(name string, configs map[string]string) int64 {
	if len(configs) == 0 {
		return 0
	}
	n := 350 + len(name)
	for k, v := range configs {
		n += 32 + len(k) + len(v)
	}
	return int64(n)
}
