package group

import (
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/lag"
	"chronik/wal"
)

// newFaultTest has a group g whose member is assigned all partitions of t.
func newFaultTest(t *testing.T, partitions int) lagTest {
	l := newLagTest(t, partitions)
	c := *l.Node.Config()
	c.OffsetsRetention = 30 * 24 * time.Hour
	l.Node.Config = func() *config.Broker { return &c }
	im := *l.Node.View.Image()
	im.Topics["t"].ID = [16]byte{1}
	im.ByID = map[kafka.TopicID]*cluster.Topic{im.Topics["t"].ID: im.Topics["t"]}
	im.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level8)}
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{5: {Topic: im.Topics["t"], Partition: im.Topics["t"].Partitions[0]}}
	l.Node.View.Publish(&im)
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true, topics: []string{"t"}}})
	return l
}

// probe runs a measurement in which all partitions give the same answer.
func (l lagTest) probe(answer message.DescribeReplicaReply) {
	l.Passed += lagEvery
	l.Mail = nil
	l.monitor.measure()
	for _, m := range l.Mail {
		if q, ok := m.(*message.DescribeReplica); ok {
			answer.Token = q.Token
			l.Hand(l.monitor, new(answer))
		}
	}
}

func (l lagTest) expectFault(k faultKind, want bool) {
	l.t.Helper()
	row := faultKinds[k]
	if strings.Contains(l.metrics(), row.metric) != want || (len(l.Node.Health.Conditions.Of(row.condition)) > 0) != want {
		l.t.Errorf("want %s: %v, got %s", row.metric, want, l.metrics())
	}
}

// store applies the queued updates as the metadata leader would, and returns g's count.
func (l lagTest) store(acknowledge bool) int64 {
	im := *l.Node.View.Image()
	change := cluster.UnreadChange{At: kafka.Timestamp(l.Node.Expiry().Now.UnixMilli())}
	change.Updates = slices.SortedFunc(maps.Keys(l.monitor.pendingUpdates), func(a, b cluster.UnreadUpdate) int { return int(a.From - b.From) })
	if acknowledge {
		change.Updates = []cluster.UnreadUpdate{{Kind: cluster.UnreadAcknowledged, Group: "g", StoredAs: im.Topics["t"].StoredAs()}}
	}
	clear(l.monitor.pendingUpdates)
	im.ExpiredUnread = im.ExpiredUnread.With(change)
	l.Node.View.Publish(&im)
	return im.ExpiredUnread.Get("g", im.Topics["t"].StoredAs()).Records
}

// expiredTo is the answer of a partition in which retention has just deleted the offsets below to.
func (l lagTest) expiredTo(to int64) message.DescribeReplicaReply {
	l.Passed += 2 * time.Second
	defer func() { l.Passed += 2 * time.Second }()
	return message.DescribeReplicaReply{LogStart: kafka.Offset(to), HighWatermark: 50_000,
		Retention: lag.Retention{To: to, AtMs: l.Node.Expiry().Now.UnixMilli(), ExpiringTo: to + 100}}
}

// establishedAfter is how long a steady consumer takes to become established.
const establishedAfter = samplesNeeded * sampleEvery

// run measures and stores once per sampleEvery, from now until d has passed. The partitions end at offset 10.
func (l lagTest) run(d time.Duration) {
	for i := range d/sampleEvery + 1 {
		l.Passed += min(i, 1) * sampleEvery
		l.probe(message.DescribeReplicaReply{HighWatermark: 10})
		l.store(false)
	}
}

// stop packs g, whose last use is now, at an offset.
func (l lagTest) stop(offset int64) *offsetsPacked {
	m := &offsetsPacked{Key: lagKey{"a", "g"}, IdleSince: l.Node.Expiry().Now.UnixMilli(),
		Offsets: offsetTable{"t": {0: {Offset: offset}}}.pack()}
	l.Hand(l.monitor, &membersChanged{Key: m.Key, membership: membership{topics: []string{"t"}}})
	l.Hand(l.monitor, m)
	return m
}

