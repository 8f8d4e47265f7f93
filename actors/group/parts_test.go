package group

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/grouptest"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/actors/node/expiry"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// These tests use the parts of a group without a machine.

func testIO() *groupIO {
	io := &groupIO{id: "g", now: start, newID: func() string { return "id" }}
	io.limits = func() limits {
		return limits{retention: time.Hour, expiry: expiry.State{Now: io.now}, topics: &grouptest.Topics{Sizes: map[string]int{"t": 4}},
			share: share.Limits{InitializeRetry: time.Minute}}
	}
	return io
}

func callOf(req kmsg.Request) *call { return &call{GroupCall: message.GroupCall{Request: req}} }

func TestDeadlinesRemoveOnlyWhoIsStillOverdue(t *testing.T) {
	io := testIO()
	d := deadlines{io: io}
	for _, id := range []string{"c", "b", "a"} {
		d.start(id, sessionTimer, time.Second)
	}
	d.start("c", sessionTimer, time.Minute)
	d.start("c", syncTimer, time.Second)
	d.start("punctual", sessionTimer, time.Minute)
	io.now = start.Add(time.Second)
	var expelled []string
	expel := func(id string, missed timer) decision {
		expelled = append(expelled, fmt.Sprint(id, missed))
		return decision{}
	}
	queued := d.removals(expel)
	if len(d.removals(expel)) > 0 || !d.next().Equal(start.Add(time.Minute)) {
		t.Errorf("members whose removal is queued are still watched, until %v", d.next())
	}
	d.start("b", sessionTimer, 10*time.Second) // a heartbeat overtakes the removal
	for _, decide := range queued {
		_, _ = decide()
	}
	if want := []string{fmt.Sprint("a", sessionTimer), fmt.Sprint("c", syncTimer)}; !slices.Equal(expelled, want) {
		t.Errorf("expelled %v, want %v", expelled, want)
	}
	if !d.next().Equal(io.now.Add(10 * time.Second)) {
		t.Errorf("the member that stays is not watched: the next deadline is %v", d.next())
	}
}

func TestDeadlinesAfterAFailedRemoval(t *testing.T) {
	io := testIO()
	d := deadlines{io: io}
	d.start("a", sessionTimer, time.Minute)
	d.revoking("a", true, 1, time.Second)
	io.now, io.soonest = start.Add(time.Second), time.Time{}
	removal, _ := d.removals(func(string, timer) decision { return decision{} })[0]()
	removal.failed()
	retry := io.now.Add(answerWithin)
	if !d.next().Equal(retry) || !io.soonest.Equal(retry) {
		t.Errorf("tried again at %v, woken at %v, want %v", d.next(), io.soonest, retry)
	}
	if at := d.at("a", sessionTimer); !at.Equal(start.Add(time.Minute)) {
		t.Errorf("the session now ends at %v", at)
	}
}

