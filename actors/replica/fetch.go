package replica

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// maxParked is how many fetches can wait in one replica. Others get an empty response at once.
const maxParked = 100_000

// parkedFetch is a fetch that waits for records.
type parkedFetch struct {
	m        *message.Fetch
	deadline time.Time
}

// fetch answers a Fetch with a plan of what to send, or parks it.
func (r *Replica) fetch(ctx actor.Context, m *message.Fetch) {
	reply, wait := r.plan(m)
	if wait && m.Wait > 0 {
		if len(r.parked) < maxParked {
			r.parked = append(r.parked, &parkedFetch{m, r.o.Node.Env.Clock.Now().Add(m.Wait)})
			return
		}
		reply.Crowded = true
	}
	m.Send(ctx, new(reply))
}

// checkEpoch compares the leader epoch that a client knows with the current one (KIP-320).
func (r *Replica) checkEpoch(current kafka.LeaderEpoch) kerror.Code {
	switch {
	case current == kafka.NoLeaderEpoch || current == r.epoch():
		return kerror.None
	case current < r.epoch():
		return kerror.FencedLeaderEpoch
	default:
		return kerror.UnknownLeaderEpoch
	}
}

// plan answers a fetch with what is there now. wait is true if there is nothing yet, and waiting makes sense.
func (r *Replica) plan(m *message.Fetch) (reply message.FetchReply, wait bool) {
	stable := r.lastStable()
	limit := r.log.high
	if m.ReadCommitted {
		limit = stable
	}
	reply = message.FetchReply{Answered: message.Answered{Token: m.Token}, HighWatermark: r.log.high, LastStable: stable, LogStart: r.log.start,
		LeaderEpoch: r.epoch(), DivergingEpoch: kafka.NoLeaderEpoch, DivergingEnd: kafka.NoOffset}
	if !r.g.Leading() && !m.Follower {
		reply.Reason = kerror.NotLeaderOrFollower
		return reply, false
	}
	if c := r.checkEpoch(m.LeaderEpoch); c != kerror.None {
		reply.Reason = c
		return reply, false
	}
	if m.Offset > r.log.high && r.adopting() { // the consumer must not reset its position
		reply.Reason = kerror.KafkaStorageError
		return reply, false
	}
	if m.Offset > r.log.high && r.mirror.copies() { // the consumer comes from the source, and is ahead of the copy
		return r.nothingYet(m, reply)
	}
	if m.LastFetchedEpoch != kafka.NoLeaderEpoch {
		switch epoch, end := r.epochEnd(m.LastFetchedEpoch); {
		case epoch == kafka.NoLeaderEpoch || m.Offset < r.log.start:
			reply.Reason = kerror.OffsetOutOfRange
			return reply, false
		case epoch < m.LastFetchedEpoch || end < m.Offset:
			reply.DivergingEpoch, reply.DivergingEnd = epoch, end
			return reply, false
		}
	}
	switch {
	case m.Offset < r.log.start, m.Offset > r.log.end.NextOffset:
		reply.Reason = kerror.OffsetOutOfRange
		return reply, false
	case m.Nearest != 0 && r.reaches(m.Nearest, m.Offset):
		reply.Elsewhere = true
		return reply, false
	case m.Offset >= limit:
		return r.nothingYet(m, reply) // also below the log's end: records there may be committed at any moment
	}
	if m.MaxBytes <= 0 && !m.MinOne {
		return reply, false
	}
	from := m.Offset
	if from < r.remoteEnd() {
		from = r.skipRemoteHole(from)
	}
	from = r.log.skipHole(from)
	if from >= limit {
		return r.nothingYet(m, reply)
	}
	if from < r.log.memoryStart() || from < r.remoteEnd() { // memory has only placeholders for adopted records
		if from < r.remoteEnd() || r.repairs.OutOfService(r.log.segment(from)) {
			r.planRemote(m, &reply, from, limit)
			return reply, false
		}
		reply.Cold = r.cold(m, from, limit)
		r.addAborted(m, &reply, kafka.Offset(reply.Cold.To))
		return reply, false
	}
	r.addAborted(m, &reply, r.fromMemory(m, &reply, limit))
	return reply, false
}

