package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

// lagTest is a lag monitor on a node with a topic t, all of whose partitions end at offset 10.
type lagTest struct {
	*stage.Stage
	t       *testing.T
	monitor *lagMonitor
}

func newLagTest(t *testing.T, partitions int) lagTest {
	s := stage.New(t, 5)
	im := *s.Node.View.Image()
	topic := &cluster.Topic{Name: "t"}
	for range partitions {
		topic.Partitions = append(topic.Partitions, &cluster.Partition{Group: 5})
	}
	im.Topics = map[string]*cluster.Topic{"t": topic}
	s.Node.View.Publish(&im)
	s.Node.View.ReplaceLeader(5, &cluster.Leadership{Leader: s.Node.View.NodeID})
	return lagTest{s, t, newLagMonitor(s.Node)}
}

// commit reports an offset for the first partitions of t.
func (l lagTest) commit(groupActor, group string, partitions int, offset int64) {
	m := &offsetsChanged{Key: lagKey{groupActor, group}}
	for p := range int32(partitions) {
		m.Changes = append(m.Changes, offsetChange{topicPartition: topicPartition{"t", p}, offset: offset})
	}
	l.Hand(l.monitor, m)
}

// measure runs one measurement, and returns how many messages the monitor sent.
func (l lagTest) measure() (sent int) {
	l.Mail = nil
	l.monitor.measure()
	for ; len(l.Mail) > 0; sent++ {
		if len(l.Mail) > maxProbed {
			l.t.Fatalf("%d partitions are asked at a time", len(l.Mail))
		}
		q := l.Mail[0].(*message.DescribeReplica)
		l.Mail = l.Mail[1:]
		l.Hand(l.monitor, &message.DescribeReplicaReply{Answered: message.Answered{Token: q.Token}, HighWatermark: 10})
	}
	return sent
}

func (l lagTest) metrics() string {
	var b strings.Builder
	l.Node.Metrics.WritePrometheus(&b)
	return b.String()
}

// expect checks that g has this lag, once; -1 means that it has none.
func (l lagTest) expect(lag int) {
	l.t.Helper()
	text, series := l.metrics(), `chronik_group_lag_records{group="g"} `
	if n := strings.Count(text, series); lag < 0 && n > 0 ||
		lag >= 0 && (n != 1 || !strings.Contains(text, fmt.Sprintf("%s%d\n", series, lag))) {
		l.t.Errorf("want lag %d, got %q", lag, text)
	}
}

func TestLagFollowsTheGroup(t *testing.T) {
	l := newLagTest(t, 2)
	m := newMachine("g", nil, nil)
	m.apply(fact{Topic: "t", Offset: &committed{Offset: 3}}, 1)
	a := newGroupActor(l.Node, nil, 5, 7, m)
	a.lag = actor.NewPID("here", "lag")
	step := func(lag int, f func()) {
		t.Helper()
		f()
		a.carryOut(l)
		for _, sent := range l.Mail {
			l.Hand(l.monitor, sent)
		}
		l.measure()
		l.expect(lag)
	}
	step(7, func() { l.Hand(a, &actor.Started{}) })
	step(9, func() { m.apply(fact{Topic: "t", Partition: 1, Offset: &committed{Offset: 8}}, 5) })
	step(9, func() { m.apply(fact{Topic: "t", Partition: 1, Offset: &committed{Offset: 0}}, 4) }) // an older record
	step(2, func() { m.apply(fact{Topic: "t"}, 6) })
	step(-1, func() { m.apply(fact{Topic: "t", Partition: 1}, 7) })
	step(1, func() { m.apply(fact{Topic: "t", Offset: &committed{Offset: 9}}, 8) })
	step(1, func() { l.Hand(a, &resignGroup{}) })
	step(-1, func() { l.Hand(a, &actor.Stopped{}) })
	if len(l.monitor.groups)+len(l.monitor.partitions) > 0 {
		t.Errorf("left: %v, %v", l.monitor.groups, l.monitor.partitions)
	}
}

func TestLagOfManyPartitions(t *testing.T) {
	const partitions = 2*maxProbed + 1
	l := newLagTest(t, partitions)
	l.commit("a", "g", partitions, 3)
	l.measure()
	l.expect(7 * partitions)
}

func TestLagAsksEachPartitionOnce(t *testing.T) {
	l := newLagTest(t, 100)
	for i := range 1000 {
		l.commit(fmt.Sprint(i), fmt.Sprint("g", i), 100, 3)
	}
	if sent := l.measure(); sent != 100 {
		t.Errorf("%d messages for 100 partitions", sent)
	}
	if n := strings.Count(l.metrics(), "} 700\n"); n < 1000 {
		t.Errorf("%d of 1000 groups have their lag", n)
	}
}

func TestLagWhileAGroupIsReloaded(t *testing.T) {
	l := newLagTest(t, 1)
	l.commit("new", "g", 1, 3)
	l.commit("old", "g", 1, 3)
	l.measure()
	l.expect(7)
	l.Hand(l.monitor, &offsetsGone{Key: lagKey{"old", "g"}})
	l.measure()
	l.expect(7)
	l.Hand(l.monitor, &offsetsGone{Key: lagKey{"new", "g"}})
	l.expect(-1)
}

func TestLagDoesNotWaitForASilentReplica(t *testing.T) {
	l := newLagTest(t, 2)
	l.commit("a", "g", 2, 3)
	l.measure()
	l.expect(14)
	l.Pass(l.monitor, lagEvery)
	token := stage.Sent[message.DescribeReplica](l.Stage).Token
	l.Hand(l.monitor, &message.DescribeReplicaReply{Answered: message.Answered{Token: token}, HighWatermark: 10})
	l.Pass(l.monitor, lagEvery)
	l.expect(-1)
}

// TestLagDoesNotAskAnOfflineLeader: its partitions would use up the probes, and delay the lag of all others.
func TestLagDoesNotAskAnOfflineLeader(t *testing.T) {
	l := newLagTest(t, 1)
	l.commit("a", "g", 1, 3)
	l.measure()
	l.expect(7)
	l.Peers(2)
	l.Node.View.ReplaceLeader(5, &cluster.Leadership{Leader: 2})
	l.Node.View.SetOnline(2, false)
	l.monitor.measure()
	if len(l.Mail) > 0 {
		t.Errorf("sent %T", l.Mail[0])
	}
	l.expect(-1)
	l.Node.View.SetOnline(2, true)
	l.monitor.measure()
	if len(l.Mail) != 1 {
		t.Errorf("%d messages for a leader that is online", len(l.Mail))
	}
}