func TestSkipBetweenMeasurementsIsCounted(t *testing.T) {
	for steps, want := range map[string]int64{
		"sweep=1010 commit=1010":                                 1000,
		"commit=1010 sweep=1010":                                 0,
		"sweep=1010 commit=1500 commit=50000":                    1000,
		"commit=500 sweep=1010 commit=1010":                      510,
		"sweep=1010 measure commit=1500 sweep=1200":              1000,
		"stop sweep=1010 measure commit=50000":                   0, // a reset
		"join stop sweep=1010 measure":                           0,
		"stop join stop join stop sweep=1010":                    1000,
		"stop sweep=1010 measure join commit=1500 sweep=1200":    1000,
		"sweep=1010 measure commit=1500 commit=50000 sweep=2000": 1000,
	} {
		l := newFaultTest(t, 1)
		l.commit("a", "g", 1, 10)
		answer := l.expiredTo(0)
		l.probe(answer)
		for step := range strings.FieldsSeq(steps + " measure measure") {
			name, value, _ := strings.Cut(step, "=")
			switch n, _ := strconv.ParseInt(value, 10, 64); name {
			case "sweep":
				answer = l.expiredTo(n)
			case "commit":
				l.commit("a", "g", 1, n)
			case "stop":
				l.stop(10)
			case "join":
				l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true}, Joins: 3})
			case "measure":
				l.probe(answer)
			}
		}
		if got := l.store(false); got != want {
			t.Errorf("%s: %d records, want %d", steps, got, want)
		}
	}
}

func TestStoppedGroup(t *testing.T) {
	for name, c := range map[string]struct {
		ran, stopped        time.Duration
		acknowledged, alarm bool
	}{
		"crashed":      {ran: establishedAfter, stopped: 48 * time.Hour, alarm: true},
		"test run":     {ran: establishedAfter / 2, stopped: 48 * time.Hour},
		"abandoned":    {ran: establishedAfter, stopped: stoppedFor},
		"acknowledged": {ran: establishedAfter, stopped: 48 * time.Hour, acknowledged: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newFaultTest(t, 1)
			l.commit("a", "g", 1, 10)
			l.run(c.ran)
			packed := l.stop(10)
			for range 2 {
				l.probe(message.DescribeReplicaReply{HighWatermark: 10, Retention: lag.Retention{ExpiringTo: 20}})
			}
			l.expectFault(faultExpiring, c.ran >= establishedAfter)
			if l.monitor.groups[packed.Key].offsets != nil {
				t.Error("the watch has unpacked the group")
			}
			l.Hand(l.monitor, &offsetsGone{Key: packed.Key}) // another coordinator knows only what is durable
			l.Hand(l.monitor, packed)
			l.Passed += c.stopped
			l.store(c.acknowledged)
			l.probe(l.expiredTo(1010))
			l.probe(l.expiredTo(1010))
			l.expectFault(faultExpiring, c.alarm)
			if got := l.store(false); (got == 1000) != c.alarm {
				t.Errorf("%d records are counted", got)
			}
			l.Hand(l.monitor, &offsetsGone{Key: packed.Key, Deleted: true})
			if got := l.store(false); got != 0 {
				t.Errorf("a new group inherits %d records", got)
			}
			l.monitor.announceFaults()
			l.expectFault(faultExpiring, false)
			l.expectFault(faultExpired, false)
		})
	}
}

func TestSingleCommitCostsNothingPerPartition(t *testing.T) {
	suite.CountsAllocations(t)
	allocations := func(partitions int) float64 {
		l := newLagTest(t, partitions)
		l.commit("a", "g", partitions, 3)
		l.monitor.watch(l.monitor.groups[lagKey{"a", "g"}])
		l.measure()
		return testing.AllocsPerRun(10, func() {
			l.monitor.prepareWatches(l.Node.View.Image())
			l.monitor.findFaults()
		})
	}
	if few, many := allocations(1), allocations(100); many > few {
		t.Errorf("%v allocations with 1 partition, and %v with 100", few, many)
	}
}

func TestPackedGroupsFindTheirPartitions(t *testing.T) {
	l, random := newLagTest(t, 1), rand.New(rand.NewPCG(1, 1))
	for range 500 {
		key, own := lagKey{"a", strconv.Itoa(random.IntN(3))}, map[int32]committed{}
		for range 3 {
			own[random.Int32N(4)] = committed{TopicID: [16]byte{byte(random.IntN(2))}}
		}
		l.Hand(l.monitor, &offsetsPacked{Key: key, Offsets: offsetTable{"t": own}.pack()})
		for p := range l.monitor.offsetsOf(l.monitor.groups[key]) {
			if c, ok := own[p.partition]; !ok || c.TopicID != p.stored || l.monitor.partitions[p.lagTarget] != p {
				t.Fatalf("%+v for %v", p, own)
			}
		}
	}
}

