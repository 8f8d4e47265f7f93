package group

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/coordinator"
	"chronik/protocol/kerror"
)

// Messages of shards and groups.
type (
	// resignGroup (shard to group) makes the group answer all parked calls with Code. The shard stops it
	// afterwards.
	resignGroup struct{ Code kerror.Code }
	// groupChanged (group to shard) reports the group's state, before the group replies to a client that
	// could notice a change.
	groupChanged struct {
		ID           string
		PID          *actor.PID
		State        string
		Type         string
		ProtocolType string
		IdleSince    int64 // up to a second old
	}
	// groupIdle (group to shard) offers the packed group, so that its actor can be stopped; see idle.go.
	groupIdle struct {
		coordinator.Idle
		PID      *actor.PID
		Received uint64
	}
	// groupGone (group to shard) reports that nothing is left of the group, so that it can be stopped.
	groupGone struct {
		ID  string
		PID *actor.PID
	}
	// groupLost (group to shard) reports that the outcome of an append is unknown: the log must be read
	// again.
	groupLost struct{ Reason kerror.Code }
	// offsetsChanged (group to lag monitor) reports committed offsets, in the order in which they were applied.
	offsetsChanged struct {
		Key       lagKey
		IdleSince int64
		Changes   []offsetChange
		Members   int // 0 unless kafka_exporter's series are served
	}
	// membersChanged (group to lag monitor) reports the members, and how many consumers have started since the last report.
	membersChanged struct {
		Key lagKey
		membership
		Share bool
		Joins int
	}
	// offsetsPacked (shard to lag monitor) has all offsets of an idle group.
	offsetsPacked struct {
		Key       lagKey
		IdleSince int64
		Offsets   packedOffsets
	}
	// offsetsGone (group or shard to lag monitor) reports that the shard no longer has the group.
	offsetsGone struct {
		Key     lagKey
		Deleted bool // the group no longer exists, on any node
	}
	// wake (timer to group) reports that a deadline has come. At identifies the timer, which may have been
	// replaced.
	wake struct{ At time.Time }
	// childrenGone (shard to itself) is queued behind everything that its groups sent before they stopped.
	childrenGone struct{ Generation uint64 }
)
