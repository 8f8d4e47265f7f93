package message

import (
	"time"

	"chronik/protocol/lag"
	"chronik/wal"
)

// Inspect asks a node's inspector for what Kafka's API cannot tell. The console defines query and answer.
type Inspect struct {
	ReplyTo
	Query []byte
}

// InspectReply answers Inspect.
type InspectReply struct {
	Answered
	Answer []byte
}

// DescribeConnection asks a connection who its client is.
type DescribeConnection struct{ ReplyTo }

// DescribeConnectionReply answers DescribeConnection. ClientID and Software are those of the ApiVersions request.
type DescribeConnectionReply struct {
	Answered
	Principal, Address, Listener, ClientID, Software string
	// Protocol is the security protocol that the connection uses, whatever its listener is named.
	Protocol string
}

// ProduceTrace has the monotonic times at which a sampled batch passed each stage. It travels with AppendBatch and
// its reply, belongs to whoever has that message, and ends at the inspector.
type ProduceTrace struct {
	Sent         time.Duration // by the connection
	Appended     time.Duration // to the leader's log, in memory
	Written      time.Duration // to the file, before the sync; 0 if that is unknown
	Durable      time.Duration // on the leader's disk; 0 if the followers made a quorum before that
	Acknowledged time.Duration // by the replica
	Answered     time.Duration // back at the connection
}

// DescribeLag asks the lag monitor for the last hour of lag samples of a group that this node coordinates.
type DescribeLag struct {
	ReplyTo
	Group string
}

// DescribeLagReply answers DescribeLag.
type DescribeLagReply struct {
	Answered
	Samples    []LagSample // oldest first
	Topics     []string    // those that the group reads
	Partitions []PartitionProgress
	Consumed   map[string]float64 // offsets per second, by topic; absent if unknown
	// CommitInterval is 0 unless consumers keep committing without joining the group.
	CommitInterval time.Duration
	KeepsUp        []string // the topics in which the latest commits have reached the recent records
	// JoinsWithoutCommit counts the recent starts of consumers in a group that has no offsets.
	JoinsWithoutCommit int
	OffsetsLeft        time.Duration // until its offsets expire; 0 unless the group is idle
}

// PartitionProgress is what a group's coordinator has lately seen in one partition.
type PartitionProgress struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Offset is the committed offset. Without one, it is the first offset that the group should have read, or -1.
	Offset int64 `json:"offset"`
	// StalledMs is a lower bound on how long the group has stayed at Offset while it had records to read. Joins counts the
	// consumers that have started in that time.
	StalledMs int64 `json:"stalled_ms,omitempty"`
	Joins     int   `json:"joins,omitempty"`
	// Produced is in offsets per second; -1 if unknown.
	Produced float64 `json:"produced"`
	// Consumed is in offsets per second. It is 0 (unknown) unless the group's commits in the partition are late.
	Consumed float64 `json:"consumed,omitempty"`
}

// ExpiredAcknowledged tells the lag monitor that counts of expired records have been reset.
type ExpiredAcknowledged struct{}

// RecordsDiscarded tells the lag monitor that a share-partition has archived records at the delivery limit.
type RecordsDiscarded struct {
	Group string
	Log   wal.GroupID
	lag.Discarded
}

// LagSample is a group's lag some time ago.
type LagSample struct {
	Age     time.Duration
	Records int64
}
