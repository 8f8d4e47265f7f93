package replica

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// Kafka's special timestamps for ListOffsets.
const (
	askLatest          = -1
	askEarliest        = -2
	askMaxTimestamp    = -3
	askEarliestLocal   = -4
	askLatestTiered    = -5
	askEarliestPending = -6
)

// query is a search by timestamp, or for the largest one.
type query struct {
	m          *message.ListOffsets
	start, end int64 // the offsets that are still to be searched
	best       match // of the others
}

// match is a record that a search has found.
type match struct {
	offset    kafka.Offset
	timestamp kafka.Timestamp
}

var noMatch = match{kafka.NoOffset, kafka.NoTimestamp}

// newest returns the match with the larger timestamp, or else the first.
func newest(a, b match) match {
	if cmp.Or(cmp.Compare(a.timestamp, b.timestamp), cmp.Compare(b.offset, a.offset)) < 0 && b.timestamp >= 0 {
		return b
	}
	return a
}

// lookup is a query that waits for the segment reader or the remote reader.
type lookup struct {
	query
	remote   bool
	from, to int64 // the offsets that are being searched; the segment may grow or be joined with the next one meanwhile
}

// needsLargest reports whether the reader must compute the largest timestamp, because only a part of the segment or
// object is searched.
func (l lookup) needsLargest(base, next int64) bool {
	return l.m.Timestamp == askMaxTimestamp && (base < l.from || l.to < next)
}

// lookups answers ListOffsets, and has those that wait by their tokens.
type lookups struct{ waiting map[uint64]lookup }

// listOffsets answers from what this replica knows, as Apache Kafka does. It does not ask a majority, since
// that would wake every quiesced group whenever somebody looks at consumer lag. A deposed leader that was cut
// off or paused may therefore return an older log end, until it hears of its successor.
func (ls *lookups) listOffsets(ctx actor.Context, v reader, m *message.ListOffsets) {
	out := &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Offset: kafka.NoOffset, Timestamp: kafka.NoTimestamp, LeaderEpoch: kafka.NoLeaderEpoch}
	switch code := v.checkLeader(m.LeaderEpoch, false); {
	case code != kerror.None:
		out.Reason = code
	case m.Timestamp == askEarliest:
		out.Offset, out.LeaderEpoch = v.withEpoch(v.log.start)
	case m.Timestamp == askEarliestLocal:
		out.Offset, out.LeaderEpoch = v.withEpoch(min(v.remoteEnd(), v.holdFor(m.Undelayed)))
	case !v.confirmed, v.adopting:
		out.Reason = kerror.OffsetNotAvailable // KIP-207: the new leader does not know the high watermark yet
	case m.Timestamp == askLatest:
		out.Offset, out.LeaderEpoch = v.latest(m)
		if m.Undelayed && v.delivery != nil {
			out.Timestamp = kafka.Timestamp(v.delivery.Ms) // see extension.Undelayed
		}
	case m.Timestamp == askLatestTiered, m.Timestamp == askEarliestPending:
		out.Offset, out.LeaderEpoch = v.tieredOffset(m)
	default:
		q := query{m: m, start: int64(m.From), end: math.MaxInt64, best: noMatch}
		if m.Timestamp == askMaxTimestamp { // it narrows its range from both ends
			_, q.end = v.searched(q)
		}
		ls.byTimestamp(ctx, v, q)
		return
	}
	m.Send(ctx, out)
}

// latest returns where the log ends for a client.
func (v reader) latest(m *message.ListOffsets) (kafka.Offset, kafka.LeaderEpoch) {
	end, stable := v.readable(m.Undelayed)
	if m.ReadCommitted {
		end = stable
	}
	if v.delivery != nil && end < v.log.high { // clients compare it with the epochs of the batches that follow
		return v.withEpoch(end)
	}
	return end, v.epoch()
}

