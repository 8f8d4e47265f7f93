package cluster

// Formation describes how a cluster began. It is zero for one that was formed below feature level 4.
type Formation struct {
	Level  FeatureLevel `json:"Level"`
	Voters int          `json:"Voters"`
}

// Removal holds the options and the progress of a node's removal.
type Removal struct {
	// Force lets partitions lose their replica on the node, while it is down, if no other node can take it.
	Force bool `json:"Force,omitempty"`
	// Parallel, if positive, replaces autopilot.max.concurrent.moves for the node's replicas.
	Parallel int `json:"Parallel,omitempty"`
	// Drained means that the node has no replicas left, and gives up its vote.
	Drained bool `json:"Drained,omitempty"`
}