func TestRewriteIsNoCommit(t *testing.T) {
	m := newMachine("g", nil, nil)
	m.offsets.reporting = true
	for i, c := range []committed{{Offset: 3, CommittedAt: 1}, {Offset: 3, CommittedAt: 1, Accounted: 4}, {Offset: 3, CommittedAt: 2, Accounted: 4}} {
		m.apply(fact{Topic: "t", Offset: &c}, kafka.Offset(i))
	}
	if got := m.offsets.out.offsets; len(got) != 2 {
		t.Errorf("reported: %+v", got)
	}
}

// TestRatesOfConsumersThatDoNotJoin has a consumer that reads 100 records a second, and commits once a minute.
func TestRatesOfConsumersThatDoNotJoin(t *testing.T) {
	l := newFaultTest(t, 1)
	l.stop(0)
	describe := func() (r message.DescribeLagReply) {
		l.monitor.describeProgress(l.monitor.groups[lagKey{"a", "g"}], l.Node.Env.Clock.Monotonic(), &r)
		return r
	}
	end := int64(1_000_000) // the first commit is a reset to the end
	for i := range 1000 {
		if i%4 == 0 {
			l.commit("a", "g", 1, end)
		}
		end += 1500
		l.probe(message.DescribeReplicaReply{HighWatermark: kafka.Offset(end)})
		r := describe()
		if rate, known := r.Consumed["t"]; known != (i >= 8) || (known && rate != 100) {
			t.Fatalf("measurement %d: %+v", i, r)
		}
		if i >= 4 && (r.Partitions[0].Produced != 100 || r.CommitInterval != time.Minute || len(r.KeepsUp) != 1) {
			t.Fatalf("measurement %d: %+v", i, r)
		}
	}
	l.Passed += 2 * time.Minute
	if r := describe(); r.CommitInterval != 0 {
		t.Errorf("after the last commit: %+v", r)
	}
}

func TestLateCommitsDoNotKeepUp(t *testing.T) {
	l := newFaultTest(t, 1)
	for i := range int64(20) {
		l.commit("a", "g", 1, i)
		l.probe(message.DescribeReplicaReply{HighWatermark: kafka.Offset(100 + i)})
		var r message.DescribeLagReply
		if l.monitor.describeProgress(l.monitor.groups[lagKey{"a", "g"}], l.Monotonic(), &r); len(r.KeepsUp) > 0 {
			t.Fatalf("measurement %d: %+v", i, r)
		}
	}
}

func TestRateOfALatePartition(t *testing.T) {
	l := newFaultTest(t, 1)
	for i := range int64(8) {
		l.commit("a", "g", 1, 15*i)
		l.probe(message.DescribeReplicaReply{HighWatermark: kafka.Offset(150 * (i + 1))})
	}
	var reply message.DescribeLagReply
	l.monitor.describeProgress(l.monitor.groups[lagKey{"a", "g"}], l.Node.Env.Clock.Monotonic(), &reply)
	if p := reply.Partitions[0]; p.Consumed != 1 || p.Produced != 10 {
		t.Errorf("%+v", p)
	}
}

func TestPartitionWithoutOffset(t *testing.T) {
	l := newFaultTest(t, 2)
	l.commit("a", "g", 1, 10)
	wait := func(end message.DescribeReplicaReply) {
		for range uncommittedFor/lagEvery + 1 {
			l.expectFault(faultUncommitted, false)
			l.probe(end)
		}
	}
	wait(message.DescribeReplicaReply{HighWatermark: 10}) // its consumer may have begun at the end
	wait(message.DescribeReplicaReply{HighWatermark: 11})
	l.expectFault(faultUncommitted, true)
	l.commit("a", "g", 2, 11)
	l.probe(message.DescribeReplicaReply{HighWatermark: 11})
	l.expectFault(faultUncommitted, false)
}

