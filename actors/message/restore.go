package message

import "chronik/wal"

// CmdRestored removes the seeds of partitions. Its body is Restored. It needs feature level 3.
const CmdRestored CommandKind = "restored"

// Restored names partitions that have had a leader, and refer to no object of their restore point any more.
type Restored struct {
	Groups []wal.GroupID `json:"Groups"`
}
