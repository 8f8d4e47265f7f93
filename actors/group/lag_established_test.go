package group

import (
	"testing"
	"time"

	"chronik/actors/message"
)

// stopEstablished stops g at offset 10 after a long use, and moves it to a coordinator that knows only what is durable.
func (l lagTest) stopEstablished() {
	l.commit("a", "g", 1, 10)
	l.run(establishedAfter)
	l.probe(message.DescribeReplicaReply{HighWatermark: 10})
	l.store(false)
	packed := l.stop(10)
	l.Hand(l.monitor, &offsetsGone{Key: packed.Key})
	l.Hand(l.monitor, packed)
}

// TestLastMemberReadsAnotherTopic: members may subscribe to different topics, and leave one by one.
func TestLastMemberReadsAnotherTopic(t *testing.T) {
	l := newFaultTest(t, 1)
	l.commit("a", "g", 1, 10)
	l.run(2 * establishedAfter)
	for _, running := range []bool{true, true, false} {
		l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: running, topics: []string{"other"}}})
		l.probe(message.DescribeReplicaReply{HighWatermark: 10})
		l.store(false)
	}
	l.stop(10)
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{topics: []string{"other"}}})
	l.probe(l.expiredTo(1010))
	if got := l.store(false); got != 1000 {
		t.Errorf("%d records are counted", got)
	}
}

func TestReadRecordsAreNoLossOnceTheOffsetIsDeleted(t *testing.T) {
	l := newFaultTest(t, 2)
	l.stopEstablished()
	idleSince := l.Node.Expiry().Now.UnixMilli()
	for _, change := range []offsetChange{{offset: 1010, newest: true}, {removed: true}} {
		change.topicPartition = topicPartition{"t", 1}
		l.Hand(l.monitor, &offsetsChanged{Key: lagKey{"a", "g"}, IdleSince: idleSince,
			Changes: []offsetChange{{topicPartition: topicPartition{"t", 0}, offset: 1010}, change}})
		l.probe(message.DescribeReplicaReply{HighWatermark: 1010})
		l.store(false)
	}
	l.probe(l.expiredTo(1010))
	if got := l.store(false); got != 0 {
		t.Errorf("%d records are counted", got)
	}
}

// TestPositionOfAShortJob has runs that all fall between two measurements.
func TestPositionOfAShortJob(t *testing.T) {
	l := newFaultTest(t, 2)
	l.commit("a", "g", 1, 10)
	for range 20 {
		for _, running := range []bool{true, false} {
			l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: running, topics: []string{"t"}}})
		}
		l.Passed += 4 * time.Minute
		l.probe(message.DescribeReplicaReply{HighWatermark: 10})
		l.store(false)
	}
	if counts := l.Node.View.Image().ExpiredUnread.Of("g"); len(counts) != 1 || counts[0].Positions[1] != 10 {
		t.Errorf("%+v", counts)
	}
}

func TestDeletedOffsetsEndTheAlarms(t *testing.T) {
	l := newFaultTest(t, 2)
	l.stopEstablished()
	l.probe(message.DescribeReplicaReply{HighWatermark: 10})
	l.Hand(l.monitor, &offsetsChanged{Key: lagKey{"a", "g"}, IdleSince: l.Node.Expiry().Now.UnixMilli(),
		Changes: []offsetChange{{topicPartition: topicPartition{"t", 0}, removed: true}}})
	l.store(false)
	l.probe(l.expiredTo(1010))
	if got := l.store(false); got != 0 {
		t.Errorf("%d records are counted", got)
	}
}

func TestStoppedGroupLosesRecordsWithoutAnOffset(t *testing.T) {
	for subscribed, want := range map[bool]int64{true: 2000, false: 1000} {
		l := newFaultTest(t, 2)
		if !subscribed { // it assigns itself the first partition
			l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true}})
		}
		l.stopEstablished()
		l.Passed += 48 * time.Hour
		l.probe(message.DescribeReplicaReply{HighWatermark: 1010})
		l.probe(l.expiredTo(1010))
		if got := l.store(false); got != want {
			t.Errorf("subscribed: %t; %d records are counted, want %d", subscribed, got, want)
		}
	}
}

