package replica

import (
	"fmt"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// memRow is one entry that is in memory. base -1: no records.
type memRow struct {
	base, last kafka.Offset
	next       kafka.Offset // the partition's next offset after this entry
	max        kafka.Timestamp
	size       int
	memory     int64 // of this entry and the earlier ones in rows
}

// partitionLog is the partition's log: entries in memory above first, segments below.
type partitionLog struct {
	first     wal.Index // index of rows[0]
	rows      []memRow
	flushed   *state // as of flushedTo; it is replaced, never changed
	flushedTo wal.Position
	end       *state // as of the last entry and the proposals that wait
	high      kafka.Offset
	start     kafka.Offset // committed log start offset
	segments  []segment.SegmentInfo
	cleanedTo kafka.Offset // segments are compacted up to here
	cleanGoal kafka.Offset // where an unfinished compaction ends, or 0
	applied   *tier.State  // see tier
	pos       wal.Position // of the newest applied entry
	waiting   amount       // applied and not in segments
	stable    stable
	confs     []confAt // configurations that are not in segments yet, and the newest that is
	raft      raftLog
	name      *string // the partition's
}

// raftLog has the entries that rows describe, and a leader's knowledge of the other logs.
type raftLog interface {
	Entry(wal.Index) (wal.Entry, bool)
	Peers() []raftnode.Peer
	HardState() wal.HardState
}

// restart empties the log above the segments. conf is the configuration at their end.
func (l *partitionLog) restart(conf *pb.ConfState) {
	l.first, l.rows, l.pos, l.waiting = l.flushedTo.Index+1, nil, l.flushedTo, amount{}
	l.end, l.stable = l.flushed.clone(), stableOf(l.flushed)
	l.high, l.start = max(l.high, l.flushed.NextOffset), l.flushed.LogStart
	l.confs = []confAt{{l.pos.Index, conf}}
}

// entry returns an entry that has a row. Raft has them all: Appended, Restore and compact keep the two alike.
func (l *partitionLog) entry(i wal.Index) wal.Entry {
	e, ok := l.raft.Entry(i)
	if !ok {
		panic(fmt.Sprintf("BUG: %s: entry %d is neither in segments nor in memory", *l.name, i))
	}
	return e
}

// stateAt computes the state as of an entry, from flushed and the entries since.
func (l *partitionLog) stateAt(at wal.Index) *state {
	s := l.flushed.clone()
	for i := l.flushedTo.Index + 1; i <= at; i++ {
		e := l.entry(i)
		applyTo(s, &e)
	}
	return s
}

// amountTo returns how much there is to flush up to an entry.
func (l *partitionLog) amountTo(at wal.Index) (a amount) {
	for i := l.flushedTo.Index + 1; i <= at; i++ {
		a.add(new(l.entry(i)))
	}
	return a
}

func (l *partitionLog) last() wal.Index { return l.first + wal.Index(len(l.rows)) - 1 }

func (l *partitionLog) row(i wal.Index) *memRow {
	if i < l.first || i > l.last() {
		return nil
	}
	return &l.rows[i-l.first]
}

// nextAfter returns the partition's next offset after an entry.
func (l *partitionLog) nextAfter(i wal.Index) kafka.Offset {
	if r := l.row(i); r != nil {
		return r.next
	}
	return l.flushed.NextOffset
}

// stamped parses the header of a batch entry; what the log holds was validated before it got in.
func stamped(e *wal.Entry) batch.Header {
	h, ok := batch.ParseHeader(e.Data)
	if !ok {
		panic(fmt.Sprintf("BUG: entry %d is neither a batch nor a command", e.Index))
	}
	return h
}

// push adds a row for an entry at the end of the log. It does not change the end state.
func (l *partitionLog) push(e *wal.Entry) {
	r := memRow{base: -1, last: -1, next: l.flushed.NextOffset}
	if n := len(l.rows); n > 0 {
		r.next = l.rows[n-1].next
	}
	if isBatch(e) {
		h := stamped(e)
		r = memRow{base: h.BaseOffset, last: h.LastOffset(), next: h.NextOffset(), max: h.MaxTimestamp, size: len(e.Data)}
	}
	r.next = max(r.next, skipsTo(e))
	r.memory = l.memoryTo(l.last()) + memoryOf(e)
	l.rows = append(l.rows, r)
}

// cut removes the rows from an index on.
func (l *partitionLog) cut(from wal.Index) {
	if from <= l.last() {
		l.rows = l.rows[:from-l.first]
	}
}

// compact removes the rows up to an index, at least one.
func (l *partitionLog) compact(upTo wal.Index) {
	n := int(min(upTo, l.last())-l.first) + 1
	freed := l.memoryTo(upTo)
	l.rows = append([]memRow(nil), l.rows[n:]...)
	for i := range l.rows {
		l.rows[i].memory -= freed
	}
	l.first += wal.Index(n)
}

// applyTo applies an entry to a state.
func applyTo(s *state, e *wal.Entry) {
	switch {
	case isBatch(e):
		h := stamped(e)
		s.applyBatch(&h, e.Data)
	case isCommand(e):
		s.applyCommand(decodeCommand(e))
	}
}

// memoryStart returns the first offset that memory can serve.
func (l *partitionLog) memoryStart() kafka.Offset {
	for i := range l.rows {
		if l.rows[i].base >= 0 {
			return l.rows[i].base
		}
	}
	return l.end.NextOffset
}

// find returns the first row in memory whose batch ends at or after an offset.
func (l *partitionLog) find(o kafka.Offset) int {
	return sort.Search(len(l.rows), func(i int) bool { return l.rows[i].next > o })
}

// indexOf finds the entry of the batch that begins at an offset. For a batch that is only in segments it
// returns the last entry there: whoever has that entry also has the batch. ok is false if the batch is not in
// the log.
func (l *partitionLog) indexOf(base kafka.Offset) (wal.Index, bool) {
	if i := l.find(base); i < len(l.rows) && l.rows[i].base >= 0 && l.rows[i].base <= base { // or its placeholder
		return l.first + wal.Index(i), true
	}
	return l.flushedTo.Index, base < l.flushed.NextOffset
}

// segmentAt returns the index of the segment that has an offset, or the number of segments if none has it.
func (l *partitionLog) segmentAt(o kafka.Offset) int {
	return sort.Search(len(l.segments), func(i int) bool { return kafka.Offset(l.segments[i].NextOffset) > o })
}

// skipHole returns the first offset at or after o that may have a record. Compaction leaves gaps after the
// last batches of segments, and a mirror has its source's in memory, too.
func (l *partitionLog) skipHole(o kafka.Offset) kafka.Offset {
	i := l.segmentAt(o)
	for ; i < len(l.segments) && o >= kafka.Offset(l.segments[i].End()); i++ {
		o = kafka.Offset(l.segments[i].NextOffset)
	}
	if l.end.Mirror != nil && o >= l.flushed.NextOffset {
		for i := l.find(o); i < len(l.rows) && l.rows[i].base < 0; i++ {
			o = l.rows[i].next
		}
	}
	return o
}

// inSegments stores the segment writer's result.
func (l *partitionLog) inSegments(res *segment.SegmentResult) {
	l.segments, l.cleanedTo = res.Segments, kafka.Offset(res.CleanedTo)
	l.cleanGoal = kafka.Offset(res.CleaningTo)
}

// size returns the partition's size in bytes: its segments, and what memory has beyond them.
func (l *partitionLog) size() int64 {
	n := int64(0)
	for i := range l.segments {
		n += l.segments[i].Bytes
	}
	for i := l.flushedTo.Index + 1; i <= l.last(); i++ {
		n += int64(l.row(i).size)
	}
	return n
}
