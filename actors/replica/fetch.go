package replica

import (
	"slices"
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
	// ahead is set if it began beyond the high watermark. It is answered once that has caught up, since a fetch
	// that times out reports the last watermark that it was told.
	ahead bool
}

type parkedFetches []*parkedFetch

// reader answers reads from the log as it is now. It changes nothing.
type reader struct{ *view }

// fetch answers a Fetch with a plan of what to send, or parks it.
func (ps *parkedFetches) fetch(ctx actor.Context, v reader, m *message.Fetch) {
	reply, wait := v.plan(m)
	if wait && m.Wait > 0 {
		if len(*ps) < maxParked {
			*ps = append(*ps, &parkedFetch{m, v.o.Node.Env.Clock.Now().Add(m.Wait), m.Offset > reply.HighWatermark})
			return
		}
		reply.Crowded = true
	}
	m.Send(ctx, new(reply))
}

// checkLeader refuses a read that needs the leader, and compares the epoch that the client knows (KIP-320).
func (v reader) checkLeader(current kafka.LeaderEpoch, follower bool) kerror.Code {
	switch {
	case !v.leading && !follower:
		return kerror.NotLeaderOrFollower
	case current == kafka.NoLeaderEpoch || current == v.epoch():
		return kerror.None
	case current < v.epoch():
		return kerror.FencedLeaderEpoch
	default:
		return kerror.UnknownLeaderEpoch
	}
}

// plan answers a fetch with what is there now. wait is true if there is nothing yet, and waiting makes sense.
func (v reader) plan(m *message.Fetch) (reply message.FetchReply, wait bool) {
	high, stable := v.readable(m.Undelayed)
	limit := high
	if m.ReadCommitted {
		limit = stable
	}
	reply = message.FetchReply{Answered: message.Answered{Token: m.Token}, HighWatermark: high, LastStable: stable, LogStart: v.log.start,
		LeaderEpoch: v.epoch(), DivergingEpoch: kafka.NoLeaderEpoch, DivergingEnd: kafka.NoOffset}
	if m.Undelayed {
		reply.Delay = v.delayForMirrors()
	}
	if reply.Reason = v.checkLeader(m.LeaderEpoch, m.Follower); reply.Reason != kerror.None {
		return reply, false
	}
	if v.lagging() {
		return v.unknownPosition(reply, kafka.NoLeaderEpoch, kafka.NoOffset), false
	}
	if m.Offset > v.log.high && v.adopting { // the consumer must not reset its position
		reply.Reason = kerror.KafkaStorageError
		return reply, false
	}
	if m.Offset > v.log.high && v.mirrored { // the consumer comes from the source, and is ahead of the copy
		return v.nothingYet(m, reply)
	}
	if m.Offset < v.log.start { // final on a follower too: the log start is committed, and never decreases
		reply.Reason = kerror.OffsetOutOfRange
		return reply, false
	}
	if m.LastFetchedEpoch != kafka.NoLeaderEpoch {
		if epoch, end := v.epochEnd(m.LastFetchedEpoch); epoch < m.LastFetchedEpoch || end < m.Offset {
			return v.unknownPosition(reply, epoch, end), false
		}
	}
	switch {
	case m.Offset > v.log.end.NextOffset:
		return v.unknownPosition(reply, kafka.NoLeaderEpoch, kafka.NoOffset), false
	case m.Nearest != 0 && v.reaches(m.Nearest, m.Offset):
		reply.Elsewhere = true
		return reply, false
	case m.Nearest != 0 && v.routes.ThroughStore(m.Nearest): // a consumer that is served here would always be ahead of it
		return v.nothingYet(m, reply)
	case m.Offset >= limit:
		return v.nothingYet(m, reply) // also below the log's end: records there may be committed at any moment
	}
	if m.MaxBytes <= 0 && !m.MinOne {
		return reply, false
	}
	from := m.Offset
	if from < v.remoteEnd() {
		from = v.skipRemoteHole(from)
	}
	from = v.log.skipHole(from)
	if from >= limit {
		return v.nothingYet(m, reply)
	}
	if from < v.log.memoryStart() || from < v.remoteEnd() { // memory has only placeholders for adopted records
		if from < v.remoteEnd() || v.damage.OutOfService(&v.segmentsFrom(from)[0]) {
			v.planRemote(m, &reply, from, limit)
			return reply, false
		}
		reply.Cold = v.cold(m, from, limit)
		v.addAborted(m, &reply, kafka.Offset(reply.Cold.To))
		return reply, false
	}
	v.addAborted(m, &reply, v.fromMemory(m, &reply, limit))
	return reply, false
}

// unknownPosition answers a consumer whose position is not in this log. epoch and end are where it diverges, if that
// is known. A follower may just be behind, and must not make the consumer reset its position.
func (v reader) unknownPosition(reply message.FetchReply, epoch kafka.LeaderEpoch, end kafka.Offset) message.FetchReply {
	reply.UnknownPosition = true
	switch {
	case !v.leading:
		reply.Reason = kerror.NotLeaderOrFollower
	case epoch == kafka.NoLeaderEpoch:
		reply.Reason = kerror.OffsetOutOfRange
	default:
		reply.DivergingEpoch, reply.DivergingEnd = epoch, end
	}
	return reply
}