// withEpoch adds the leader epoch of the record at an offset.
func (v reader) withEpoch(o kafka.Offset) (kafka.Offset, kafka.LeaderEpoch) {
	if o == v.log.end.NextOffset {
		return o, v.epoch() // the next record will have this epoch
	}
	return o, v.log.end.epochAt(o)
}

func (ls *lookups) newLookup(ctx actor.Context, v reader, l lookup) message.ReplyTo {
	to := v.o.request(ctx)
	put(&ls.waiting, to.Token, l)
	return to
}

func (ls *lookups) failLookup(ctx actor.Context, token uint64, code kerror.Code) {
	m := ls.waiting[token].m
	delete(ls.waiting, token)
	m.Send(ctx, &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Reason: code,
		Offset: kafka.NoOffset, Timestamp: kafka.NoTimestamp})
}

// searched returns the offsets of a query that its client may read now.
func (v reader) searched(q query) (from, to int64) {
	high, _ := v.readable(q.m.Undelayed)
	return max(q.start, int64(v.log.start)), min(q.end, int64(high))
}

// byTimestamp searches objects and segments (through their readers), then memory.
func (ls *lookups) byTimestamp(ctx actor.Context, v reader, q query) {
	from, end := v.searched(q)
	want := q.m.Timestamp
	if want == askMaxTimestamp {
		bound := match{kafka.Offset(from), v.maxTimestamp(from, end)}
		if newest(q.best, bound) == q.best {
			v.answerOffset(ctx, q.m, q.best)
			return
		}
		want = int64(bound.timestamp)
	}
	begin, asked := ls.searchRemote(ctx, v, q, want)
	if asked {
		return
	}
	for i := range v.log.segments {
		s := &v.log.segments[i]
		l := lookup{query: q, from: max(s.Base, begin), to: min(s.NextOffset, end)}
		if l.from >= l.to || s.MaxTimestamp < want {
			continue
		}
		ctx.Send(v.o.Node.SegmentReader, &message.FindTimestamp{ReplyTo: ls.newLookup(ctx, v, l), Timestamp: want,
			Largest: l.needsLargest(s.Base, s.NextOffset),
			Range:   segment.ColdRange{Group: v.o.Group, Base: s.Base, Generation: s.Generation, Rows: s.Rows, From: l.from, To: l.to}})
		return
	}
	start := max(v.log.start, q.m.From)
	for i := max(v.log.flushedTo.Index+1, v.log.first+wal.Index(v.log.find(start))); i <= v.log.last(); i++ {
		if row := v.log.row(i); !v.serves(row, end) || int64(row.max) < want {
			continue
		}
		if o, at, ok, err := batch.FindTimestampFrom(v.log.entry(i).Data, kafka.Timestamp(want), start); err == nil && ok {
			v.answerOffset(ctx, q.m, match{o, at})
			return
		}
	}
	v.answerOffset(ctx, q.m, q.best)
}

// answerOffset sends the result. If a search by timestamp finds nothing while delayed records wait, it returns the latest
// offset, so that the consumer gets a position and skips none of them.
func (v reader) answerOffset(ctx actor.Context, m *message.ListOffsets, found match) {
	end, _ := v.latest(m)
	switch {
	case found.offset >= 0 && found.offset < end:
	case m.Timestamp != askMaxTimestamp && v.holdFor(m.Undelayed) < v.log.high:
		found = match{end, kafka.Timestamp(m.Timestamp)} // the Java client refuses an offset without a timestamp
	default:
		found = noMatch
	}
	out := &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Offset: found.offset, Timestamp: found.timestamp, LeaderEpoch: kafka.NoLeaderEpoch}
	if found.offset >= 0 {
		out.LeaderEpoch = v.log.end.epochAt(found.offset)
	}
	m.Send(ctx, out)
}

