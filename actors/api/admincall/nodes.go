package admincall

import (
	"fmt"

	"chronik/actors/autopilot/availability"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// CanStop is the call of `cluster can-stop`. Like DescribeLogDirs, it names partitions of any topic.
var CanStop = &extension.Call[CanStopRequest, availability.Verdict]{Name: "can-stop", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: large}

// CanStopRequest names nodes that would be down at the same time.
type CanStopRequest struct {
	Nodes []kafka.NodeID `json:"nodes"`
	// Accept names topics that may be unavailable while the nodes are down. An older release ignores it, and so errs on the
	// side of refusing.
	Accept []string `json:"accept,omitempty"`
}

// Maintenance is the call of `cluster maintenance`.
var Maintenance = &extension.Call[MaintenanceRequest, extension.None]{Name: "maintenance", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "maintenance", Target: maintenanceTarget, Limit: small}

// MaintenanceRequest begins or ends a node's maintenance.
type MaintenanceRequest struct {
	Node kafka.NodeID `json:"node"`
	On   bool         `json:"on"`
}

func maintenanceTarget(r *MaintenanceRequest) extension.Target {
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName,
		Detail: fmt.Sprintf("node=%d on=%t", r.Node, r.On)}
}

// NodeStates returns one node's view of all nodes. It needs no quorum, and like CanStop, it names partitions of any topic.
var NodeStates = &extension.Call[extension.None, NodeStatesResponse]{Name: "node-states", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: small}

// NodeStatesResponse answers NodeStates.
type NodeStatesResponse struct {
	Nodes map[int32]NodeState `json:"nodes"`
	// Offline is the number of partitions without a leader.
	Offline int `json:"offline"`
	// Voters is the size of the metadata quorum.
	Voters    int                 `json:"voters,omitempty"`
	ForcedOut cluster.ForcedOut   `json:"forced_out,omitzero"`
	Outage    availability.Outage `json:"outage,omitzero"`
	// LeaderOutdated is set if a member has committed metadata that the metadata leader lacks.
	LeaderOutdated bool `json:"leader_outdated,omitempty"`
	// ExpiryProblem says why nothing expires on the node that answers, or in the whole cluster.
	ExpiryProblem string `json:"expiry_problem,omitempty"`
	// LeaderCheckMs is how often leadership returns to preferred leaders; 0: never, or unknown.
	LeaderCheckMs int64 `json:"leader_check_ms,omitempty"`
}

// NodeState holds a node's flags and the number of Raft groups that it leads, including the metadata log.
type NodeState struct {
	Maintenance bool `json:"maintenance"`
	Removing    bool `json:"removing"`
	Cordoned    bool `json:"cordoned"`
	Controller  bool `json:"controller,omitempty"` // a dedicated one
	Down        bool `json:"down,omitempty"`
	Vacated     bool `json:"vacated,omitempty"` // dead, and without replicas or a vote
	Unfit       bool `json:"unfit,omitempty"`   // it takes no leaderships, because of its disk or network
	Leaders     int  `json:"leaders"`
	// Unreplicated is how many of Leaders have no other voter.
	Unreplicated int `json:"unreplicated"`
	// Pinned is the number of pinned partitions that prefer the node as their leader.
	Pinned int `json:"pinned,omitempty"`
}
