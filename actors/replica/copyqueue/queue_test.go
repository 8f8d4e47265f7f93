package copyqueue

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const terabyte = 1 << 40

type fixture struct {
	*stage.Stage
	q *Queue
}

func newFixture(t *testing.T) fixture {
	s := stage.New(t, 2)
	s.Node.Budget.Bytes = 1 << 30
	return fixture{s, New(s.Node)().(*Queue)}
}

// wait queues a copy whose partition has some of its three replicas in sync.
func (f fixture) wait(g wal.GroupID, left int64, inSync int, m message.CopyWaits) {
	replicas := []kafka.NodeID{7, 8, 9}
	f.Node.View.Image().ByGroup[g] = cluster.PartitionRef{Topic: &cluster.Topic{Internal: g == 999},
		Partition: &cluster.Partition{Replicas: replicas}}
	f.Node.View.ReplaceLeader(g, &cluster.Leadership{InSync: replicas[:inSync]})
	m.Group, m.Left = g, left
	f.Hand(f.q, &m)
}

func (f fixture) runs(g wal.GroupID) bool { return f.q.copies[g].reserved > 0 }

func TestStuckCopiesLeaveTurnsToOthers(t *testing.T) {
	for name, c := range map[string]struct {
		stuck, left int64
		group       wal.GroupID
		as          message.CopyWaits
	}{
		"small behind large":    {terabyte, 1000, 500, message.CopyWaits{}},
		"internal behind large": {terabyte, terabyte, 999, message.CopyWaits{}},
		"behind a throttle":     {1000, terabyte, 500, message.CopyWaits{Throttled: true}},
		"small, dead source":    {1000, 2000, 500, message.CopyWaits{Source: 5}},
		"large, dead source":    {terabyte, terabyte, 500, message.CopyWaits{Source: 5}},
	} {
		f := newFixture(t)
		for g := range wal.GroupID(200) {
			f.wait(10+g, c.stuck, 1, c.as)
		}
		f.wait(c.group, c.left, 2, message.CopyWaits{})
		if !f.runs(c.group) {
			t.Errorf("%s: no turn", name)
		}
	}
}

func TestOversizeBatchesGoOneByOneInOrderOfDanger(t *testing.T) {
	f := newFixture(t)
	for i, inSync := range []int{3, 3, 2, 1, 2} {
		f.wait(wal.GroupID(10+i), int64(100-i), inSync, message.CopyWaits{MinRoom: 64 << 20, Source: wal.ReplicaID(i)})
	}
	var order []wal.GroupID
	for len(f.q.turns) == 1 {
		order = append(order, f.q.turns[0].Group)
		f.Hand(f.q, &message.CopyStops{Group: f.q.turns[0].Group})
	}
	if !slices.Equal(order, []wal.GroupID{10, 13, 14, 12, 11}) || f.Node.Usage.Copies.Used() != 0 {
		t.Errorf("order %v, %d bytes left", order, f.Node.Usage.Copies.Used())
	}
}

func TestLongTurnYieldsToAnEndangeredCopy(t *testing.T) {
	f := newFixture(t)
	for g := range wal.GroupID(20) {
		f.wait(10+g, terabyte, 3, message.CopyWaits{})
	}
	f.wait(500, 2*terabyte, 1, message.CopyWaits{})
	f.Pass(f.q, timeSlice)
	f.Hand(f.q, &message.CopyProgress{Group: 10, Done: 5, Left: terabyte - 5})
	f.Pass(f.q, tickEvery)
	if task := f.Node.Tasks.List(f.Monotonic())[0]; task.Done != 5 || task.Total != 22*terabyte {
		t.Errorf("%+v", task)
	}
	if f.runs(500) || stage.Sent[message.CopyYield](f.Stage) == nil {
		t.Fatal("no copy was asked to yield")
	}
	f.wait(10, terabyte-5, 3, message.CopyWaits{})
	if !f.runs(500) {
		t.Error("the turn does not pass on")
	}
}

func TestGrowingBacklogIsBehind(t *testing.T) {
	f := newFixture(t)
	for i := range int64(700) {
		f.wait(10, terabyte+1000*i, 2, message.CopyWaits{})
		f.Hand(f.q, &message.CopyProgress{Group: 10, Done: 1, Left: terabyte + 1000*i})
		f.Pass(f.q, time.Second)
	}
	if task := f.Node.Tasks.List(f.Monotonic())[0]; task.Behind == "" {
		t.Errorf("%+v", task)
	}
}

func TestTurnsOfAllClassesShareTheBudget(t *testing.T) {
	f := newFixture(t)
	for g := range wal.GroupID(200) {
		f.wait(10+g, 1<<(g%40), 2, message.CopyWaits{Source: wal.ReplicaID(g % 3), Throttled: g%7 == 0})
	}
	if used, limit := f.Node.Usage.Copies.Used(), f.Node.Budget.Copies(); used > limit || used < limit/2 {
		t.Errorf("%d of %d bytes are reserved", used, limit)
	}
}

func TestBegunCompactedCopyKeepsItsTurn(t *testing.T) {
	for _, c := range []struct {
		inSync, others int
		keeps          bool
	}{{2, 1, true}, {3, 3, true}, {3, 2, false}} { // a move yields to a rebuild
		f := newFixture(t)
		f.wait(500, 2*terabyte, c.inSync, message.CopyWaits{Compacted: true})
		for g := range wal.GroupID(20) {
			f.wait(10+g, terabyte, c.others, message.CopyWaits{Compacted: true})
		}
		f.wait(500, 2*terabyte, c.inSync, message.CopyWaits{Compacted: true, CopyProgress: message.CopyProgress{Done: 5}})
		if f.runs(500) != c.keeps {
			t.Errorf("%+v: the copy runs: %v", c, f.runs(500))
		}
	}
}

func TestCopyThatAlwaysFailsIsBehind(t *testing.T) {
	f := newFixture(t)
	for range 50 {
		f.wait(10, 1000, 2, message.CopyWaits{})
		f.Hand(f.q, &message.CopyProgress{Group: 10, Done: 400, Left: 600})
		f.Hand(f.q, &message.CopyStops{Group: 10, Failed: true})
		f.Pass(f.q, 15*time.Second)
	}
	if tasks := f.Node.Tasks.List(f.Monotonic()); len(tasks) != 1 || tasks[0].Behind == "" || tasks[0].Done != 800 {
		t.Errorf("%+v", tasks)
	}
	f.Pass(f.q, retryWithin)
	if tasks := f.Node.Tasks.List(f.Monotonic()); len(tasks) > 0 || f.Node.Usage.Copies.Used() > 0 {
		t.Errorf("without a retry: %+v", tasks)
	}
}

func TestGuessedSizesAreNoGrowth(t *testing.T) {
	f := newFixture(t)
	for i, guessed := range []bool{false, true, true, false} {
		f.wait(10, terabyte<<i, 2, message.CopyWaits{CopyProgress: message.CopyProgress{Guessed: guessed}})
	}
	if f.q.progress.grown != 0 {
		t.Errorf("grown by %d bytes", f.q.progress.grown)
	}
}