// nothingYet makes a fetch wait for new records, unless no leader is known: other replicas may have one,
// and a consumer that is not told to look for it stays here until its next regular metadata request,
// after minutes.
func (r *Replica) nothingYet(m *message.Fetch, reply message.FetchReply) (message.FetchReply, bool) {
	if r.g.Role().Leader == 0 {
		reply.Reason = kerror.NotLeaderOrFollower
		return reply, false
	}
	now := message.Watermarks{High: reply.HighWatermark, Stable: reply.LastStable, Start: reply.LogStart}
	return reply, m.Watch == nil || *m.Watch == now
}

// reaches reports whether the replica on another node has everything before an offset. Only a leader knows.
// Even an in-sync replica may be behind, and would answer OFFSET_OUT_OF_RANGE.
func (r *Replica) reaches(node wal.ReplicaID, o kafka.Offset) bool {
	before := r.log.first + wal.Index(r.log.find(o)) - 1
	for _, p := range r.g.Node().Peers() {
		if p.ID.Registration() == node {
			return r.g.Leading() && p.Match >= before
		}
	}
	return false
}

// addAborted adds the aborted transactions that memory has for the batches to send.
func (r *Replica) addAborted(m *message.Fetch, reply *message.FetchReply, to kafka.Offset) {
	if m.ReadCommitted {
		reply.Aborted = r.stable.abortedIn(r.log.flushed.Aborted, m.Offset, to)
	}
}

// fromMemory adds whole batches below a limit from the entries in memory. It returns the offset after them.
func (r *Replica) fromMemory(m *message.Fetch, reply *message.FetchReply, limit kafka.Offset) (end kafka.Offset) {
	size := 0
	end = m.Offset
	for i := r.log.find(m.Offset); i < len(r.log.rows); i++ {
		row := &r.log.rows[i]
		if row.base < 0 {
			continue
		}
		if row.next > limit || size+row.size > m.MaxBytes && (size > 0 || !m.MinOne) {
			return end
		}
		e, ok := r.g.Node().Entry(r.log.first + wal.Index(i))
		if !ok {
			panic("BUG: " + r.o.Name + ": a row without its entry")
		}
		reply.Batches = append(reply.Batches, e.Data)
		size += row.size
		end = row.next
	}
	return end
}

// cold returns the part of a segment that answers a fetch. from is the first offset that may have a record.
func (r *Replica) cold(m *message.Fetch, from, limit kafka.Offset) *segment.ColdRange {
	i := r.log.segmentAt(from)
	if i == len(r.log.segments) {
		panic("BUG: " + r.o.Name + ": an offset that is neither in memory nor in a segment")
	}
	s := &r.log.segments[i]
	c := &segment.ColdRange{Group: r.o.Group, Base: s.Base, Generation: s.Generation, Rows: s.Rows, From: int64(from), To: min(int64(limit), s.NextOffset),
		// What a small segment does not use is left to other partitions.
		MaxBytes: int(min(int64(m.MaxBytes), s.Bytes)), MinOne: m.MinOne}
	if m.ReadCommitted {
		c.Txns = segment.TxnFiles(r.log.segments[i:], c.To)
	}
	return c
}

// wakeFetches answers the parked fetches for which something changed.
func (r *Replica) wakeFetches(ctx actor.Context) { r.wakeParked(ctx, false) }

func (r *Replica) wakeParked(ctx actor.Context, onlyWatches bool) {
	if len(r.parked) == 0 {
		return
	}
	keep := r.parked[:0]
	for _, f := range r.parked {
		if onlyWatches && f.m.Watch == nil {
			keep = append(keep, f)
		} else if reply, wait := r.plan(f.m); wait {
			keep = append(keep, f)
		} else {
			f.m.Send(ctx, new(reply))
		}
	}
	clear(r.parked[len(keep):])
	r.parked = keep
}

func (r *Replica) expireFetches(ctx actor.Context) {
	keep := r.parked[:0]
	for _, f := range r.parked {
		if r.now.Before(f.deadline) {
			keep = append(keep, f)
			continue
		}
		reply, _ := r.plan(f.m)
		f.m.Send(ctx, new(reply))
	}
	clear(r.parked[len(keep):])
	r.parked = keep
}

func (r *Replica) cancelFetch(m *message.CancelFetch) {
	for i, f := range r.parked {
		if f.m.Token == m.Token && f.m.PID.Equal(m.PID) {
			r.parked = append(r.parked[:i], r.parked[i+1:]...)
			return
		}
	}
}
