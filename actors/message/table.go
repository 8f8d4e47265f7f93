package message

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// CmdCommitTables applies a list of TableCommit. The reply has a text for each, which is empty unless it was refused.
// It needs feature level 5.
const CmdCommitTables CommandKind = "commit-tables"

// TableCommit replaces the state of a table that is still at a generation and version. It creates a table that does
// not exist, and removes one that is empty and has no topic.
type TableCommit struct {
	Generation int64         `json:"Generation"`
	Version    int64         `json:"Version"`
	Next       cluster.Table `json:"Next"`
}

// CmdDropTable applies a DropTable. It needs feature level 5.
const CmdDropTable CommandKind = "drop-table"

// DropTable ends a generation of a table, whose files are then deleted. Repeating it changes nothing.
type DropTable struct {
	Topic      kafka.TopicID `json:"Topic"` // as in cluster.Table
	Home       kafka.TopicID `json:"Home,omitzero"`
	Generation int64         `json:"Generation"`
}

// CmdAttachTable applies an AttachTable, and replies with the table's retention. It needs feature level 6.
const CmdAttachTable CommandKind = "attach-table"

// AttachTable makes a stranded table that of a topic. Repeating it changes nothing.
type AttachTable struct {
	Table kafka.TopicID   `json:"Table"` // its ID
	Topic kafka.TopicID   `json:"Topic"` // its StoredAs
	At    kafka.Timestamp `json:"At"`    // dates a gap that results
}

// TopicLogs has the bounds of the partitions of the topic with this StoredAs.
type TopicLogs struct {
	Topic kafka.TopicID       `json:"Topic"`
	Logs  []cluster.LogBounds `json:"Logs"`
	// PausedUntil is as in cluster.FormerTopic.
	PausedUntil kafka.Timestamp `json:"PausedUntil,omitempty"`
}

// UnknownLogs returns unknown bounds for each partition of a topic.
func UnknownLogs(t *cluster.Topic) TopicLogs {
	return TopicLogs{Topic: t.StoredAs(), Logs: slices.Repeat([]cluster.LogBounds{{End: kafka.NoOffset}}, len(t.Partitions))}
}

// TablesChanged tells the table actor about a new image, or with a Group about a change of its leader.
type TablesChanged struct{ Group *wal.GroupID }
