package group

import (
	"os"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kerror"
	"chronik/protocol/lag"
	"chronik/wal"
)

// newFaultTest has a group g whose member is assigned all partitions of t.
func newFaultTest(t *testing.T, partitions int) lagTest {
	l := newLagTest(t, partitions)
	im := *l.Node.View.Image()
	im.Topics["t"].ID = [16]byte{1}
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{5: {Topic: im.Topics["t"]}}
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

func TestSkipBetweenMeasurementsIsCounted(t *testing.T) {
	for deletedAfterCommit, want := range map[time.Duration]int{-time.Second: 1, time.Second: 0} {
		l := newFaultTest(t, 1)
		l.commit("a", "g", 1, 10)
		l.probe(message.DescribeReplicaReply{HighWatermark: 1010})
		l.commit("a", "g", 1, 1010)
		at := l.Node.Expiry().Now.Add(deletedAfterCommit).UnixMilli()
		for range 2 {
			l.probe(message.DescribeReplicaReply{LogStart: 1010, HighWatermark: 1010, Retention: lag.Retention{To: 1010, AtMs: at}})
		}
		if got := l.monitor.uncounted; len(got) != want || (want > 0 && got[0].To-got[0].From != 1000) {
			t.Errorf("deleted %v after the commit: %+v", deletedAfterCommit, got)
		}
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
	due := message.DescribeReplicaReply{HighWatermark: 10, Retention: lag.Retention{DueTo: 10}}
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
