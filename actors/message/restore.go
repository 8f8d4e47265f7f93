package message

import "chronik/wal"

// CmdRestored marks partitions as fully restored, by removing their cluster.Seed. Its body is Restored. It needs feature
// level 3.
const CmdRestored CommandKind = "restored"

// Restored names partitions that have had a leader, and refer to no object of their restore point any more.
type Restored struct {
	Groups []wal.GroupID `json:"Groups"`
}
