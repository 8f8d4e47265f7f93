package message

import (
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
	Generation int64         `json:"Generation"`
}

// TablesChanged tells the table actor about a new image, or with a Group about a change of its leader.
type TablesChanged struct{ Group *wal.GroupID }
