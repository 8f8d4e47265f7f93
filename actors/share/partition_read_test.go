package share

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/pace"
	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// reader is a share-partition with a state, on a stage.
func reader(t *testing.T, start int64) (*stage.Stage, *partition) {
	s := stage.New(t, 1)
	s.Node.Config = func() *config.Broker {
		b := &config.Broker{}
		b.Groups.Defaults.Share = config.ShareGroup{Locks: 10, SessionTimeout: 45 * time.Second}
		return b
	}
	s.Node.RemoteReader = actor.NewPID("here", "remote")
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{Log: 1}, 1)
	p.w = window.New(start, nil, 5)
	p.members["another"] = 1
	return s, p
}

// TestStartBehindTheEnd: an administrator has set a group's start beyond the end of the log. Its members
// wait until the log is that long; an error would end Java's share consumers.
func TestStartBehindTheEnd(t *testing.T) {
	s, p := reader(t, 1000)
	to := message.ReplyTo{PID: s.Self(), Token: 7}
	s.Hand(p, &message.ShareAcquire{ReplyTo: to, Member: "m", MaxBytes: 1, MaxRecords: 1})
	refuse := func() {
		for _, m := range s.Mail {
			if f, ok := m.(*message.Fetch); ok {
				s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: f.Token}, Reason: kerror.OffsetOutOfRange})
			}
		}
	}
	refuse()
	if r := stage.Sent[message.ShareAcquireReply](s); r == nil || r.Reason != kerror.None {
		t.Fatalf("answered %+v", r)
	}
	s.Hand(p, &message.ShareWatch{ReplyTo: to, Wait: time.Minute})
	refuse()
	if stage.Sent[message.ShareWatchReply](s) != nil {
		t.Error("told at once that there may be something")
	}
}

// TestGoneWhileReading: a member's connection ends while records are read for it, or before the state is
// loaded. The records are not locked, since nobody would release them, and the client does not count as a
// member.
func TestGoneWhileReading(t *testing.T) {
	for name, early := range map[string]bool{"reading": false, "without a state": true} {
		t.Run(name, func(t *testing.T) {
			s, p := reader(t, 0)
			w := p.w
			if early {
				p.w = nil
			}
			s.Hand(p, &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Member: "m", Session: 2, MaxBytes: 1, MaxRecords: 1})
			s.Hand(p, &message.ShareRelease{Member: "m", Session: 2})
			if early {
				p.begin(s, w)
			}
			f := stage.Sent[message.Fetch](s)
			b := batch.NewBuilder(batch.Params{})
			b.Add(0, nil, []byte("v"))
			s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: f.Token}, Batches: [][]byte{b.Build()}})
			if r := stage.Sent[message.ShareAcquireReply](s); r == nil || len(r.Acquired) > 0 || !p.w.Idle() {
				t.Errorf("acquired %+v", r)
			}
			if len(p.members) != 1 {
				t.Errorf("members: %v", p.members)
			}
		})
	}
}

// TestManyAborted: one of two producers of small transactions aborts all of its own. Its records are
// removed from those that were read in one pass; removing them one by one took ten seconds.
func TestManyAborted(t *testing.T) {
	const n = 10_000
	_, p := reader(t, 0)
	var headers []batch.Header
	var raws [][]byte
	var ends []int64
	for i := range n {
		b := batch.NewBuilder(batch.Params{Transactional: true, Producer: &batch.Producer{ID: kafka.ProducerID(i % 2)}})
		b.Add(0, nil, []byte("v"))
		for h, raw := range batch.Split(b.Build()) {
			h.BaseOffset = kafka.Offset(i)
			headers, raws, ends = append(headers, h), append(raws, raw), append(ends, int64(i))
		}
	}
	p.reading = &reading{aborted: []message.AbortedTransaction{{ProducerID: 1, FirstOffset: 0}}}
	got := p.w.Acquire(0, ends, window.Take{Member: "m", Until: p.now().Add(time.Minute), Records: n, Locks: n})
	pace.Check(t, "dropping the records of aborted transactions", 1_500_000, func() {
		got = p.dropAborted(got, headers, raws)
	})
	if len(got) != n/2 || got[0].Last != 0 || got[n/2-1].First != n-2 || len(p.unsaved) != n/2 || p.w.Complete() != n/2 {
		t.Errorf("%d batches are left, and %d records are dealt with", len(got), p.w.Complete())
	}
}