// nothingYet makes a fetch wait for new records, unless no leader is known: other replicas may have one,
// and a consumer that is not told to look for it stays here until its next regular metadata request,
// after minutes.
func (v reader) nothingYet(m *message.Fetch, reply message.FetchReply) (message.FetchReply, bool) {
	if v.leader == 0 {
		reply.Reason = kerror.NotLeaderOrFollower
		return reply, false
	}
	now := message.Watermarks{High: reply.HighWatermark, Stable: reply.LastStable, Start: reply.LogStart, DelayMs: reply.Delay.Ms}
	return reply, m.Watch == nil || *m.Watch == now
}

// reaches reports whether the replica on another node has everything before an offset. Only a leader knows.
// Even an in-sync replica may be behind, and would send the consumer back.
func (v reader) reaches(node wal.ReplicaID, o kafka.Offset) bool {
	before := v.log.first + wal.Index(v.log.find(o)) - 1
	for _, p := range v.log.raft.Peers() {
		if p.ID.Registration() == node {
			return v.leading && p.Match >= before
		}
	}
	return false
}

// addAborted adds the aborted transactions that memory has for the batches to send.
func (v reader) addAborted(m *message.Fetch, reply *message.FetchReply, to kafka.Offset) {
	if m.ReadCommitted {
		reply.Aborted = v.log.stable.abortedIn(v.log.flushed.Aborted, m.Offset, to)
	}
}

// fromMemory adds whole batches below a limit from the entries in memory. It returns the offset after them.
func (v reader) fromMemory(m *message.Fetch, reply *message.FetchReply, limit kafka.Offset) (end kafka.Offset) {
	size := 0
	end = m.Offset
	for i := v.log.find(m.Offset); i < len(v.log.rows); i++ {
		row := &v.log.rows[i]
		if row.base < 0 {
			continue
		}
		if row.base >= limit || size+row.size > m.MaxBytes && (size > 0 || !m.MinOne) {
			return end
		}
		reply.Batches = append(reply.Batches, v.log.entry(v.log.first+wal.Index(i)).Data)
		size += row.size
		end = row.next
	}
	return end
}

// segmentsFrom returns the segments from the one that has an offset on.
func (v reader) segmentsFrom(o kafka.Offset) []segment.SegmentInfo {
	rest := v.log.segments[v.log.segmentAt(o):]
	if len(rest) == 0 {
		panic("BUG: " + v.o.Name + ": an offset that is neither in memory nor in a segment")
	}
	return rest
}

// cold returns the part of a segment that answers a fetch. from is the first offset that may have a record.
func (v reader) cold(m *message.Fetch, from, limit kafka.Offset) *segment.ColdRange {
	rest := v.segmentsFrom(from)
	s := &rest[0]
	c := &segment.ColdRange{Group: v.o.Group, Base: s.Base, Generation: s.Generation, Rows: s.Rows, From: int64(from), To: min(int64(limit), s.NextOffset),
		// What a small segment does not use is left to other partitions.
		MaxBytes: int(min(int64(m.MaxBytes), s.Bytes)), MinOne: m.MinOne}
	c.Estimate = int64(float64(s.Bytes) * float64(c.To-c.From) / float64(max(s.NextOffset-s.Base, 1)))
	if m.ReadCommitted {
		c.Txns = segment.TxnFiles(rest, c.To)
	}
	return c
}

// wake answers the fetches for which something changed.
func (ps *parkedFetches) wake(ctx actor.Context, v reader, onlyWatches bool) {
	*ps = slices.DeleteFunc(*ps, func(f *parkedFetch) bool {
		if onlyWatches && f.m.Watch == nil {
			return false
		}
		reply, wait := v.plan(f.m)
		if f.ahead && f.m.Offset <= reply.HighWatermark {
			wait = false
		}
		if !wait {
			f.m.Send(ctx, new(reply))
		}
		return !wait
	})
}

// redirect answers the fetches whose nearest follower has caught up with them.
func (ps *parkedFetches) redirect(ctx actor.Context, v reader) {
	if slices.ContainsFunc(*ps, func(f *parkedFetch) bool { return f.m.Nearest != 0 }) {
		ps.wake(ctx, v, false)
	}
}

func (ps *parkedFetches) expire(ctx actor.Context, v reader) {
	*ps = slices.DeleteFunc(*ps, func(f *parkedFetch) bool {
		if v.now.Before(f.deadline) {
			return false
		}
		reply, _ := v.plan(f.m)
		f.m.Send(ctx, new(reply))
		return true
	})
}

func (ps *parkedFetches) cancel(m *message.CancelFetch) {
	if i := slices.IndexFunc(*ps, func(f *parkedFetch) bool { return f.m.Token == m.Token && f.m.PID.Equal(m.PID) }); i >= 0 {
		*ps = slices.Delete(*ps, i, i+1)
	}
}

// needTicks reports whether a fetch has to expire here. The others are withdrawn by their senders.
func (ps parkedFetches) needTicks() bool {
	return slices.ContainsFunc(ps, func(f *parkedFetch) bool { return !f.m.Withdrawn })
}

func refuseFetch(ctx actor.Context, m *message.Fetch) {
	m.Send(ctx, &message.FetchReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower, DivergingEpoch: kafka.NoLeaderEpoch})
}
