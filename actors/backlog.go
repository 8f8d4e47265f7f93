package actors

import (
	"sync/atomic"

	"chronik/actors/node/budget"
)

// Backlog counts the memory of committed entries that are not in segments yet, and so stay in the log. The
// segment writer can be much slower than the log: it shares the disk, and pays several syncs for each partition.
// So a long backlog pushes back:
//
//	Long   connections take produce requests only at a trickle (package connection)
//	Full   they take none; followers take no batches (package replica), and the node hands leadership over
//	       (package broker)
//
// It does so only while the segment writer is at work: waiting would not end a backlog that has another cause, such
// as a full disk. It is safe for concurrent use.
type Backlog struct {
	// Limit is the number of bytes beyond which it is long; 0: it never is. It is set before actors run.
	Limit int64
	// Memory is the budget for Bytes, Received and Proposed together; 0: none. It is set before actors run.
	Memory int64
	// EntryLimit is how many entries may wait for the log; 0: any number. It is set before actors run.
	EntryLimit int64
	// Bytes is the sum of all replicas' parts.
	Bytes atomic.Int64
	// Gathering is the part of Bytes that replicas have not given to the segment writer yet.
	Gathering atomic.Int64
	// Unwritable is the part of Bytes whose replicas found no disk space for their last flush.
	Unwritable atomic.Int64
	// Proposed and Received are the memory of entries that are not applied yet, on leaders and on other replicas.
	Proposed, Received atomic.Int64
	// Writing is set by the segment writer while it has appends.
	Writing atomic.Bool
	// Unlogged is the size of the entries that wait for the log, which the WAL writer counts.
	Unlogged atomic.Int64
	// UnloggedEntries is their number. The messages around a small entry take more memory than its data.
	UnloggedEntries atomic.Int64

	pressure atomic.Int32
}

// Pressure returns the node's memory pressure.
func (b *Backlog) Pressure() budget.Pressure { return budget.Pressure(b.pressure.Load()) }

// SetPressure is called by the broker actor only.
func (b *Backlog) SetPressure(p budget.Pressure) { b.pressure.Store(int32(p)) }

// CurrentLimit returns Limit, or less under memory pressure: a half, and then a quarter.
func (b *Backlog) CurrentLimit() int64 { return b.Limit >> b.Pressure() }

// Long reports whether more than the limit waits, or soon will.
func (b *Backlog) Long() bool {
	// Entries without a quorum may fill the budget for ever, which must not slow the producers of other partitions.
	soon := b.beyond(b.CurrentLimit()/2) && b.overBudget()
	return (b.beyond(b.CurrentLimit()) || soon) && b.Writing.Load()
}

// overBudget reports whether the backlog and the entries on their way to it exceed Memory. Proposed counts for half of
// that at most, since partitions without a quorum may hold it for ever.
func (b *Backlog) overBudget() bool {
	return b.Memory > 0 && b.Bytes.Load()+b.Received.Load()+min(b.Proposed.Load(), b.Memory/2) > b.Memory
}

// NearlyFull reports whether the backlog is more than halfway from long to full.
func (b *Backlog) NearlyFull() bool { return b.beyond(b.CurrentLimit()/2*3) && b.Writing.Load() }

// Full reports whether more than twice the limit waits.
func (b *Backlog) Full() bool { return b.beyond(2*b.CurrentLimit()) && b.Writing.Load() }

// Overflowing reports whether the backlog has kept growing although it is full.
func (b *Backlog) Overflowing() bool {
	// Batches that were admitted earlier take a full backlog a little further, which must not stop offset commits.
	full, overshoot := 2*b.Limit, b.Limit/4
	return b.beyond(full+overshoot) && b.Writing.Load()
}

// Neglected reports whether more than the limit waits and nothing is being written, because no replica has enough for
// a flush.
func (b *Backlog) Neglected() bool { return b.beyond(b.CurrentLimit()) && !b.Writing.Load() }

// Follows reports whether followers may take batches. That ends when the batches that they have taken will fill the
// backlog. It also ends when too much waits for the log: leaders go on without a node whose disk stands still, and would
// send it 16 MiB for each partition.
func (b *Backlog) Follows() bool {
	limit := b.CurrentLimit()
	switch {
	case limit == 0:
		return true
	case b.Unlogged.Load() > limit, b.EntryLimit > 0 && b.UnloggedEntries.Load() > b.EntryLimit:
		return false
	}
	fits := b.Bytes.Load()+b.Received.Load() <= 2*limit && !b.overBudget()
	return fits || !b.Writing.Load()
}

func (b *Backlog) beyond(n int64) bool { return n > 0 && b.Bytes.Load() > n }
