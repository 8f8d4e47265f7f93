package replica

import (
	"cmp"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/lag"
)

// expiredRange is the last run of offsets that retention has deleted. With it, a group's coordinator can tell records that
// expired unread from those that were trimmed. It is immutable.
type expiredRange struct {
	From kafka.Offset `json:"From"`
	To   kafka.Offset `json:"To"`
	// Start is the log start offset that retention set. It is beyond To if the log ended in markers or aborted records.
	Start kafka.Offset    `json:"Start"`
	At    kafka.Timestamp `json:"At"`
}

// expiryCommand returns the command with which retention moves the log start offset.
func expiryCommand(v *view, start kafka.Offset, now kafka.Timestamp) command {
	c := command{Kind: cmdAdvanceLogStart, Offset: start}
	from := v.log.end.LogStart
	segments, _ := retained(v)
	for _, s := range segments { // those that compaction has emptied are no loss
		if !s.Sealed || s.Bytes > 0 {
			break
		}
		from = max(from, kafka.Offset(s.NextOffset))
	}
	if from >= start || !v.o.Node.View.Image().AtLeast(cluster.Level8) {
		return c
	}
	if last := v.log.end.Expired; last != nil && last.Start == from {
		from = last.From
	}
	c.Now, c.From = now, from
	return c
}

// trackRecordsEnd returns the commands that must precede a transaction marker. Replicas of earlier releases do not
// keep state.RecordsEnd, so the log itself must say from which entry on all of them do.
func trackRecordsEnd(v *view) []command {
	if v.log.end.RecordsEnd != 0 || !v.o.Node.View.Image().AtLeast(cluster.Level8) {
		return nil
	}
	return []command{{Kind: cmdTrackRecordsEnd}}
}

// applyExpiry records the offsets that a cmdAdvanceLogStart deletes, if it comes from retention.
func (s *state) applyExpiry(c command) {
	if c.Now != 0 {
		s.Expired = &expiredRange{From: c.From, To: s.limitToRecords(c.Offset), Start: c.Offset, At: c.Now}
	}
}

// advanceRecordsEnd applies a batch to RecordsEnd, before it is applied to Producers.
func (s *state) advanceRecordsEnd(h *batch.Header, raw []byte) {
	if !h.Transactional() && !h.Control() {
		s.RecordsEnd = s.NextOffset
		return
	}
	p := s.Producers[h.ProducerID]
	if !h.Control() || p == nil || !p.Open {
		return
	}
	if m, ok := batch.ParseMarker(raw); !ok || !m.Commit {
		return
	}
	end := h.BaseOffset
	if n := len(p.Batches); n > 0 && p.Batches[n-1].End >= p.TxnFirst {
		end = p.Batches[n-1].End + 1
	}
	s.RecordsEnd = max(s.RecordsEnd, end)
}

// limitToRecords returns the smaller of offset and recordsEnd. It avoids the visit of all producers where it can.
func (s *state) limitToRecords(offset kafka.Offset) kafka.Offset {
	if offset < cmp.Or(s.RecordsEnd, s.NextOffset) {
		return offset
	}
	return min(offset, s.recordsEnd())
}

// recordsEnd returns the offset from which a consumer can miss nothing. While RecordsEnd is unknown, it assumes that a
// partition with transactions ends in one marker.
func (s *state) recordsEnd() kafka.Offset {
	transactional := s.Forgotten != 0
	for _, p := range s.Producers {
		if p.Open { // it may yet commit
			return s.NextOffset
		}
		transactional = transactional || p.transactional()
	}
	switch {
	case s.RecordsEnd != 0:
		return min(s.RecordsEnd, s.NextOffset)
	case transactional:
		return s.NextOffset - 1
	}
	return s.NextOffset
}

// describeRetention returns what retention has deleted, and will delete soon.
func describeRetention(v *view) (r lag.Retention) {
	if e := v.log.end.Expired; e != nil {
		r = lag.Retention{From: int64(e.From), To: int64(min(e.To, v.log.start)), Start: int64(e.Start), AtMs: int64(e.At)}
	}
	if retains(v) {
		due, _ := v.readable(false)
		r.ExpiringTo = int64(v.log.end.limitToRecords(min(nearRetention(v), due)))
	}
	return r
}

// nearRetention returns the offset below which segments have used up four fifths of retention.ms or retention.bytes.
// It knows no age for records without timestamps, and only the newest timestamp of a page of tiered objects.
func nearRetention(v *view) (end kafka.Offset) {
	now, ms, limit := v.o.Node.Expiry().Now.UnixMilli(), v.cfg.RetentionMs, v.cfg.RetentionBytes
	old := func(newest int64) bool { return ms >= 0 && newest >= 0 && now-newest > ms-ms/5 }
	segments, size := retained(v)
	for i, s := range segments {
		if open := !s.Sealed && i == len(segments)-1; open { // it may have newer records in memory
			break
		}
		size -= s.Bytes
		excess := limit >= 0 && size >= limit-limit/5
		if s.Bytes > 0 && !excess && !old(s.MaxTimestamp) {
			return end
		}
		if s.Bytes > 0 {
			end = kafka.Offset(s.NextOffset)
		}
	}
	if e := v.log.end; e.OpenBytes > 0 && old(int64(e.OpenMax)) {
		return e.NextOffset
	}
	return end
}
