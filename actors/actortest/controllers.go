package actortest

import (
	"cmp"
	"slices"
	"time"

	"chronik/protocol/config"
)

// Dedicate makes some random nodes dedicated controllers, and the others brokers that join them. Call it before any
// node starts.
func (c *Cluster) Dedicate(voters int) (controllers, brokers []*Node) {
	nodes := slices.Clone(c.Nodes)
	c.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	controllers, brokers = nodes[:voters], nodes[voters:]
	for i, n := range nodes {
		s := &n.Settings
		s.Role, s.Bootstrap = config.BrokerOnly, i < voters
		if i < voters {
			s.Role = config.ControllerOnly
			s.AdvertisedHost = ""
			s.AdvertisedPort = 0
		}
		s.Peers = slices.DeleteFunc(s.Peers, func(x config.Peer) bool {
			return slices.Contains(brokers, c.Nodes[int(x.ID)-c.Nodes[0].ID])
		})
	}
	return controllers, brokers
}

// brokers returns the nodes that are not dedicated controllers.
func (c *Cluster) brokers() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n.Settings.Role == config.ControllerOnly })
}

// candidates returns how many nodes are eligible as voters of the metadata quorum.
func (c *Cluster) candidates() int {
	return cmp.Or(len(c.Nodes)-len(c.brokers()), len(c.Nodes))
}

// awaitBrokers runs until the brokers have joined the dedicated controllers, if there are any.
func (c *Cluster) awaitBrokers() {
	want := len(c.brokers())
	joined := func() bool {
		v := c.newestView()
		return v != nil && v.Image().Brokers() == want
	}
	if want < len(c.Nodes) && !c.RunUntil(time.Minute, joined) {
		c.Fail("the brokers did not join the controllers")
	}
}
