package share

import (
	"errors"
	"math"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func (p *partition) acquire(ctx actor.Context, m *message.ShareAcquire) {
	if p.gone == kerror.None {
		p.members[m.Member], p.heard = max(p.members[m.Member], m.Session), p.now()
	}
	p.line(ctx, m)
}

// line queues an acquisition behind earlier ones.
func (p *partition) line(ctx actor.Context, m *message.ShareAcquire) {
	if !p.ready(ctx, m) {
		return
	}
	if len(p.queue) >= maxWaiting {
		p.fail(ctx, m, kerror.CoordinatorNotAvailable)
		return
	}
	p.queue = append(p.queue, m)
	p.read(ctx)
}

// acquirable brings the window up to date, and reports whether records may be acquired.
func (p *partition) acquirable() bool { return p.w.Acquirable(p.refresh().Locks) }

// read starts the next acquisition. Only one is under way at a time.
func (p *partition) read(ctx actor.Context) {
	for p.reading == nil && len(p.queue) > 0 && p.gone == kerror.None {
		m := p.queue[0]
		p.queue = p.queue[1:]
		if !p.acquirable() {
			m.Send(ctx, &message.ShareAcquireReply{Answered: message.Answered{Token: m.Token}})
			continue
		}
		r := &reading{ask: m, from: p.w.Next()}
		p.reading = r
		askLocal(p, p.replica(), func(to message.ReplyTo) *message.Fetch {
			return &message.Fetch{ReplyTo: to, Offset: kafka.Offset(r.from), MaxBytes: max(m.MaxBytes, 1), MinOne: !m.MustFit,
				LeaderEpoch: p.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch, ReadCommitted: p.config().ReadCommitted}
		}, p.fetched)
	}
}

func (p *partition) fetched(ctx actor.Context, m *message.FetchReply) {
	switch m.Reason {
	case kerror.None:
	case kerror.OffsetOutOfRange:
		p.outOfRange(ctx, m)
		return
	case kerror.NotLeaderOrFollower, kerror.FencedLeaderEpoch, kerror.UnknownLeaderEpoch:
		p.end(ctx, kerror.NotLeaderOrFollower)
		return
	default:
		p.done(ctx, &message.ShareAcquireReply{Reason: m.Reason})
		return
	}
	p.reading.aborted = m.Aborted
	if m.Remote != nil {
		p.readRemote(ctx, m.Remote)
		return
	}
	if m.Cold != nil {
		p.reading.cold = true
		askLocal(p, p.node.SegmentReader, func(to message.ReplyTo) *message.ReadCold {
			return &message.ReadCold{ReplyTo: to, Range: *m.Cold}
		}, p.coldRead)
		return
	}
	p.give(ctx, m.Batches)
}

// outOfRange handles an offset that is not in the log. If the log begins later by now, the group continues
// there. If the offset is beyond the end, because an administrator made the group start there, the answer
// is that there are no records, as in Apache Kafka: an error would end Java's share consumers.
func (p *partition) outOfRange(ctx actor.Context, m *message.FetchReply) {
	if int64(m.LogStart) <= p.reading.from {
		p.nothing(ctx)
		return
	}
	p.countExpired(p.reading.from)
	p.w.Advance(int64(m.LogStart))
	ask := p.reading.ask
	p.reading = nil
	p.queue = append([]*message.ShareAcquire{ask}, p.queue...)
	p.moved = true
	p.save(ctx)
	p.read(ctx)
}

func (p *partition) coldRead(ctx actor.Context, m *message.ColdRead) {
	if m.Pending {
		p.awaitDownload(ctx)
		return
	}
	if m.Err != nil {
		p.remoteFailed()
		p.done(ctx, &message.ShareAcquireReply{Reason: kerror.KafkaStorageError})
		return
	}
	p.reading.aborted = message.MergeAborted(p.reading.aborted, m.Aborted, math.MaxInt64)
	p.give(ctx, m.Batches)
}

// give locks records that were read, for the member that asked, and sends them.
func (p *partition) give(ctx actor.Context, parts [][]byte) {
	r := p.reading
	// The member's connection has ended meanwhile: nobody would release the records.
	if s, here := p.members[r.ask.Member]; !here || s > r.ask.Session {
		p.done(ctx, &message.ShareAcquireReply{Superseded: here})
		return
	}
	var ends []int64
	var raws [][]byte
	var headers []batch.Header
	for _, raw := range parts {
		for h, b := range batch.Split(raw) {
			if int64(h.LastOffset()) < r.from {
				continue
			}
			ends, raws, headers = append(ends, int64(h.LastOffset())), append(raws, b), append(headers, h)
		}
	}
	if len(ends) == 0 {
		if !r.ask.MustFit && (r.cold || r.from < p.w.End()) {
			p.nothing(ctx)
			return
		}
		p.done(ctx, &message.ShareAcquireReply{})
		return
	}
	if base := int64(headers[0].BaseOffset); base > r.from { // compaction left a gap
		p.unsaved = append(p.unsaved, p.w.Skip(r.from, base-1)...)
	}
	c := p.config()
	p.configure(c)
	got := p.w.Acquire(r.from, ends, window.Take{Member: r.ask.Member, Until: p.now().Add(c.LockDuration), Records: r.ask.MaxRecords, Strict: r.ask.Strict, Locks: c.Locks})
	if c.ReadCommitted {
		got = p.dropAborted(got, headers, raws)
	}
	got = p.dropEmpty(got, headers, raws)
	out := &message.ShareAcquireReply{}
	for _, g := range got {
		out.Acquired = append(out.Acquired, message.ShareRange{First: g.First, Last: g.Last, Deliveries: g.Deliveries})
	}
	if n := len(got); n > 0 {
		for i := range raws {
			if int64(headers[i].BaseOffset) <= got[n-1].Last && ends[i] >= got[0].First {
				out.Batches = append(out.Batches, raws[i])
			}
		}
	}
	p.done(ctx, out)
	p.save(ctx)
}

// dropEmpty archives the acquired offsets of markers and of compacted records, and returns the others. As in Apache
// Kafka, they may go with records once. But librdkafka never acknowledges a response without records, and after more
// deliveries they would become dead letters.
func (p *partition) dropEmpty(got []window.Batch, headers []batch.Header, raws [][]byte) []window.Batch {
	if len(got) == 0 {
		return nil
	}
	redelivered := slices.ContainsFunc(got, func(b window.Batch) bool { return b.Deliveries > 1 })
	var data []window.Batch
	for i := range headers {
		h := &headers[i]
		whole := window.Batch{First: int64(h.BaseOffset), Last: int64(h.LastOffset())}
		switch {
		case h.Control(), h.RecordCount == 0, whole.Last < got[0].First, whole.First > got[len(got)-1].Last:
		case redelivered && int64(h.RecordCount) <= whole.Last-whole.First:
			data = append(data, remainingRecords(whole, raws[i])...)
		default:
			data = append(data, whole)
		}
	}
	empty := cut(got, data)
	if len(empty) == 0 {
		return got
	}
	records := cut(got, empty)
	if len(records) > 0 && !redelivered {
		return got
	}
	p.unsaved = append(p.unsaved, p.w.Archive(empty)...)
	return records
}

// remainingRecords returns the offsets that compaction has left in a batch, or all if it cannot be decoded.
func remainingRecords(whole window.Batch, raw []byte) (left []window.Batch) {
	const largest = 64 << 10 // only offsets matter
	for r, err := range batch.RecordsOrStubs(raw, largest) {
		if err != nil && !errors.Is(err, batch.ErrLargeRecord) {
			return []window.Batch{whole}
		}
		left = append(left, window.Batch{First: int64(r.Offset), Last: int64(r.Offset)})
	}
	return left
}

// dropAborted archives records of aborted transactions, so that nobody gets them, and returns the others.
func (p *partition) dropAborted(got []window.Batch, headers []batch.Header, raws [][]byte) []window.Batch {
	if len(got) == 0 {
		return nil
	}
	var filter batch.AbortFilter
	for _, a := range p.reading.aborted {
		filter.Add(a.ProducerID, a.FirstOffset)
	}
	var gone []window.Batch
	for i := range headers {
		h := &headers[i]
		if int64(h.BaseOffset) > got[len(got)-1].Last {
			break
		}
		if filter.Aborted(h, raws[i]) {
			gone = append(gone, window.Batch{First: int64(h.BaseOffset), Last: int64(h.LastOffset())})
		}
	}
	p.unsaved = append(p.unsaved, p.w.Archive(gone)...)
	return cut(got, gone)
}

// cut removes offsets from batches. Both lists are in order.
func cut(list, gone []window.Batch) (out []window.Batch) {
	for _, b := range list {
		for len(gone) > 0 && gone[0].Last < b.First {
			gone = gone[1:]
		}
		for _, g := range gone {
			if g.First > b.Last {
				break
			}
			if g.First > b.First {
				head := b
				head.Last = g.First - 1
				out = append(out, head)
			}
			b.First = g.Last + 1
		}
		if b.First <= b.Last {
			out = append(out, b)
		}
	}
	return out
}

// nothing ends an acquisition that has found no records, and notes the offset, since the next one would
// find none either.
func (p *partition) nothing(ctx actor.Context) {
	p.hole, p.barren = p.reading.from, p.now().Add(holeWait)
	p.done(ctx, &message.ShareAcquireReply{})
}

// done answers the acquisition under way and starts the next one.
func (p *partition) done(ctx actor.Context, r *message.ShareAcquireReply) {
	ask := p.reading.ask
	p.reading = nil
	r.Answered = message.Answered{Token: ask.Token}
	ask.Send(ctx, r)
	p.read(ctx)
}

func (p *partition) watch(ctx actor.Context, m *message.ShareWatch) {
	if p.gone != kerror.None || len(p.watches) >= maxWaiting {
		m.Send(ctx, &message.ShareWatchReply{Answered: message.Answered{Token: m.Token}})
		return
	}
	p.watches = append(p.watches, watch{m.ReplyTo, p.now().Add(m.Wait)})
	p.look(ctx)
}

func (p *partition) unwatch(m *message.ShareUnwatch) {
	for i, w := range p.watches {
		if w.to.Token == m.Token && w.to.PID.Equal(m.PID) {
			p.watches = append(p.watches[:i:i], p.watches[i+1:]...)
			return
		}
	}
}

// look tells the clients that watch when records can be acquired. If there are none, it watches the log.
func (p *partition) look(ctx actor.Context) {
	if p.w == nil || p.gone != kerror.None || len(p.watches) == 0 || !p.acquirable() || p.download.Pending() {
		return
	}
	if p.w.Next() == p.hole && p.now().Before(p.barren) {
		return // they would come back at once, and read from disk again and again
	}
	if p.w.Next() < p.w.End() {
		p.wake(ctx)
		return
	}
	if !p.probe.Pending() {
		p.probe = askLocal(p, p.replica(), func(to message.ReplyTo) *message.Fetch {
			return &message.Fetch{ReplyTo: to, Offset: kafka.Offset(p.w.End()), MaxBytes: 1, MinOne: true, Wait: probeWait, Withdrawn: true,
				LeaderEpoch: p.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch, ReadCommitted: p.config().ReadCommitted}
		}, p.probed)
	}
}

// probed handles the reply to the fetch that watches the log: there are new records, or none came for a
// while.
func (p *partition) probed(ctx actor.Context, m *message.FetchReply) {
	switch {
	case m.Reason == kerror.NotLeaderOrFollower, m.Reason == kerror.FencedLeaderEpoch, m.Reason == kerror.UnknownLeaderEpoch:
		p.end(ctx, kerror.NotLeaderOrFollower)
	case m.Reason != kerror.None, len(m.Batches) > 0, m.Cold != nil, m.Remote != nil:
		p.wake(ctx)
	default:
		p.look(ctx)
	}
}

func (p *partition) wake(ctx actor.Context) {
	for _, w := range p.watches {
		w.to.Send(ctx, &message.ShareWatchReply{Answered: message.Answered{Token: w.to.Token}})
	}
	p.watches = nil
}
