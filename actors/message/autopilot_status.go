package message

import (
	"time"

	"chronik/wal"
)

// AutopilotStatus is what the autopilot does and plans. Its lists are never nil.
type AutopilotStatus struct {
	Mode   string `json:"mode"`
	Leader int32  `json:"leader"` // the node on which it runs
	// Paused says why it starts no moves, except for removals.
	Paused string       `json:"paused,omitempty"`
	Nodes  []NodeStatus `json:"nodes"`
	// Voters is the change that the metadata quorum needs, if any.
	Voters *VoterChange `json:"voters,omitempty"`

	Moving       []PartitionMove `json:"moving"`
	MovingCount  int             `json:"moving_count"`
	Planned      []PartitionMove `json:"planned"` // most urgent first
	PlannedCount int             `json:"planned_count"`
	Blocked      []BlockedMoves  `json:"blocked"`
	PinnedCount  int             `json:"pinned_count"`
	// Recent has the actions of this metadata leader, oldest first.
	Recent []AutopilotAction `json:"recent"`
}

// NodeStatus is a node's state and load. Zero sizes are unknown.
type NodeStatus struct {
	ID          int32  `json:"id"`
	Rack        string `json:"rack"`
	State       string `json:"state"` // up, down or dead
	DownMs      int64  `json:"down_ms"`
	Voter       bool   `json:"voter"`
	Maintenance bool   `json:"maintenance"`
	Removing    bool   `json:"removing"`
	Cordoned    bool   `json:"cordoned"`
	Replicas    int    `json:"replicas"`
	MaxReplicas int    `json:"max_replicas"`
	Bytes       int64  `json:"bytes"`
	Traffic     int64  `json:"bytes_per_second"`
	DiskTotal   int64  `json:"disk_total_bytes"`
	DiskFree    int64  `json:"disk_free_bytes"`

	ControllerOnly bool `json:"controller_only"`
}

// VoterChange is a change of the metadata quorum.
type VoterChange struct {
	To     []int32 `json:"to"`
	Reason string  `json:"reason"`
}

// PartitionMove is a reassignment of one partition.
type PartitionMove struct {
	Partition string  `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	Kind      string  `json:"kind"`
	Reason    string  `json:"reason"`
	Bytes     int64   `json:"bytes"`
	// Waiting says why it does not start or advance.
	Waiting string `json:"waiting,omitempty"`
}

// BlockedMoves summarizes reassignments that are needed but cannot be made.
type BlockedMoves struct {
	Kind       string   `json:"kind"`
	Node       int32    `json:"node"` // -1: no single node
	Reason     string   `json:"reason"`
	Count      int      `json:"count"`
	Partitions []string `json:"partitions"` // the first few
}

// AutopilotAction is something that the autopilot has done.
type AutopilotAction struct {
	Time    time.Time `json:"time"`
	Kind    string    `json:"kind"`
	Subject string    `json:"subject"`
	Detail  string    `json:"detail"`
}

// PartitionPageRequest asks for the PartitionPage that starts at From, which is 0 or the previous page's Next.
type PartitionPageRequest struct {
	From wal.GroupID `json:"from"`
}

// PartitionPage lists partitions that are pinned or have traffic. Next is 0 on the last page.
type PartitionPage struct {
	Partitions []PartitionStatus `json:"partitions"`
	Next       wal.GroupID       `json:"next"`
}

// PartitionStatus holds the details of a partition that Kafka's API does not expose.
type PartitionStatus struct {
	Topic   string `json:"topic"`
	Index   int32  `json:"partition"`
	Pinned  bool   `json:"pinned,omitempty"`
	Traffic int64  `json:"bytes_per_second,omitempty"`
	Peak    int64  `json:"peak_bytes,omitempty"` // see placement.Placed
}
