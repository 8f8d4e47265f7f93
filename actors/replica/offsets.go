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
		out.Offset, out.LeaderEpoch = v.withEpoch(v.remoteEnd())
	case !v.confirmed, v.adopting:
		out.Reason = kerror.OffsetNotAvailable // KIP-207: the new leader does not know the high watermark yet
	case m.Timestamp == askLatest:
		out.Offset, out.LeaderEpoch = v.latest(m)
		if m.Undelayed && v.delivery != nil {
			out.Timestamp = kafka.Timestamp(v.delivery.Ms) // see extension.Undelayed
		}
	case m.Timestamp == askLatestTiered, m.Timestamp == askEarliestPending:
		out.Offset, out.LeaderEpoch = v.tieredOffset(m.Timestamp)
	default:
		ls.byTimestamp(ctx, v, m, int64(m.From))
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

// byTimestamp searches objects and segments (through their readers), then memory. from is the first offset that is
// still to be searched.
func (ls *lookups) byTimestamp(ctx actor.Context, v reader, m *message.ListOffsets, from int64) {
	want := m.Timestamp
	if want == askMaxTimestamp {
		if want = int64(v.maxTimestamp(from)); want < 0 {
			v.answerOffset(ctx, m, kafka.NoOffset, kafka.NoTimestamp)
			return
		}
	}
	begin, asked := ls.searchRemote(ctx, v, m, max(from, int64(v.log.start)), want)
	if asked {
		return
	}
	for i := range v.log.segments {
		s := &v.log.segments[i]
		if s.NextOffset <= begin || s.MaxTimestamp < want {
			continue
		}
		// If the log starts within this segment, its largest timestamp may be that of a deleted record.
		to := ls.newLookup(ctx, v, lookup{m: m, from: max(s.Base, begin), to: s.NextOffset})
		ctx.Send(v.o.Node.SegmentReader, &message.FindTimestamp{ReplyTo: to, Timestamp: want,
			Largest: m.Timestamp == askMaxTimestamp && s.Base < begin,
			Range:   segment.ColdRange{Group: v.o.Group, Base: s.Base, Generation: s.Generation, Rows: s.Rows, From: max(s.Base, begin), To: min(s.NextOffset, int64(v.log.high))}})
		return
	}
	start := max(v.log.start, m.From)
	for i := max(v.log.flushedTo.Index+1, v.log.first+wal.Index(v.log.find(start))); i <= v.log.last(); i++ {
		if row := v.log.row(i); !v.serves(row) || int64(row.max) < want {
			continue
		}
		if o, at, ok, err := batch.FindTimestampFrom(v.log.entry(i).Data, kafka.Timestamp(want), start); err == nil && ok {
			v.answerOffset(ctx, m, o, at)
			return
		}
	}
	v.answerOffset(ctx, m, kafka.NoOffset, kafka.NoTimestamp)
}

func (v reader) answerOffset(ctx actor.Context, m *message.ListOffsets, o kafka.Offset, at kafka.Timestamp) {
	if end, _ := v.latest(m); o >= end {
		o, at = kafka.NoOffset, kafka.NoTimestamp
	}
	out := &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Offset: o, Timestamp: at, LeaderEpoch: kafka.NoLeaderEpoch}
	if o >= 0 {
		out.LeaderEpoch = v.log.end.epochAt(o)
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
	switch {
	case m.Offset < 0 && !l.remote && len(v.remoteOnly(l.from)) > 0: // the segment may have been deleted meanwhile
		ls.byTimestamp(ctx, v, l.m, l.from)
	case m.Offset >= 0 && (l.m.Timestamp != askMaxTimestamp || m.Timestamp >= int64(v.maxTimestamp(l.to))):
		v.answerOffset(ctx, l.m, kafka.Offset(m.Offset), kafka.Timestamp(m.Timestamp))
	default:
		ls.byTimestamp(ctx, v, l.m, l.to)
	}
}

// failLookups refuses everything that waits for the segment reader, since this replica ends.
func (ls *lookups) failLookups(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(ls.waiting)) {
		ls.failLookup(ctx, token, kerror.NotLeaderOrFollower)
	}
}

// maxTimestamp returns the largest timestamp of a committed record from an offset on. In segments it is known
// only per segment, so earlier records of the segment that contains the offset, or the log start offset,
// count as well.
func (v reader) maxTimestamp(from int64) kafka.Timestamp {
	m := kafka.NoTimestamp
	for _, o := range v.remoteOnly(max(from, int64(v.log.start))) {
		m = max(m, kafka.Timestamp(o.MaxTimestamp))
	}
	for i := range v.log.segments {
		if s := &v.log.segments[i]; s.NextOffset > max(from, int64(v.log.start)) {
			m = max(m, kafka.Timestamp(s.MaxTimestamp))
		}
	}
	for i := v.log.flushedTo.Index + 1; i <= v.log.last(); i++ {
		if row := v.log.row(i); v.serves(row) && row.base >= v.log.start {
			m = max(m, row.max)
		} else if v.serves(row) {
			_, newest, _, _ := batch.NewestFrom(v.log.entry(i).Data, v.log.start) // no error: the batch was validated before it was appended
			m = max(m, newest)
		}
	}
	return m
}

// serves reports whether a row has committed records that are not deleted.
func (v reader) serves(row *memRow) bool {
	return row.base >= 0 && row.next <= v.log.high && row.next > v.log.start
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