// TestJobThatSkipsAPartition has a measurement in each run's first rebalance.
func TestJobThatSkipsAPartition(t *testing.T) {
	for every, alarmFrom := range map[time.Duration]int{time.Minute: 4, 10 * time.Minute: 2, time.Hour: 6} {
		l := newFaultTest(t, 2)
		l.commit("a", "g", 1, 10)
		for run := range 12 {
			for _, m := range []membership{{hasMembers: true, joining: true}, {hasMembers: true, topics: []string{"t"}}, {topics: []string{"t"}}, {}} {
				l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: m})
				l.probe(message.DescribeReplicaReply{HighWatermark: kafka.Offset(10 + run)})
				l.store(false)
				if run == 0 || run > alarmFrom || (run == alarmFrom && !m.joining) {
					l.expectFault(faultUncommitted, run > 0)
				}
			}
			l.Passed += every
		}
		l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true, topics: []string{"other"}}})
		l.probe(message.DescribeReplicaReply{HighWatermark: 30})
		l.expectFault(faultUncommitted, every > time.Minute) // once it is established
	}
}

func TestPartitionCreatedUnderAGroupIsDueFromItsStart(t *testing.T) {
	for next, created := range map[wal.GroupID]bool{5: true, 6: false} {
		l := newFaultTest(t, 2)
		l.commit("a", "g", 1, 10)
		im := l.Node.View.Image()
		all := im.Topics["t"].Partitions
		im.Topics["t"].Partitions, im.NextGroup = all[:1], next
		l.run(0)
		im.Topics["t"].Partitions = all
		l.run(sampleEvery)
		l.expectFault(faultUncommitted, created)
	}
}

func TestDiscardedRecordsAreCounted(t *testing.T) {
	l := newFaultTest(t, 1)
	for range 3 { // while the metadata leader does not answer
		l.Hand(l.monitor, &message.RecordsDiscarded{Group: "g", Log: 5, Discarded: lag.Discarded{Records: 2}})
		if len(l.monitor.pendingUpdates) == 0 {
			t.Fatal("the first report waits for a measurement")
		}
		l.probe(message.DescribeReplicaReply{})
	}
	l.run(2 * sampleEvery)
	l.expectLines(`chronik_group_topic_discarded_records{group="g",topic="t"} 6`)
	l.Passed += cluster.UnreadShownFor
	l.run(0)
	l.expectFault(faultDiscarded, false)
}

func TestOffsetOfAnEarlierTopic(t *testing.T) {
	l := newFaultTest(t, 1)
	l.Hand(l.monitor, &offsetsChanged{Key: lagKey{"a", "g"},
		Changes: []offsetChange{{topicPartition: topicPartition{"t", 0}, stored: [16]byte{2}, offset: 10}}})
	l.probe(message.DescribeReplicaReply{HighWatermark: 10})
	l.expect(-1)
	for range uncommittedFor/lagEvery + 1 {
		l.probe(message.DescribeReplicaReply{HighWatermark: 11})
	}
	l.expectFault(faultUncommitted, true)
}

func TestUnknownEndAlarmsOnlyWhileTheGroupIsInUse(t *testing.T) {
	l := newFaultTest(t, 1)
	l.commit("a", "g", 1, 3)
	down := message.DescribeReplicaReply{Reason: kerror.NotLeaderOrFollower}
	for range unknownFor {
		l.expectFault(faultUnknown, false)
		l.probe(down)
	}
	l.expectFault(faultUnknown, true)
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}})
	l.probe(down)
	l.expectFault(faultUnknown, false)

	l.Passed += watchFor
	l.Hand(l.monitor, &offsetsPacked{Key: lagKey{"a", "g"}})
	l.probe(down)
	if len(l.monitor.groups)+len(l.monitor.partitions) > 0 || len(l.Node.Health.Conditions.Of(health.GroupLagUnknown)) > 0 {
		t.Errorf("left: %v, %v", l.monitor.groups, l.monitor.partitions)
	}
}

func TestAbandonedTopicRaisesNoAlarm(t *testing.T) {
	l := newFaultTest(t, 1)
	l.commit("a", "g", 1, 3)
	due := message.DescribeReplicaReply{HighWatermark: 10, Retention: lag.Retention{ExpiringTo: 10}}
	l.probe(due)
	l.expectFault(faultExpiring, false) // they may have just arrived
	l.probe(due)
	l.expectFault(faultExpiring, true)
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "g"}, membership: membership{hasMembers: true, topics: []string{"other"}}})
	l.probe(due)
	l.expectFault(faultExpiring, false)
}

func TestFaultsHaveAlerts(t *testing.T) {
	rules, err := os.ReadFile("../../cmd/chronik-server/deploy/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range faultKinds {
		if !strings.Contains(string(rules), "expr: "+row.metric+" > 0\n") {
			t.Errorf("no alert on %s", row.metric)
		}
	}
}
