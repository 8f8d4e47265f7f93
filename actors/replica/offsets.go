package replica

import (
	"maps"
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

// lookup is a ListOffsets that waits for the segment reader or the remote reader.
type lookup struct {
	m      *message.ListOffsets
	remote bool
	from   int64
	to     int64 // end of the offsets that are being searched; the segment may grow or be joined with the next one meanwhile
}

// listOffsets answers from what this replica knows, as Apache Kafka does. It does not ask a majority, since
// that would wake every quiesced group whenever somebody looks at consumer lag. A deposed leader that was cut
// off or paused may therefore return an older log end, until it hears of its successor.
func (r *Replica) listOffsets(ctx actor.Context, m *message.ListOffsets) {
	out := &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Offset: kafka.NoOffset, Timestamp: kafka.NoTimestamp, LeaderEpoch: kafka.NoLeaderEpoch}
	switch {
	case !r.g.Leading():
		out.Reason = kerror.NotLeaderOrFollower
	case r.checkEpoch(m.LeaderEpoch) != kerror.None:
		out.Reason = r.checkEpoch(m.LeaderEpoch)
	case m.Timestamp == askEarliest:
		out.Offset, out.LeaderEpoch = r.withEpoch(r.log.start)
	case m.Timestamp == askEarliestLocal:
		out.Offset, out.LeaderEpoch = r.withEpoch(r.remoteEnd())
	case !r.confirmed, r.adopting():
		out.Reason = kerror.OffsetNotAvailable // KIP-207: the new leader does not know the high watermark yet
	case m.Timestamp == askLatest:
		out.Offset, out.LeaderEpoch = r.log.high, r.epoch()
		if m.ReadCommitted {
			out.Offset = r.lastStable()
		}
	case m.Timestamp == askLatestTiered, m.Timestamp == askEarliestPending:
		out.Offset, out.LeaderEpoch = r.tieredOffset(m.Timestamp)
	default:
		r.byTimestamp(ctx, m, 0)
		return
	}
	m.Send(ctx, out)
}

// withEpoch adds the leader epoch of the record at an offset.
func (r *Replica) withEpoch(o kafka.Offset) (kafka.Offset, kafka.LeaderEpoch) {
	if o == r.log.end.NextOffset {
		return o, r.epoch() // the next record will have this epoch
	}
	return o, r.log.end.epochAt(o)
}

func (r *Replica) newLookup(ctx actor.Context, l lookup) message.ReplyTo {
	r.nextLookup++
	if r.lookups == nil {
		r.lookups = map[uint64]lookup{}
	}
	r.lookups[r.nextLookup] = l
	return message.ReplyTo{PID: ctx.Self(), Token: r.nextLookup}
}

func (r *Replica) failLookup(ctx actor.Context, token uint64, code kerror.Code) {
	m := r.lookups[token].m
	delete(r.lookups, token)
	m.Send(ctx, &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Reason: code,
		Offset: kafka.NoOffset, Timestamp: kafka.NoTimestamp})
}

// byTimestamp searches objects and segments (through their readers), then memory. from is the first offset that is
// still to be searched.
func (r *Replica) byTimestamp(ctx actor.Context, m *message.ListOffsets, from int64) {
	want := m.Timestamp
	if want == askMaxTimestamp {
		if want = int64(r.maxTimestamp(from)); want < 0 {
			r.answerOffset(ctx, m, kafka.NoOffset, kafka.NoTimestamp)
			return
		}
	}
	begin, asked := r.searchRemote(ctx, m, max(from, int64(r.log.start)), want)
	if asked {
		return
	}
	for i := range r.log.segments {
		s := &r.log.segments[i]
		if s.NextOffset <= begin || s.MaxTimestamp < want {
			continue
		}
		// If the log starts within this segment, its largest timestamp may be that of a deleted record.
		to := r.newLookup(ctx, lookup{m: m, from: max(s.Base, begin), to: s.NextOffset})
		ctx.Send(r.o.Node.SegmentReader, &message.FindTimestamp{ReplyTo: to, Timestamp: want,
			Largest: m.Timestamp == askMaxTimestamp && s.Base < begin,
			Range:   segment.ColdRange{Group: r.o.Group, Base: s.Base, Generation: s.Generation, Rows: s.Rows, From: max(s.Base, begin), To: min(s.NextOffset, int64(r.log.high))}})
		return
	}
	for i := range r.log.rows {
		row := &r.log.rows[i]
		if row.base < 0 || int64(row.max) < want || row.next > r.log.high || row.next <= r.log.start || r.log.first+wal.Index(i) <= r.log.flushedTo.Index {
			continue
		}
		e, _ := r.g.Node().Entry(r.log.first + wal.Index(i))
		if o, at, ok, err := batch.FindTimestampFrom(e.Data, kafka.Timestamp(want), r.log.start); err == nil && ok {
			r.answerOffset(ctx, m, o, at)
			return
		}
	}
	r.answerOffset(ctx, m, kafka.NoOffset, kafka.NoTimestamp)
}