func (ls *lookups) timestampFound(ctx actor.Context, v reader, m *message.TimestampFound) {
	l, ok := ls.waiting[m.Token]
	if !ok {
		return
	}
	if m.Err != nil {
		ls.failLookup(ctx, m.Token, kerror.KafkaStorageError)
		return
	}
	delete(ls.waiting, m.Token)
	q, found := l.query, match{kafka.Offset(m.Offset), kafka.Timestamp(m.Timestamp)}
	switch {
	case m.Offset < 0 && !l.remote && len(v.remoteOnly(l.from)) > 0: // the segment may be gone; search the object store
	case m.Offset >= 0 && q.m.Timestamp != askMaxTimestamp:
		v.answerOffset(ctx, q.m, found)
		return
	case l.to == q.end: // the segment was chosen by a timestamp that may be beyond the range, so earlier ones are left
		q.best, q.end = newest(q.best, found), l.from
	default:
		q.best, q.start = newest(q.best, found), l.to
	}
	ls.byTimestamp(ctx, v, q)
}

// failLookups refuses everything that waits for the segment reader, since this replica ends.
func (ls *lookups) failLookups(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(ls.waiting)) {
		ls.failLookup(ctx, token, kerror.NotLeaderOrFollower)
	}
}

// maxTimestamp returns the largest timestamp in a range of readable offsets. For objects and segments only that of the
// whole is known, so the records outside the range count as well if it begins or ends within one.
func (v reader) maxTimestamp(from, to int64) kafka.Timestamp {
	m := kafka.NoTimestamp
	for _, o := range v.remoteOnly(from) {
		if max(from, o.Base) < to {
			m = max(m, kafka.Timestamp(o.MaxTimestamp))
		}
		from = o.Next
	}
	for i := range v.log.segments {
		if s := &v.log.segments[i]; max(from, s.Base) < min(to, s.NextOffset) {
			m = max(m, kafka.Timestamp(s.MaxTimestamp))
		}
	}
	for i := v.log.flushedTo.Index + 1; i <= v.log.last(); i++ {
		if row := v.log.row(i); v.serves(row, to) && row.base >= v.log.start {
			m = max(m, row.max)
		} else if v.serves(row, to) {
			_, largest, _, _ := batch.NewestFrom(v.log.entry(i).Data, v.log.start) // no error: the batch was validated before it was appended
			m = max(m, largest)
		}
	}
	return m
}

// serves reports whether a row has records before an offset that are not deleted.
func (v reader) serves(row *memRow, end int64) bool {
	return row.base >= 0 && int64(row.next) <= end && row.next > v.log.start
}

func (v reader) findEpochEnd(ctx actor.Context, m *message.FindEpochEnd) {
	out := &message.FindEpochEndReply{Answered: message.Answered{Token: m.Token}, Epoch: kafka.NoLeaderEpoch, EndOffset: kafka.NoOffset}
	switch code := v.checkLeader(m.Current, false); {
	case code != kerror.None:
		out.Reason = code
	case v.adopting:
		out.Reason = kerror.KafkaStorageError
	default:
		out.Epoch, out.EndOffset = v.epochEnd(m.Requested)
		out.Future, out.LeaderEpoch = m.Requested > v.epoch(), v.epoch()
		// The epoch may go on at the source, and lag must not look like truncation.
		if v.mirrored && out.EndOffset == v.log.end.NextOffset && m.Requested < v.epoch() {
			ctx.Send(v.o.Node.Mirrors, &message.FindSourceEpochEnd{ReplyTo: m.ReplyTo, Group: v.o.Group,
				Requested: m.Requested, Local: *out})
			return
		}
	}
	m.Send(ctx, out)
}

