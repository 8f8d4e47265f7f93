package message

import (
	"time"

	"chronik/wal"
	"chronik/wal/remote"
)

// RemoteRange names committed batches in the object store: those with offsets in [From, To).
type RemoteRange struct {
	Group wal.GroupID
	// Objects are contiguous, and the first contains the offset From. They must not be modified.
	Objects       []remote.Object
	From, To      int64
	ReadCommitted bool
}

// AwaitRemote asks the remote reader whether ReadRemote would return the first batch of a range, and starts its
// download if not. RemoteReady answers as soon as the download has ended, or after Wait.
type AwaitRemote struct {
	ReplyTo
	Range RemoteRange
	Wait  time.Duration
}

// RemoteReady answers AwaitRemote.
type RemoteReady struct {
	Answered
	Ready     bool
	Throttled bool // by remote.log.manager.fetch.max.bytes.per.second, or in favor of producers
	Err       error
}

// ReadRemote asks the remote reader for the batches of a range that it has in its cache. ColdRead answers at once.
// MaxBytes limits the result; with MinOne the first batch is returned even if it is larger.
type ReadRemote struct {
	ReplyTo
	Range    RemoteRange
	MaxBytes int
	MinOne   bool
}

// FindRemoteTimestamp is FindTimestamp for the records of an object from an offset on.
type FindRemoteTimestamp struct {
	ReplyTo
	Group     wal.GroupID
	Object    remote.Object
	From      int64
	To        int64 // a batch's base offset at which the search may end; with Largest it must. 0 is the object's end.
	Timestamp int64
	Largest   bool
}