// TestSilentMembers: members are still connected but have stopped reading the partition. After the session
// timeout, the share-partition ends. The next one loads the state again, and so notices if an administrator
// has changed the group's start.
func TestSilentMembers(t *testing.T) {
	s, p := reader(t, 0)
	s.Hand(p, &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Member: "m", MaxBytes: 1, MaxRecords: 1})
	s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: stage.Sent[message.Fetch](s).Token}})
	for _, left := range []time.Duration{time.Second, 0} {
		s.Pass(p, 45*time.Second-left-s.Passed)
		if ended := stage.Sent[partGone](s) != nil; ended != (left == 0) {
			t.Errorf("%v before its end: ended %v", left, ended)
		}
	}
}

// TestWatchingLetsRest: a share group that waits for records does not keep an idle partition's replica from
// resting.
func TestWatchingLetsRest(t *testing.T) {
	s, p := reader(t, 0)
	s.Hand(p, &message.ShareWatch{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Wait: time.Minute})
	if f := stage.Sent[message.Fetch](s); f == nil || !f.Withdrawn {
		t.Errorf("the partition is watched with %+v", f)
	}
}

func TestMarkerAloneIsNotDelivered(t *testing.T) {
	marker, record := batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{Commit: true}, 1), batch.Build(batch.Params{}, []batch.Record{{}})
	batch.Stamp(record, 1, 0)
	for want, batches := range [][][]byte{{marker}, {marker, record}} {
		s, p := reader(t, 0)
		s.Hand(p, &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self()}, Member: "m", MaxBytes: 1000, MaxRecords: 10})
		s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: stage.Sent[message.Fetch](s).Token}, Batches: batches})
		if r := stage.Sent[message.ShareAcquireReply](s); len(r.Acquired) != want || p.w.Start() != int64(1-want) {
			t.Errorf("%d batches: acquired %v; the group is at offset %d", len(batches), r.Acquired, p.w.Start())
		}
	}
}

// A consumer that dies with every delivery must not turn a marker or a compacted gap into a dead letter.
func TestOnlyRecordsAreDeliveredAgain(t *testing.T) {
	b := batch.NewBuilder(batch.Params{})
	for _, size := range []int{1, 1 << 20, 1, 1} {
		b.Add(1, nil, make([]byte, size))
	}
	compacted, err := batch.Filter(b.Build(), kafka.NoTimestamp, func(r *batch.Record) bool { return r.Offset == 1 || r.Offset == 2 })
	if err != nil {
		t.Fatal(err)
	}
	batches := [][]byte{batch.Build(batch.Params{}, []batch.Record{{}}),
		batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{Commit: true}, 1), compacted}
	batch.Stamp(batches[1], 1, 0)
	batch.Stamp(batches[2], 4, 0)
	_, p := reader(t, 0)
	var headers []batch.Header
	for _, raw := range batches {
		h, _ := batch.ParseHeader(raw)
		headers = append(headers, h)
	}
	for i, want := range [][][2]int64{{{0, 7}}, {{0, 0}, {5, 6}}} {
		var ranges [][2]int64
		take := window.Take{Member: "m", Until: p.now().Add(time.Minute), Records: 10, Locks: 10}
		for _, b := range p.dropEmpty(p.w.Acquire(0, []int64{0, 1, 7}, take), headers, batches) {
			ranges = append(ranges, [2]int64{b.First, b.Last})
		}
		if !slices.Equal(ranges, want) {
			t.Errorf("delivery %d has the offsets %v, want %v", i+1, ranges, want)
		}
		p.w.Release("m")
	}
}