// epochEnd returns where an epoch ends, like Apache Kafka's leader epoch cache: the end of the largest epoch
// at or below the one asked for or, if that is older than everything in the log, the log start. It returns
// NoLeaderEpoch and NoOffset for an epoch in the future.
func (v reader) epochEnd(asked kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	s := v.log.end
	newest := kafka.NoLeaderEpoch
	if n := len(s.Epochs); n > 0 {
		newest = s.Epochs[n-1].Epoch
	}
	if v.leading {
		newest = v.epoch() // the current epoch counts even without records
	}
	switch epoch, end, ok := s.endOfEpoch(asked); {
	case asked < 0 || asked > newest:
		return kafka.NoLeaderEpoch, kafka.NoOffset
	case asked == newest:
		return asked, s.NextOffset
	case ok:
		return epoch, end
	case len(s.Epochs) > 0:
		return asked, s.Epochs[0].Start
	default:
		return asked, s.NextOffset
	}
}

// pendingDelete is a DeleteRecords that waits for its command to be applied.
type pendingDelete struct {
	to       message.ReplyTo
	before   kafka.Offset
	deadline time.Time
}

type pendingDeletes []pendingDelete

// refusesTrim reports whether the log is read-only, or its records are deleted only by newer ones with the same key.
func refusesTrim(v *view) bool { return v.readOnly || (v.cfg.Compact && !v.cfg.Delete) }

// add answers a request, or returns the commands for which it waits.
func (ds *pendingDeletes) add(ctx actor.Context, v *view, m *message.DeleteRecords) (commands []command) {
	before := m.Before
	if before == -1 {
		before, _ = v.readable(false)
	}
	reply := func(c kerror.Code) {
		m.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: m.Token}, Reason: c, LogStart: v.log.start})
	}
	switch {
	case !v.leading:
		reply(kerror.NotLeaderOrFollower)
	case refusesTrim(v):
		reply(kerror.PolicyViolation)
	case !v.confirmed: // a new leader does not know the high watermark yet; clients retry
		reply(kerror.NotLeaderOrFollower)
	case before < 0 || before > v.log.high:
		reply(kerror.OffsetOutOfRange)
	case before <= v.log.start:
		reply(kerror.None)
	default:
		if e := v.log.end; before == e.NextOffset && e.OpenBytes > 0 { // only sealed segments are deleted
			commands = append(commands, command{Kind: cmdRoll})
		}
		commands = append(commands, command{Kind: cmdAdvanceLogStart, Offset: before})
		*ds = append(*ds, pendingDelete{m.ReplyTo, before, m.Deadline})
	}
	return commands
}

// answer acknowledges those that the log start has reached.
func (ds *pendingDeletes) answer(ctx actor.Context, v *view) {
	ds.end(ctx, v, kerror.None, func(d pendingDelete) bool { return v.log.start >= d.before })
}

// expire answers those whose deadline has passed. They may still take effect.
func (ds *pendingDeletes) expire(ctx actor.Context, v *view) {
	ds.end(ctx, v, kerror.RequestTimedOut, func(d pendingDelete) bool { return !d.deadline.IsZero() && !v.now.Before(d.deadline) })
}

// fail refuses those that ask for more than an offset.
func (ds *pendingDeletes) fail(ctx actor.Context, v *view, above kafka.Offset) {
	ds.end(ctx, v, kerror.NotLeaderOrFollower, func(d pendingDelete) bool { return d.before > above })
}

func (ds *pendingDeletes) end(ctx actor.Context, v *view, c kerror.Code, which func(pendingDelete) bool) {
	for _, d := range *ds {
		if which(d) {
			d.to.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: d.to.Token}, Reason: c, LogStart: v.log.start})
		}
	}
	*ds = slices.DeleteFunc(*ds, which)
}

func (ps producers) infos() []message.ProducerInfo {
	var out []message.ProducerInfo
	for _, id := range ps.ids() {
		p := ps[id]
		last, _ := p.lastSequence()
		info := message.ProducerInfo{ID: id, Epoch: p.Epoch, LastSequence: last, LastTimestamp: p.LastTimestamp, CurrentTxnStart: kafka.NoOffset, CoordinatorEpoch: p.Coordinator - 1}
		if p.Open {
			info.CurrentTxnStart = p.TxnFirst
		}
		out = append(out, info)
	}
	return out
}
