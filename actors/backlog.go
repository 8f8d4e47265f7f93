package actors

import "sync/atomic"

// Backlog counts the committed bytes that are not in segments yet, and so stay in memory and in the log. The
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
	// Bytes is the sum of all replicas' parts.
	Bytes atomic.Int64
	// Gathering is the part of Bytes that replicas have not given to the segment writer yet.
	Gathering atomic.Int64
	// Writing is set by the segment writer while it has appends.
	Writing atomic.Bool
	// Unlogged is the size of the entries that wait for the log, which the WAL writer counts.
	Unlogged atomic.Int64
}

// Long reports whether more than Limit waits.
func (b *Backlog) Long() bool { return b.beyond(b.Limit) && b.Writing.Load() }

// NearlyFull reports whether the backlog is more than halfway from long to full.
func (b *Backlog) NearlyFull() bool { return b.beyond(b.Limit/2*3) && b.Writing.Load() }

// Full reports whether more than twice Limit waits.
func (b *Backlog) Full() bool { return b.beyond(2*b.Limit) && b.Writing.Load() }

// Neglected reports whether more than Limit waits and nothing is being written, because no replica has enough for
// a flush. That happens with many partitions in a small container.
func (b *Backlog) Neglected() bool { return b.beyond(b.Limit) && !b.Writing.Load() }

// Follows reports whether followers may take batches. That also ends when more than Limit waits for the log:
// leaders go on without a node whose disk stands still, and would send it 16 MiB for each partition.
func (b *Backlog) Follows() bool { return !b.Full() && (b.Limit == 0 || b.Unlogged.Load() <= b.Limit) }

func (b *Backlog) beyond(n int64) bool { return n > 0 && b.Bytes.Load() > n }
