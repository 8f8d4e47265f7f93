package replica

import (
	"encoding/binary"
	"hash/fnv"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

// rollBefore reports whether the open segment must be sealed before a batch is appended, because of its size
// or age.
func (r *Replica) rollBefore(h *batch.Header) bool {
	s := r.log.end
	if s.OpenBytes == 0 {
		return false
	}
	if s.OpenBytes+int64(h.Size) > r.cfg.SegmentBytes || r.backdates(h) {
		return true
	}
	age := r.cfg.SegmentMs - r.jitter()
	if r.cfg.Compact {
		age = min(age, r.cfg.MaxCompactionLagMs)
	}
	return age > 0 && int64(h.MaxTimestamp-s.OpenFirst) > age
}

// backdates reports whether appending a batch would put records without a timestamp into a segment with an old one,
// by which they would expire early. Its bounds keep producers of both kinds from making a segment of every batch.
func (r *Replica) backdates(h *batch.Header) bool {
	const maxSegments = 1000
	open := r.log.end.OpenMax
	if (open < 0) == (h.MaxTimestamp < 0) || !r.cfg.Delete || r.cfg.RetentionMs < 0 {
		return false
	}
	// Rolls are proposed much faster than they are flushed. One may precede each batch that is not committed yet.
	segments := len(r.log.segments) + r.flush.waiting.urgent + len(r.queue)
	age := r.o.Node.Stamp().UnixMilli() - int64(max(open, h.MaxTimestamp))
	return segments < maxSegments && age > r.cfg.RetentionMs/100
}

// jitter returns how much earlier than segment.ms the open segment is sealed (segment.jitter.ms), in
// milliseconds. It differs between segments, and follows from the partition and the time of the segment's
// first batch.
func (r *Replica) jitter() int64 {
	most := min(r.cfg.SegmentJitterMs, r.cfg.SegmentMs)
	if most <= 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write(binary.BigEndian.AppendUint64([]byte(r.o.Name), uint64(r.log.end.OpenFirst)))
	return int64(h.Sum64() % uint64(most))
}

// expired reports whether all records up to an offset are older than retention.ms. newest is their largest
// timestamp, negative if they have none.
func (r *Replica) expired(newest kafka.Timestamp, next kafka.Offset) bool {
	if newest < 0 {
		return r.ages.Old(r.now, r.log.high, next)
	}
	return r.o.Node.Expiry().Now.UnixMilli()-int64(newest) > r.cfg.RetentionMs
}

// sweepsAfterFull is how many sweeps stay frequent when a disk is no longer full. Often the log has only given back one
// of its files, and the disk is about to be full again.
const sweepsAfterFull = 60

// sweepEvery returns the time between two sweeps. On a full disk, producers wait for the next one.
func (r *Replica) sweepEvery() time.Duration {
	if r.diskFull || r.flush.noRoom || r.quickSweeps > 0 {
		return min(r.o.Node.Config().RetentionCheck, 5*time.Second)
	}
	return r.o.Node.Config().RetentionCheck
}

// expiredUnflushed returns the end of the expired segments whose roll has found no room on a full disk, or start.
func (r *Replica) expiredUnflushed(start kafka.Offset, segments []segment.SegmentInfo) kafka.Offset {
	for _, s := range segments {
		if s.Bytes > 0 && s.NextOffset > int64(start) && !r.expired(kafka.Timestamp(s.MaxTimestamp), kafka.Offset(s.NextOffset)) {
			return start
		}
	}
	for i := r.log.flushedTo.Index + 1; i <= r.pos.Index; i++ {
		row := r.log.row(i)
		if row.base >= 0 && !r.expired(row.max, row.next) {
			break
		}
		if e, _ := r.g.Node().Entry(i); isRoll(&e) {
			start = max(start, row.next)
		}
	}
	return start
}

// excessUnflushed is expiredUnflushed for retention.bytes. It returns 0 if there are no such segments.
func (r *Replica) excessUnflushed(limit int64) kafka.Offset {
	for i := r.pos.Index; i > r.log.flushedTo.Index; i-- {
		if row := r.log.row(i); row.base >= 0 {
			limit -= int64(row.size)
		} else if e, _ := r.g.Node().Entry(i); limit <= 0 && isRoll(&e) {
			return row.next
		}
	}
	return 0
}

// sweepRetention moves the log start offset past the segments that retention.ms and retention.bytes no longer
// keep, seals an open segment that is too old, and forgets producers that were silent for too long.
func (r *Replica) sweepRetention(ctx actor.Context) {
	expiry := r.o.Node.Expiry()
	allowed := expiry.Allows(r.now)
	r.swept = r.confirmed && allowed
	if !r.confirmed {
		return
	}
	now := kafka.Timestamp(expiry.Now.UnixMilli())
	start := r.log.start
	segments, size := r.retained()
	// Until a repair's adoption ends, an empty segment may stand for records that only the store has.
	deletes := r.cfg.Delete && allowed && (r.log.end.Repaired == 0 || !r.adopting())
	deletes = deletes && !r.mirror.readOnly() // a mirror follows its source's log start
	byTime := r.cfg.RetentionMs >= 0 && deletes
	if byTime {
		r.ages.Pass(r.now, r.log.high, r.cfg.RetentionMs)
		for i := range segments {
			s := &segments[i]
			if !s.Sealed || s.Bytes > 0 && !r.expired(kafka.Timestamp(s.MaxTimestamp), kafka.Offset(s.NextOffset)) {
				break
			}
			start = max(start, kafka.Offset(s.NextOffset))
		}
		start = r.expiredUnflushed(start, segments)
	}
	if limit := r.cfg.RetentionBytes; limit >= 0 && deletes {
		for i := range segments {
			s := &segments[i]
			if !s.Sealed || size-s.Bytes < limit {
				break
			}
			size -= s.Bytes
			start = max(start, kafka.Offset(s.NextOffset))
		}
		start = max(start, r.excessUnflushed(limit))
	}
	if start = min(start, r.log.high); start > r.log.end.LogStart || r.lastIsGone() {
		r.command(ctx, command{Kind: cmdAdvanceLogStart, Offset: start})
	}
	if e := r.log.end; e.OpenBytes > 0 {
		// The open segment is sealed if all of it has expired, if nothing may be kept, or if its oldest
		// record must be compacted, so that the next sweep can do that. If only segment.ms has passed, the
		// next batch seals it (rollBefore), as in Apache Kafka.
		if e.LogStart == e.NextOffset || byTime && r.expired(e.OpenMax, e.NextOffset) || r.cfg.Delete && r.cfg.RetentionBytes == 0 || r.cfg.Compact && int64(now-e.OpenFirst) > r.cfg.MaxCompactionLagMs {
			r.command(ctx, command{Kind: cmdRoll})
		}
	}
	if expiry.Steady && (allowed || producerPressure(r.o.Node) > 0) { // a pause must not lock new producers out
		r.sweepProducers(ctx, now)
	}
}

// lastIsGone reports whether the newest segment is closed and below the log start offset, but still there. It
// is deleted when the next segment begins; in a partition without producers that takes another command.
func (r *Replica) lastIsGone() bool {
	n := len(r.log.segments)
	return n > 0 && r.log.segments[n-1].Sealed && kafka.Offset(r.log.segments[n-1].NextOffset) <= r.log.start
}

// producerSweeps is how many times within producer.id.expiration.ms the leader looks for silent producers.
const producerSweeps = 10

// manyProducers is the number of producer ids from which on they are kept for a shorter time than
// producer.id.expiration.ms. A replica's state has about 500 bytes for each of them, and goes to segments and
// followers as a whole.
const manyProducers = 100_000

// longRetry is longer than any producer retries a batch, so that its state is kept at least that long.
const longRetry = 15 * time.Minute

// keepProducers returns how long n silent producers are remembered.
func keepProducers(configured time.Duration, n int) time.Duration {
	return max(configured/time.Duration(1+n/manyProducers), min(configured, longRetry))
}

func (r *Replica) sweepProducers(ctx actor.Context, now kafka.Timestamp) {
	keep, passed := r.producerExpiration(), r.now.Sub(r.lastExpiry)
	if keep <= 0 || len(r.log.end.Producers) == 0 || passed < keep/producerSweeps {
		return
	}
	r.lastExpiry = r.now
	r.command(ctx, command{Kind: cmdExpireProducers, Now: now, Before: now - kafka.Timestamp(keep.Milliseconds())})
}
