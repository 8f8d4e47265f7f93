package tierleader

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// Log describes a partition at one moment.
type Log struct {
	Name  string
	Now   time.Time
	Image *cluster.Image

	// These fields include proposals that are not committed yet.
	Tier       *tier.State
	Start, End int64
	OpenBytes  int64 // of the open segment
	OpenMax    kafka.Timestamp

	// These are committed.
	CommittedStart, LastStable int64
	High                       kafka.Offset

	// Segments cover the offsets [LocalStart, Flushed). Size includes the batches in memory.
	Segments                  []segment.SegmentInfo
	LocalStart, Flushed, Size int64
	OutOfService              []int64              // base offsets of the segments that most replicas contradict
	Aborted                   []segment.AbortedTxn // the aborted transactions that are not in .txn files
	// FirstOpen returns where the oldest transaction that is open at Flushed begins, or -1. It visits all producers.
	FirstOpen func() int64

	// LossTerm is the first term after the log may have lost records, and Repaired the first term after its last repair, or 0.
	LossTerm, Repaired wal.Term
	LossEra            uint64 // the cluster's era at the loss
}

// Plan is a Log and the actions that the replica must apply to it, in order. Tier, Start and End reflect the actions
// added so far, except that End does not count transaction markers.
type Plan struct {
	Log
	Actions []Action
}

// Action is one of the types below.
type Action interface{ action() }

type (
	// Change proposes a change of the tiered state.
	Change struct{ tier.Change }
	// AdvanceStart proposes a log start offset.
	AdvanceStart struct{ To int64 }
	// Roll seals the open segment, unless it is empty.
	Roll struct{}
	// Skip moves the log end forward with placeholders (batches without records), in segments of their own.
	Skip struct{ To int64 }
	// EndTransactions ends the open transactions that began before an offset.
	EndTransactions struct {
		Before int64
		Commit bool
	}
	// Abort appends an abort marker.
	Abort struct{ Producer kafka.ProducerID }
	// AdoptProducers forgets producers' batches from the offset Replaced on, and remembers the Found ones.
	AdoptProducers struct {
		Replaced kafka.Offset
		Found    map[kafka.ProducerID][]batch.Header
	}
	// Flush moves all committed entries to segments.
	Flush struct{}
	// Repair reports a corrupt local segment.
	Repair struct{ Damage *wal.CorruptionError }
	// Submit sets a task's ReplyTo and sends it to the uploader.
	Submit struct{ Task *message.TierTask }
)

func (Change) action()          {}
func (AdvanceStart) action()    {}
func (Roll) action()            {}
func (Skip) action()            {}
func (EndTransactions) action() {}
func (Abort) action()           {}
func (AdoptProducers) action()  {}
func (Flush) action()           {}
func (Repair) action()          {}
func (Submit) action()          {}

func (p *Plan) add(a Action) { p.Actions = append(p.Actions, a) }

// propose adds a change to the plan, unless the tier state no longer allows it.
func (p *Plan) propose(c tier.Change) {
	if p.Tier.Allows(&c, p.Start) {
		p.change(c)
	}
}

func (p *Plan) change(c tier.Change) {
	c.Seq = p.Tier.Value().Seq + 1
	p.Tier = p.Tier.Apply(&c, p.Start)
	p.add(Change{c})
}

func (p *Plan) advanceStart(to int64) {
	p.Start = max(p.Start, min(to, p.End))
	p.Tier = p.Tier.Trim(p.Start)
	p.add(AdvanceStart{to})
}

func (p *Plan) skipTo(offset int64) {
	p.End = max(p.End, offset)
	p.add(Skip{offset})
}

// maySkip reports whether the feature level allows placeholders in the log. Older releases would serve them instead of
// the tiered records.
func (l *Log) maySkip() bool { return l.Image.AtLeast(cluster.Level4) }

// segmentsFrom returns the segments that end after an offset.
func (l *Log) segmentsFrom(offset int64) []segment.SegmentInfo {
	i, _ := slices.BinarySearchFunc(l.Segments, offset+1, func(s segment.SegmentInfo, next int64) int {
		return cmp.Compare(s.NextOffset, next)
	})
	return l.Segments[i:]
}