func TestDeadlinesOfRevocations(t *testing.T) {
	io := testIO()
	d := deadlines{io: io}
	for i, step := range []struct {
		unrevoked bool
		epoch     int32
		want      time.Time
	}{
		{true, 1, start.Add(time.Minute)},
		{true, 1, start.Add(time.Minute)},
		{true, 2, start.Add(time.Minute + 2*time.Second)},
		{false, 2, time.Time{}},
	} {
		io.now = start.Add(time.Duration(i) * time.Second)
		d.revoking("a", step.unrevoked, step.epoch, time.Minute)
		if got := d.at("a", revokeTimer); !got.Equal(step.want) {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}

func TestQueueSharesAppendsOnlyAmongCommits(t *testing.T) {
	q := logQueue{groupIO: testIO()}
	var events []string
	for i, shared := range []bool{true, true, false, true} {
		q.enqueue(&op{shared: shared, decide: func() []record { return []record{{key: []byte{byte(i)}}} },
			done: func(kerror.Code) { events = append(events, fmt.Sprint("done ", i)) }})
	}
	for range 3 {
		q.decide()
		q.decide() // one append at a time
		q.finish(kerror.None, func(records []record, _ *txnAppend) { events = append(events, fmt.Sprint("apply ", len(records))) })
	}
	want := []string{"apply 2", "done 0", "done 1", "apply 1", "done 2", "apply 1", "done 3"}
	if !slices.Equal(events, want) || !q.idle() {
		t.Errorf("got %q, want %q", events, want)
	}
}

func TestQueueWritesNothingForALateCall(t *testing.T) {
	q := logQueue{groupIO: testIO()}
	q.enqueue(&op{call: callOf(deleteGroupRequest()), decide: func() []record { return []record{groupTombstone("g")} }})
	q.read(callOf(fetchRequest("t")))
	q.now = q.next()
	q.answerLate()
	q.decide()
	q.askBarrier()
	if out := q.drain(); len(out.replies) != 2 || len(out.append) > 0 || out.barrier != 0 || !q.next().IsZero() {
		t.Errorf("got %+v", out)
	}
}

func TestQueueConfirmsOnlyReadsBeforeTheBarrier(t *testing.T) {
	q := logQueue{groupIO: testIO()}
	early, late := callOf(fetchRequest("t")), callOf(fetchRequest("t"))
	for _, c := range []*call{early, late} {
		q.read(c)
		q.askBarrier()
	}
	first := q.drain().barrier
	if got := q.passed(first); !slices.Equal(got, []*call{early}) {
		t.Errorf("the first barrier confirms %v", got)
	}
	q.askBarrier()
	if len(q.passed(first)) > 0 || !slices.Equal(q.passed(q.drain().barrier), []*call{late}) {
		t.Error("the later read does not wait for its own barrier")
	}
}

func offsetFact(topic string, offset int64) fact {
	return fact{Topic: topic, Offset: &committed{Offset: offset, CommittedAt: start.UnixMilli(), ExpireAt: noExpiry}}
}

func TestOffsetStoreEndsATransaction(t *testing.T) {
	for commit, want := range map[bool]int64{true: 2, false: 1} {
		s := offsetStore{groupIO: testIO(), table: offsetTable{}}
		s.apply(offsetFact("t", 1), 0)
		s.applyPending(7, offsetFact("t", 2), 1)
		s.applyPending(7, offsetFact("t", 3), 3) // of the next transaction
		s.applyEnd(endedTxn{producer: 7, commit: commit, at: 2})
		if c, _ := s.table.get("t", 0); c.Offset != want || !s.pending.unstable("t", 0) {
			t.Errorf("commit %v: offset %d, pending %v", commit, c.Offset, s.pending)
		}
		s.apply(fact{Topic: "t"}, 4)
		if !s.empty() || s.size != 0 {
			t.Errorf("commit %v: the tombstone leaves %+v", commit, s)
		}
	}
}

func TestOffsetStoreExpiry(t *testing.T) {
	s := offsetStore{groupIO: testIO(), table: offsetTable{}}
	for i, topic := range []string{"old", "read", "open"} {
		s.apply(offsetFact(topic, 1), kafka.Offset(i))
	}
	s.applyPending(7, offsetFact("open", 2), 3)
	read := "read"
	retained := func(topic string, _ committed, _ time.Duration) (time.Time, bool) { return start, topic != read }
	if records, _ := s.expired(retained); len(records) > 0 {
		t.Errorf("%d offsets expire early", len(records))
	}
	s.now = start.Add(time.Hour)
	if records, all := s.expired(retained); all || len(records) != 1 || !slices.Equal(records[0].key, offsetKey("g", "old", 0)) {
		t.Errorf("expired: %q, all: %v", records, all)
	}
	read = ""
	s.applyEnd(endedTxn{producer: 7, at: 4})
	if records, all := s.expired(retained); !all || len(records) != 3 {
		t.Errorf("expired: %q, all: %v", records, all)
	}
}

func TestNoOffsetExpiresDuringAPause(t *testing.T) {
	s := offsetStore{groupIO: testIO(), table: offsetTable{}}
	s.apply(offsetFact("t", 1), 0)
	s.now = start.Add(time.Hour)
	l := s.limits()
	s.limits = func() limits { return l }
	for _, paused := range []bool{true, false} {
		l.expiry.Paused = paused
		_, expired := s.expired(func(string, committed, time.Duration) (time.Time, bool) { return start, true })
		if expired == paused {
			t.Errorf("paused: %v, expired: %v", paused, expired)
		}
	}
}

func TestShareStatesRetryWhatFailed(t *testing.T) {
	s := shareStates{groupIO: testIO()}
	list := []share.Partition{{Topic: grouptest.IDOf("t"), Index: 0}, {Topic: grouptest.IDOf("t"), Index: 1}}
	var outcomes []string
	s.initialize(list, 3, false, func(share.Partition) int64 { return -1 }, func(made []share.Partition, failed map[share.Partition]int16) {
		outcomes = append(outcomes, fmt.Sprint(slices.Equal(made, list[:1]), kerror.Code(failed[list[1]])))
	})
	asked := s.drain().shares
	asked[1].then(&message.ShareReply{})
	asked[0].then(&message.ShareReply{Response: &kmsg.InitializeShareGroupStateResponse{
		Topics: []kmsg.InitializeShareGroupStateResponseTopic{{Partitions: make([]kmsg.InitializeShareGroupStateResponseTopicPartition, 1)}}}})
	if want := []string{fmt.Sprint(true, kerror.CoordinatorNotAvailable)}; !slices.Equal(outcomes, want) {
		t.Errorf("got %q, want %q", outcomes, want)
	}
	if retry := start.Add(makeAgain); !s.making[list[1]].Equal(retry) || !s.soonest.Equal(retry) {
		t.Errorf("tried again at %v, woken at %v", s.making[list[1]], s.soonest)
	}
}

func TestClassicGroupAlone(t *testing.T) {
	io := testIO()
	log, flight := &logQueue{groupIO: io}, &recorder{}
	g := newClassicGroup(io, log, flight)
	g.serve(callOf(joinRequest(3, "")))
	g.overdue()
	g.serve(callOf(syncRequest("-id", 1, "-id", "x")))
	log.decide()
	if out := io.drain(); len(out.replies) != 1 || len(out.append) != 1 || g.state != completing {
		t.Fatalf("%v before the assignment is stored, with %+v", g.state, out)
	}
	log.finish(kerror.None, func([]record, *txnAppend) {})
	var f message.Flight
	if err := json.Unmarshal(flight.report("g", &g), &f); err != nil {
		t.Fatal(err)
	}
	if f.State != "Stable" || len(f.Episodes) != 1 || f.Episodes[0].Members != 1 {
		t.Errorf("got %+v", f)
	}
	io.now = g.next()
	g.overdue()
	if !io.now.Equal(start.Add(10*time.Second)) || !g.unused() || len(g.deadlines.members) > 0 {
		t.Errorf("%v after %v, with timers %v", g.state, io.now.Sub(start), g.deadlines.members)
	}
}

// TestKindsKeepOneContract has a member join a group of each kind that stores its changes, and then miss its session.
func TestKindsKeepOneContract(t *testing.T) {
	r := streamsRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second}
	newIO := func() *groupIO { return &groupIO{id: "g", now: start, limits: func() limits { return r.limits }} }
	a := newIO()
	b := newIO()
	c := newIO()
	consumers := &consumerGroup{groupIO: a, deadlines: deadlines{io: a}}
	sharers := &shareGroup{groupIO: b, deadlines: deadlines{io: b}, states: shareStates{groupIO: b}}
	streamers := &streamsGroup{groupIO: c, deadlines: deadlines{io: c}}
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}}}
	for _, x := range []struct {
		kind
		io    *groupIO
		apply func(fact)
		join  decider
	}{
		{consumers, a, func(f fact) { consumers.apply(f.Consumer) }, func() (decision, error) {
			return consumers.heartbeat(&call{}, (&client{r: r, id: "a", topics: []string{"t"}}).request(), consumers.draft())
		}},
		{sharers, b, func(f fact) { sharers.apply(f.Share) }, func() (decision, error) {
			return sharers.heartbeat(&call{}, &kmsg.ShareGroupHeartbeatRequest{MemberID: "a", SubscribedTopicNames: []string{"none"}})
		}},
		{streamers, c, func(f fact) { streamers.apply(f.Streams) }, func() (decision, error) {
			return streamers.heartbeat(&call{}, &kmsg.StreamsGroupHeartbeatRequest{MemberID: "a", ProcessID: str("p"), Topology: topology})
		}},
	} {
		store := func(decide decider) {
			d, err := decide()
			if err != nil {
				t.Fatalf("%s: %v", x.name(), err)
			}
			for _, record := range d.records {
				f, _ := decode(record.key, record.value)
				x.apply(f)
			}
			d.finish(x.io, &call{})
		}
		store(x.join)
		if _, yields := x.yield(joinRequest(9, "")); yields || x.size() != 1 || x.next().IsZero() {
			t.Errorf("%s: %d members until %v; yields: %v", x.name(), x.size(), x.next(), yields)
		}
		x.io.now = start.Add(time.Hour)
		for _, decide := range x.overdue() {
			store(decide)
		}
		if x.size() != 0 || !x.settled() || x.status().state != "Empty" || !x.next().IsZero() {
			t.Errorf("%s: %d members, %+v, next deadline %v", x.name(), x.size(), x.status(), x.next())
		}
		store(func() (decision, error) { return decision{records: x.tombstones()}, nil })
	}
	if consumers.Group != nil || sharers.Group != nil || streamers.Group != nil {
		t.Error("the tombstones leave something")
	}
}
