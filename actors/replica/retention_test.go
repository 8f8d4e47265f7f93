package replica

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

func TestRetentionDecidesByItsView(t *testing.T) {
	to1, to2 := command{Kind: cmdAdvanceLogStart, Offset: 1}, command{Kind: cmdAdvanceLogStart, Offset: 2}
	for name, c := range map[string]struct {
		ms, bytes int64
		change    func(*view)
		want      []command
	}{
		"no limits":             {ms: -1, bytes: -1},
		"by time":               {ms: 25_000, bytes: -1, want: []command{to1}},
		"by size":               {ms: -1, bytes: 100, want: []command{to2}},
		"everything is old":     {ms: 1, bytes: -1, want: []command{to2, {Kind: cmdRoll}}},
		"a mirror":              {ms: 1, bytes: 1, change: func(v *view) { v.readOnly = true }},
		"a new leader":          {ms: 1, bytes: 1, change: func(v *view) { v.confirmed = false }},
		"adopting after repair": {ms: 1, bytes: 1, change: func(v *view) { v.adopting, v.log.end.Repaired = true, 2 }},
	} {
		s := newScene(t)
		var segments []segment.SegmentInfo
		for i := range int64(3) {
			s.write(1)
			segments = append(segments, segment.SegmentInfo{Base: i, NextOffset: i + 1, Bytes: 100, Sealed: i < 2,
				MaxTimestamp: s.Now().UnixMilli()})
			s.pass(10 * time.Second)
		}
		s.commit()
		s.flushTo(segments...)
		s.v.cfg.RetentionMs, s.v.cfg.RetentionBytes = c.ms, c.bytes
		if c.change != nil {
			c.change(s.v)
		}
		if got := new(retention).sweep(s.v); !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRollBeforeABatch(t *testing.T) {
	s := newScene(t)
	s.v.cfg.SegmentMs = 1000
	rolls := func() bool { return rollBefore(s.v, &s.request(0, nil).Header, 0) }
	s.pass(time.Hour)
	same(t, "an empty segment", rolls(), false)
	s.write(1)
	same(t, "a young one", rolls(), false)
	s.v.cfg.SegmentBytes = s.v.log.end.OpenBytes
	same(t, "a full one", rolls(), true)
	s.v.cfg.SegmentBytes = 1 << 20
	s.pass(2 * time.Second)
	same(t, "an old one", rolls(), true)
}

func TestPendingDeletesWaitForTheLogStart(t *testing.T) {
	s := newScene(t)
	s.write(2)
	s.commit()
	var deletes pendingDeletes
	s.appends.command(s, s.v, deletes.add(s, s.v, &message.DeleteRecords{ReplyTo: s.replyTo(), Before: 1})...)
	deletes.answer(s, s.v)
	same(t, "replies before the commit", len(s.Mail), 0)
	s.commit()
	deletes.add(s, s.v, &message.DeleteRecords{ReplyTo: s.replyTo(), Before: 2}) // its commands are dropped
	deletes.fail(s, s.v, s.v.log.end.LogStart)
	same(t, "the dropped one", one[message.DeleteRecordsReply](t, s).Reason, kerror.NotLeaderOrFollower)
	deletes.answer(s, s.v)
	same(t, "the log start", one[message.DeleteRecordsReply](t, s).LogStart, 1)
}
