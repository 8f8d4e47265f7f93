package copyqueue

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/wal"
)

// class separates copies that must not wait for each other.
type class int

const (
	small class = iota // also those of internal topics
	large
	throttled
	classes
)

// smallBytes is the size up to which a copy is small.
const smallBytes = 16 << 20

// eighths says how much of the memory the turns of a class may have, in all and from one source.
var eighths = [classes]struct{ all, perSource int64 }{small: {8, 4}, large: {4, 3}, throttled: {2, 2}}

// rank orders waiting copies; the lowest goes first.
type rank int

const (
	// followUp is a copy of what was written during the previous one. If it waited, it would need a follow-up too.
	followUp rank = iota
	// begunCompacted is a partial copy of a compacted log. If it waited, the leader would resume compaction, and the
	// copy would start again.
	begunCompacted
	// endangered, plus the number of in-sync replicas, is the rank of a partition that lacks some.
	endangered
	// moving is the rank of a partition that has all its replicas.
	moving rank = 1 << 16
	// movingCompacted is begunCompacted for such a partition: balancing never delays a rebuild.
	movingCompacted = moving - 1
)

// entry is one replica's copy. It is waiting (in its lane's list), running (in Queue.turns), paused or failed.
type entry struct {
	message.CopyWaits
	lane     *lane
	rank     rank
	internal bool
	planned  bool  // by the autopilot
	reserved int64 // positive during a turn
	granted  time.Duration
	counted  int64 // the highest Done that has counted as progress
	failures int
	expires  time.Duration // positive between a failure and the next attempt
}

// fail keeps a withdrawn copy as work to do. Only the first retry counts the same bytes as progress again, so that a
// copy that always fails stalls the task.
func (e *entry) fail(now time.Duration) {
	e.expires = now + retryWithin
	e.Left += e.Done
	e.Done = 0
	e.failures++
	if e.failures == 1 {
		e.counted = 0
	}
}

func (e *entry) failed() bool { return e.expires > 0 }

// compare puts the shortest copy of a rank first, which restores the most partitions soonest.
func compare(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), trueFirst(a.internal, b.internal), cmp.Compare(a.Left, b.Left),
		cmp.Compare(a.Group, b.Group))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func (e *entry) class() class {
	switch {
	case e.Throttled:
		return throttled
	case e.internal || e.Done+e.Left <= smallBytes:
		return small
	}
	return large
}

// source is a node that replicas copy from.
type source struct {
	id       wal.ReplicaID
	lanes    [classes]lane
	advanced time.Duration // when one of its pieces was last written
	silent   bool          // a request has timed out since
}

// lane has the copies of one class from one source.
type lane struct {
	source   *source
	class    class
	waiting  []*entry // sorted
	reserved int64
}

func (l *lane) add(e *entry) {
	i, _ := slices.BinarySearchFunc(l.waiting, e, compare)
	l.waiting = slices.Insert(l.waiting, i, e)
}

func (l *lane) remove(e *entry) {
	if i, found := slices.BinarySearchFunc(l.waiting, e, compare); found {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
}

// compareLanes orders lanes by their first copies. Those that may not move come last.
func compareLanes(a, b *lane) int {
	return cmp.Or(trueFirst(!a.source.silent, !b.source.silent), trueFirst(a.class != throttled, b.class != throttled),
		compare(a.waiting[0], b.waiting[0]))
}
