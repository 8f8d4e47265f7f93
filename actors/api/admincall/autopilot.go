package admincall

import (
	"fmt"

	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// AutopilotStatus asks the metadata leader what the autopilot does and plans.
var AutopilotStatus = &extension.Call[extension.None, message.AutopilotStatus]{Name: "autopilot-status",
	Via: extension.Shared, OnCluster: acl.Describe, Limit: small}

// AutopilotPartitions asks the metadata leader for the pins and the traffic of partitions.
var AutopilotPartitions = &extension.Call[message.PartitionPageRequest, message.PartitionPage]{Name: "autopilot-partitions",
	Via: extension.Shared, OnCluster: acl.Describe, Limit: small}

// Pin excludes partitions from the autopilot's balancing, or includes them again.
var Pin = &extension.Call[message.Pin, message.PinResult]{Name: "pin", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "pin", Limit: large,
	Target: func(r *message.Pin) extension.Target {
		return extension.Target{Resource: acl.Topic, Name: r.Topic, Detail: fmt.Sprint("pinned=", r.Pinned)}
	}}

// RemoveNodesRequest starts or cancels the removal of nodes. Force and Parallel are those of cluster.Removal.
type RemoveNodesRequest struct {
	Nodes    []int32 `json:"nodes"`
	Cancel   bool    `json:"cancel,omitempty"`
	Force    bool    `json:"force,omitempty"`
	Parallel int     `json:"parallel,omitempty"`
}

// RemoveNodes asks the cluster to drain and unregister nodes.
var RemoveNodes = &extension.Call[RemoveNodesRequest, extension.None]{Name: "remove-nodes", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "remove-nodes", Limit: small,
	Target: func(r *RemoveNodesRequest) extension.Target {
		return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName,
			Detail: fmt.Sprintf("nodes=%v force=%v cancel=%v", r.Nodes, r.Force, r.Cancel)}
	}}