func (r *Replica) answerOffset(ctx actor.Context, m *message.ListOffsets, o kafka.Offset, at kafka.Timestamp) {
	if m.ReadCommitted && o >= r.lastStable() {
		o, at = kafka.NoOffset, kafka.NoTimestamp
	}
	out := &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Offset: o, Timestamp: at, LeaderEpoch: kafka.NoLeaderEpoch}
	if o >= 0 {
		out.LeaderEpoch = r.log.end.epochAt(o)
	}
	m.Send(ctx, out)
}

func (r *Replica) timestampFound(ctx actor.Context, m *message.TimestampFound) {
	l, ok := r.lookups[m.Token]
	if !ok {
		return
	}
	if m.Err != nil {
		r.failLookup(ctx, m.Token, kerror.KafkaStorageError)
		return
	}
	delete(r.lookups, m.Token)
	switch {
	case m.Offset < 0 && !l.remote && len(r.remoteOnly(l.from)) > 0: // the segment may have been deleted meanwhile
		r.byTimestamp(ctx, l.m, l.from)
	case m.Offset >= 0 && (l.m.Timestamp != askMaxTimestamp || m.Timestamp >= int64(r.maxTimestamp(l.to))):
		r.answerOffset(ctx, l.m, kafka.Offset(m.Offset), kafka.Timestamp(m.Timestamp))
	default:
		r.byTimestamp(ctx, l.m, l.to)
	}
}

// failLookups refuses everything that waits for the segment reader, since this replica ends.
func (r *Replica) failLookups(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(r.lookups)) {
		r.failLookup(ctx, token, kerror.NotLeaderOrFollower)
	}
	r.lookups = nil
}

// maxTimestamp returns the largest timestamp of a committed record from an offset on. In segments it is known
// only per segment, so earlier records of the segment that contains the offset, or the log start offset,
// count as well.
func (r *Replica) maxTimestamp(from int64) kafka.Timestamp {
	m := kafka.NoTimestamp
	for _, o := range r.remoteOnly(max(from, int64(r.log.start))) {
		m = max(m, kafka.Timestamp(o.MaxTimestamp))
	}
	for i := range r.log.segments {
		if s := &r.log.segments[i]; s.NextOffset > max(from, int64(r.log.start)) {
			m = max(m, kafka.Timestamp(s.MaxTimestamp))
		}
	}
	for i := range r.log.rows {
		if row := &r.log.rows[i]; row.base >= 0 && row.next <= r.log.high && row.next > r.log.start && r.log.first+wal.Index(i) > r.log.flushedTo.Index {
			m = max(m, r.newestIn(i))
		}
	}
	return m
}

// newestIn returns the largest timestamp of a batch in memory, without records below the log start.
func (r *Replica) newestIn(i int) kafka.Timestamp {
	if row := &r.log.rows[i]; row.base >= r.log.start {
		return row.max
	}
	e, _ := r.g.Node().Entry(r.log.first + wal.Index(i))
	_, newest, _, _ := batch.NewestFrom(e.Data, r.log.start) // no error: the batch was validated before it was appended
	return newest
}

