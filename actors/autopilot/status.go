package autopilot

import (
	"time"

	"chronik/actors/message"
	"chronik/wal"
)

const (
	// MaxListed bounds each list of a Status, except that of nodes.
	MaxListed = 100
	// pageSize bounds the partitions of a Page.
	pageSize = 5000
)

// Status is what the autopilot does and plans. Its lists are never nil.
type Status struct {
	Mode   string `json:"mode"`
	Leader int32  `json:"leader"` // the node on which it runs
	// Paused says why it starts no moves, except for removals.
	Paused string       `json:"paused,omitempty"`
	Nodes  []NodeStatus `json:"nodes"`
	// Voters is the change that the metadata quorum needs, if any.
	Voters *VoterChange `json:"voters,omitempty"`

	Moving       []Move    `json:"moving"`
	MovingCount  int       `json:"moving_count"`
	Planned      []Move    `json:"planned"` // most urgent first
	PlannedCount int       `json:"planned_count"`
	Blocked      []Blocked `json:"blocked"`
	PinnedCount  int       `json:"pinned_count"`
	// Recent has the actions of this metadata leader, oldest first.
	Recent []Action `json:"recent"`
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

// Move is a reassignment of one partition.
type Move struct {
	Partition string  `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	Kind      string  `json:"kind"`
	Reason    string  `json:"reason"`
	Bytes     int64   `json:"bytes"`
	// Waiting says why it does not start or advance.
	Waiting string `json:"waiting,omitempty"`
}

// Blocked is work that cannot be done.
type Blocked struct {
	Kind       string   `json:"kind"`
	Node       int32    `json:"node"` // -1: no single node
	Reason     string   `json:"reason"`
	Count      int      `json:"count"`
	Partitions []string `json:"partitions"` // the first few
}

// Action is something that the autopilot has done.
type Action struct {
	Time    time.Time `json:"time"`
	Kind    string    `json:"kind"`
	Subject string    `json:"subject"`
	Detail  string    `json:"detail"`
}

// PageRequest asks for the Page that starts at From, which is 0 or the previous page's Next.
type PageRequest struct {
	From wal.GroupID `json:"from"`
}

// Page lists partitions that are pinned or have traffic. Next is 0 on the last page.
type Page struct {
	Partitions []PartitionStatus `json:"partitions"`
	Next       wal.GroupID       `json:"next"`
}

// PartitionStatus is what Kafka's API does not tell about a partition.
type PartitionStatus struct {
	Topic   string `json:"topic"`
	Index   int32  `json:"partition"`
	Pinned  bool   `json:"pinned,omitempty"`
	Traffic int64  `json:"bytes_per_second,omitempty"`
	Peak    int64  `json:"peak_bytes,omitempty"` // see placement.Placed
}

// Describe asks the actor for a Page, or if that is nil for its Status.
type Describe struct {
	message.ReplyTo
	Page *PageRequest
}

// Described answers Describe. Both fields are nil unless this node is the metadata leader.
type Described struct {
	message.Answered
	Status *Status
	Page   *Page
}
