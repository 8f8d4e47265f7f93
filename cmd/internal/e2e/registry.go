package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"chronik/actors/cluster"
)

const registryPortFlag = "--schema-registry-port"

// StartRegistryCluster starts three nodes, each with a port for the schema registry.
func StartRegistryCluster(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, 3, flags...)
	for i, port := range FreePorts(t, len(c.Nodes)) {
		c.Nodes[i].Args = slices.Insert(c.Nodes[i].Args, 0, registryPortFlag, fmt.Sprint(port))
		c.Nodes[i].Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, ReadyLine, time.Minute)
	}
	return c
}

// RegistryAddr returns the address of the node's --schema-registry-port.
func (n *Node) RegistryAddr() string {
	return "localhost:" + n.Args[slices.Index(n.Args, registryPortFlag)+1]
}

// RegistryLeader returns the node that leads the schema registry, and the others.
func (c *Cluster) RegistryLeader(t testing.TB) (leader *Node, others []*Node) {
	t.Helper()
	Eventually(t, time.Minute, "the schema registry has a leader", func() error {
		leaders, _, _, err := LeadersAt(t, cluster.SchemasTopic, c.Addrs()...)
		at := int(leaders[0]) - 1
		if at < 0 {
			return fmt.Errorf("leaders %v, error %v", leaders, err)
		}
		leader, others = c.Nodes[at], slices.Concat(c.Nodes[:at], c.Nodes[at+1:])
		return nil
	})
	return leader, others
}