func TestOffsetsNearExpiry(t *testing.T) {
	l := newFaultTest(t, 1)
	l.stopEstablished()
	behind := message.DescribeReplicaReply{HighWatermark: 500}
	l.probe(behind)
	l.expectFault(faultOffsetsExpiring, false)
	l.Passed += l.Node.Config().OffsetsRetention / 10 * 9
	l.probe(message.DescribeReplicaReply{HighWatermark: 11})
	l.expectFault(faultOffsetsExpiring, false)
	l.probe(behind)
	l.expectFault(faultOffsetsExpiring, true)
	l.store(true)
	l.probe(behind)
	l.expectFault(faultOffsetsExpiring, false)
}

func TestFormerTopicIsNoLoss(t *testing.T) {
	key := lagKey{"a", "g"}
	l := newFaultTest(t, 1)
	l.commit("a", "g", 1, 10)
	l.run(establishedAfter)
	for _, m := range []membership{
		{hasMembers: true, topics: []string{"other"}},
		{topics: []string{"other"}},       // a deployment
		{},                                // on another coordinator
		{hasMembers: true, joining: true}, // its first rebalance
	} {
		l.Hand(l.monitor, &membersChanged{Key: key, membership: m})
		l.run(establishedAfter)
		l.probe(l.expiredTo(1010))
		if got := l.store(false); got != 0 {
			t.Fatalf("%+v: %d records are counted", m, got)
		}
	}
}

// TestScheduledJob has runs that all fall between two measurements.
func TestScheduledJob(t *testing.T) {
	key := lagKey{"a", "g"}
	for name, c := range map[string]struct {
		every  time.Duration
		runs   int      // until it is established
		topics []string // of its runs, in turn; none if it does not join
		moves  bool     // to another coordinator after each run but the first
	}{
		"every ten minutes":     {every: 10 * time.Minute, runs: 9, topics: []string{"t"}},
		"nightly":               {every: 24 * time.Hour, runs: 5, topics: []string{"t"}},
		"on changing nodes":     {every: 24 * time.Hour, runs: 5, topics: []string{"t"}, moves: true},
		"without joining":       {every: time.Hour, runs: 5},
		"two jobs in one group": {every: time.Hour, runs: 9, topics: []string{"t", "other"}},
	} {
		l := newFaultTest(t, 2)
		l.stop(0)
		for run := 1; run <= 3*c.runs; run++ {
			l.commit("a", "g", 1, int64(run))
			if len(c.topics) > 0 {
				topics := []string{c.topics[(run-1)%len(c.topics)]}
				l.Hand(l.monitor, &membersChanged{Key: key, membership: membership{hasMembers: true, topics: topics}})
				l.Hand(l.monitor, &membersChanged{Key: key, membership: membership{topics: topics}})
			}
			l.run(0)
			for range 2 {
				l.run(0)
				l.Passed += c.every / 2
			}
			counts := l.Node.View.Image().ExpiredUnread.Of("g")
			established := len(counts) > 0 && counts[0].Established
			if established != (run >= c.runs) || (run == 1 && len(counts) > 0) {
				t.Fatalf("%s, run %d: %+v", name, run, counts)
			}
			if established && len(c.topics) > 0 && counts[0].Positions[1] != 10 {
				t.Fatalf("%s, run %d: no position in %+v", name, run, counts)
			}
			if c.moves && run > 1 {
				l.Hand(l.monitor, &offsetsGone{Key: key})
			}
		}
	}
}

func TestJobThatReadsTwoTopicsInTurn(t *testing.T) {
	lengths := []time.Duration{0, lagEvery, 20 * time.Minute, 40 * time.Minute}
	for _, first := range lengths {
		for _, second := range lengths {
			l := newFaultTest(t, 2)
			l.commit("a", "g", 1, 10)
			end := message.DescribeReplicaReply{HighWatermark: 10}
			wait := func(d time.Duration) {
				for range d / lagEvery {
					l.probe(end)
					l.store(false)
				}
			}
			read := func(topic string, d time.Duration) {
				l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true, topics: []string{topic}}})
				wait(d)
				l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{topics: []string{topic}}})
			}
			for run := range 5 {
				read("t", first)
				if run == 4 && second > uncommittedFor { // a record arrives after the job has left the topic
					read("other", time.Minute)
					end.HighWatermark++
				}
				read("other", second)
				wait(time.Minute)
				l.Passed += time.Hour
				wait(lagEvery)
			}
			l.stop(10)
			l.probe(l.expiredTo(1010))
			l.expectFault(faultUncommitted, false)
			if got := l.store(false); got != 2000 {
				t.Errorf("%v and %v: %d records are counted", first, second, got)
			}
		}
	}
}
