package message

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/wal"
)

// CopyWaits tells the copy queue that a replica needs a turn to copy segments. It ends the replica's current turn, and
// replaces its earlier request. The replica gets CopyTurn.
type CopyWaits struct {
	Owner  *actor.PID
	Token  uint64
	Source wal.ReplicaID
	CopyProgress
	// MinRoom is the least memory with which the copy can go on, in bytes.
	MinRoom   int
	Throttled bool // an operator's throttle applies
	Compacted bool // the topic is compacted
	TimedOut  bool // the source did not answer during the last turn
}

// CopyProgress tells the copy queue that a piece was written.
type CopyProgress struct {
	Group      wal.GroupID
	Done, Left int64 // bytes
	Guessed    bool  // the source has not told its size, so Left serves only to order copies
}

// CopyStops ends a replica's turn, or its wait for one.
type CopyStops struct {
	Group  wal.GroupID
	Paused bool          // the copy still counts as work to do
	Failed bool          // the copied data was removed, and another attempt is expected
	Rest   time.Duration // the pause for the last piece, after which the turn passes on
}

// CopyTurn allows a replica to request pieces. The queue has reserved Room bytes for one piece at a time.
type CopyTurn struct {
	Token uint64
	Room  int
}

// CopyYield asks a replica to end its turn once the requested pieces are written.
type CopyYield struct{ Token uint64 }

// CopySilence tells a replica for how long no copy from its source has advanced.
type CopySilence struct {
	Token uint64
	For   time.Duration
}
