package message

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// CmdCommitTables applies a list of TableCommit. The reply holds one string per commit: empty on success, or else the reason
// for the refusal. It needs feature level 5.
const CmdCommitTables CommandKind = "commit-tables"

// TableCommit is a compare-and-swap: it replaces a table's state with Next if the table generation and version still match.
// It creates a table that does not exist, and removes one that is empty and has no topic.
type TableCommit struct {
	Generation int64         `json:"Generation"`
	Version    int64         `json:"Version"`
	Next       cluster.Table `json:"Next"`
}

// CmdDropTable applies a DropTable. It needs feature level 5.
const CmdDropTable CommandKind = "drop-table"

// DropTable ends a table generation, whose files are then deleted. It is idempotent.
type DropTable struct {
	Topic      kafka.TopicID `json:"Topic"` // as in cluster.Table
	Home       kafka.TopicID `json:"Home,omitzero"`
	Generation int64         `json:"Generation"`
}

// CmdAttachTable applies an AttachTable, and replies with the table's retention. It needs feature level 6.
const CmdAttachTable CommandKind = "attach-table"

// AttachTable attaches a stranded table to a topic; see cluster.Image.Stranded. It is idempotent.
type AttachTable struct {
	Table kafka.TopicID   `json:"Table"` // its ID
	Topic kafka.TopicID   `json:"Topic"` // its StoredAs
	At    kafka.Timestamp `json:"At"`    // the time recorded for any resulting gap
}

// TopicLogs holds the log bounds of each partition of a topic. Topic is the topic's StoredAs id.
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

// TablesChanged notifies the table actor of a new metadata image or, if Group is set, of a leader change in that Raft group.
type TablesChanged struct{ Group *wal.GroupID }
