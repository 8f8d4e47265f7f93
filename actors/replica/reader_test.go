package replica

import (
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

func (s *scene) fetch(o kafka.Offset) *message.Fetch {
	return &message.Fetch{ReplyTo: s.replyTo(), Offset: o, MaxBytes: 1 << 20, Wait: time.Second,
		LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
}

func TestReaderPlansByItsView(t *testing.T) {
	for name, c := range map[string]struct {
		offset  kafka.Offset
		change  func(*view)
		batches int
		wait    bool
		code    kerror.Code
	}{
		"only what is committed": {offset: 0, batches: 2},
		"not committed yet":      {offset: 2, wait: true},
		"beyond the end":         {offset: 9, code: kerror.OffsetOutOfRange},
		"ahead of a mirror":      {offset: 9, change: func(v *view) { v.mirrored = true }, wait: true},
		"ahead of an adoption":   {offset: 9, change: func(v *view) { v.adopting = true }, code: kerror.KafkaStorageError},
		"deleted":                {offset: 0, change: func(v *view) { v.log.start = 1 }, code: kerror.OffsetOutOfRange},
		"from a follower":        {offset: 0, change: func(v *view) { v.leading = false }, code: kerror.NotLeaderOrFollower},
	} {
		s := newScene(t)
		s.write(2)
		s.commit()
		s.write(1)
		s.log()
		if c.change != nil {
			c.change(s.v)
		}
		reply, wait := reader{s.v}.plan(s.fetch(c.offset))
		if len(reply.Batches) != c.batches || wait != c.wait || reply.Reason != c.code {
			t.Errorf("%s: %d batches, wait %t, %v", name, len(reply.Batches), wait, reply.Reason)
		}
	}
}

func TestParkedFetchesEndOnce(t *testing.T) {
	s := newScene(t)
	var parked parkedFetches
	v, canceled := reader{s.v}, s.fetch(0)
	parked.fetch(s, v, canceled)
	parked.fetch(s, v, s.fetch(0))
	parked.cancel(&message.CancelFetch{ReplyTo: canceled.ReplyTo})
	s.write(1)
	s.log()
	parked.wake(s, v, false)
	same(t, "replies before the commit", len(s.Mail), 0)
	s.commit()
	parked.wake(s, v, false)
	if reply := one[message.FetchReply](t, s); reply.Token != 2 || len(reply.Batches) != 1 {
		t.Errorf("after the commit: %+v", reply)
	}

	parked.fetch(s, v, s.fetch(1))
	parked.expire(s, v)
	same(t, "ticks are needed", parked.needTicks(), true)
	s.pass(time.Second)
	parked.expire(s, v)
	same(t, "the high watermark", one[message.FetchReply](t, s).HighWatermark, 1)
	same(t, "parked fetches", len(parked), 0)
}

func TestLookupsSearchSegmentsAndThenMemory(t *testing.T) {
	s := newScene(t)
	s.write(1)
	s.commit()
	s.flushTo(segment.SegmentInfo{NextOffset: 1, MaxTimestamp: s.Now().UnixMilli() + 1}) // a compacted record's
	s.pass(time.Second)
	s.write(1)
	s.commit()
	var waiting lookups
	v := reader{s.v}
	search := func() uint64 {
		waiting.listOffsets(s, v, &message.ListOffsets{ReplyTo: s.replyTo(), Timestamp: s.Now().UnixMilli() - 999,
			LeaderEpoch: kafka.NoLeaderEpoch})
		return one[message.FindTimestamp](t, s).Token
	}
	nothing := &message.TimestampFound{Answered: message.Answered{Token: search()}, Offset: -1}
	waiting.timestampFound(s, v, nothing)
	waiting.timestampFound(s, v, nothing)
	same(t, "the offset", one[message.ListOffsetsReply](t, s).Offset, 1)

	search()
	waiting.failLookups(s)
	same(t, "the error", one[message.ListOffsetsReply](t, s).Reason, kerror.NotLeaderOrFollower)
}