func (r *Replica) findEpochEnd(ctx actor.Context, m *message.FindEpochEnd) {
	out := &message.FindEpochEndReply{Answered: message.Answered{Token: m.Token}, Epoch: kafka.NoLeaderEpoch, EndOffset: kafka.NoOffset}
	switch {
	case !r.g.Leading():
		out.Reason = kerror.NotLeaderOrFollower
	case r.checkEpoch(m.Current) != kerror.None:
		out.Reason = r.checkEpoch(m.Current)
	case r.adopting():
		out.Reason = kerror.KafkaStorageError
	default:
		out.Epoch, out.EndOffset = r.epochEnd(m.Requested)
		// The epoch may go on at the source, and lag must not look like truncation.
		if r.mirror.copies() && out.EndOffset == r.log.end.NextOffset && m.Requested < r.epoch() {
			ctx.Send(r.o.Node.Mirrors, &message.FindSourceEpochEnd{ReplyTo: m.ReplyTo, Group: r.o.Group,
				Requested: m.Requested, Local: *out})
			return
		}
	}
	m.Send(ctx, out)
}

// epochEnd returns where an epoch ends, like Apache Kafka's leader epoch cache: the end of the largest epoch
// at or below the one asked for or, if that is older than everything in the log, the log start. It returns
// NoLeaderEpoch and NoOffset for an epoch in the future.
func (r *Replica) epochEnd(asked kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	s := r.log.end
	newest := kafka.NoLeaderEpoch
	if n := len(s.Epochs); n > 0 {
		newest = s.Epochs[n-1].Epoch
	}
	if r.g.Leading() {
		newest = r.epoch() // the current epoch counts even without records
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

func (r *Replica) deleteRecords(ctx actor.Context, m *message.DeleteRecords) {
	before := m.Before
	if before == -1 {
		before = r.log.high
	}
	reply := func(c kerror.Code) {
		m.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: m.Token}, Reason: c, LogStart: r.log.start})
	}
	switch {
	case !r.g.Leading():
		reply(kerror.NotLeaderOrFollower)
	case r.mirror.readOnly():
		reply(kerror.PolicyViolation)
	case r.cfg.Compact && !r.cfg.Delete: // records are deleted only by newer ones with the same key
		reply(kerror.PolicyViolation)
	case !r.confirmed: // a new leader does not know the high watermark yet; clients retry
		reply(kerror.NotLeaderOrFollower)
	case before < 0 || before > r.log.high:
		reply(kerror.OffsetOutOfRange)
	case before <= r.log.start:
		reply(kerror.None)
	default:
		if e := r.log.end; before == e.NextOffset && e.OpenBytes > 0 { // only sealed segments are deleted
			r.command(ctx, command{Kind: cmdRoll})
		}
		r.command(ctx, command{Kind: cmdAdvanceLogStart, Offset: before})
		r.deletes = append(r.deletes, pendingDelete{m.ReplyTo, before, m.Deadline})
	}
}

func (r *Replica) answerDeletes(ctx actor.Context) {
	r.endDeletes(ctx, func(d *pendingDelete) bool { return r.log.start >= d.before }, kerror.None)
}

// expireDeletes answers those whose deadline has passed. They may still take effect.
func (r *Replica) expireDeletes(ctx actor.Context) {
	r.endDeletes(ctx, func(d *pendingDelete) bool { return !d.deadline.IsZero() && !r.now.Before(d.deadline) }, kerror.RequestTimedOut)
}

func everyDelete(*pendingDelete) bool { return true }

// endDeletes answers the pending deletes that which selects.
func (r *Replica) endDeletes(ctx actor.Context, which func(*pendingDelete) bool, c kerror.Code) {
	keep := r.deletes[:0]
	for i := range r.deletes {
		d := r.deletes[i]
		if !which(&d) {
			keep = append(keep, d)
			continue
		}
		d.to.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: d.to.Token}, Reason: c, LogStart: r.log.start})
	}
	clear(r.deletes[len(keep):])
	r.deletes = keep
}

func (r *Replica) producerInfos() []message.ProducerInfo {
	var out []message.ProducerInfo
	for _, id := range r.log.end.Producers.ids() {
		p := r.log.end.Producers[id]
		last, _ := p.lastSequence()
		info := message.ProducerInfo{ID: id, Epoch: p.Epoch, LastSequence: last, LastTimestamp: p.LastTimestamp, CurrentTxnStart: kafka.NoOffset, CoordinatorEpoch: p.Coordinator - 1}
		if p.Open {
			info.CurrentTxnStart = p.TxnFirst
		}
		out = append(out, info)
	}
	return out
}
