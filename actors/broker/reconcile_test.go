package broker

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// TestOldImageDismissesNothing: while the broker works with an image, the metadata replica publishes
// a newer one. The Raft id that the older image has for this node's replica is out of date, and must
// not cause the data of the present replica to be deleted. A partition whose replica has just been
// removed is looked at again.
func TestOldImageDismissesNothing(t *testing.T) {
	const g = wal.GroupID(7)
	before, now := wal.NewReplicaID(3, 1), wal.NewReplicaID(3, 4)
	image := func(at wal.Index, self wal.ReplicaID) (*cluster.Image, *cluster.Topic) {
		p := &cluster.Partition{Group: g, Voters: []wal.ReplicaID{self}, Replicas: []kafka.NodeID{3}}
		topic := &cluster.Topic{ID: kafka.TopicID{1}, Name: "t", Partitions: []*cluster.Partition{p}}
		return &cluster.Image{Index: at, Topics: map[string]*cluster.Topic{"t": topic}, ByID: map[kafka.TopicID]*cluster.Topic{topic.ID: topic},
			ByGroup: map[wal.GroupID]cluster.PartitionRef{g: {Topic: topic, Partition: p}}, NextGroup: g + 1}, topic
	}
	v := cluster.NewView(3, nil)
	rs := &replicas{life: &lifecycle{}, restoring: &restoring{}, st: &onDisk{}, metaLast: 5, again: map[kafka.TopicID]bool{}, leaving: map[wal.GroupID]bool{}, running: map[wal.GroupID]*child{}}
	rs.node = actors.NewNode(nil, v, "")
	rs.node.Self = func() wal.ReplicaID { return 3 }
	rs.st.recovery = &wal.Recovery{Groups: map[wal.GroupID]*wal.GroupState{g: {Birth: &wal.Birth{Group: g, Topic: kafka.TopicID{1}, Self: now}}}}
	old, topic := image(4, before)
	newest, _ := image(5, now)
	v.Publish(newest)
	if rs.reconcilePartition(nil, old, topic, topic.Partitions[0]) { // dismiss would panic without a context
		t.Error("an image that does not have everything yet settled a partition")
	}
	if rs.stored(g) != now {
		t.Error("the data of the replica is forgotten")
	}
	clear(rs.st.recovery.Groups)
	if rs.reconcilePartition(nil, old, topic, topic.Partitions[0]) {
		t.Error("an old image starts a replica that was deleted since")
	}

	rs.leaving[g] = true
	v.Publish(old)
	rs.replicaGone(nil, &message.ReplicaGone{Group: g})
	if !rs.again[topic.ID] {
		t.Error("a partition whose replica has gone is not looked at again")
	}
}

// later is a clock that stores the functions to call later.
type later struct {
	env.Clock
	due []func()
}

func (l *later) After(_ time.Duration, f func()) func() {
	l.due = append(l.due, f)
	return func() {}
}

// TestRemovedReplicaStillRefuses: a connection may look up a replica just before it is removed, and send its
// batch after checking it. It still gets a reply, since the actor ends only later.
func TestRemovedReplicaStillRefuses(t *testing.T) {
	const g = wal.GroupID(7)
	silent := slog.New(slog.NewTextHandler(io.Discard, nil))
	runtime := actors.NewRuntime(metrics.NewSet(), silent, func(text string) { t.Error(text) })
	clock := &later{}
	rs := &replicas{life: &lifecycle{}, leaving: map[wal.GroupID]bool{}, order: []wal.GroupID{g}}
	rs.node = actors.NewNode(&env.Env{Clock: clock, Log: silent}, cluster.NewView(1, nil), "")
	rs.node.Runtime = runtime
	rs.leaders = newLeaders(rs.node, nil)
	heard := make(chan any, 10)
	parent := runtime.System.Root.Spawn(runtime.Props(actors.KindBroker, func() actor.Actor {
		return actor.ReceiveFunc(func(ctx actor.Context) {
			if _, ok := ctx.Message().(*actor.Started); ok {
				replica := ctx.Spawn(runtime.Props(actors.KindReplica, func() actor.Actor { return actor.ReceiveFunc(func(ctx actor.Context) { heard <- ctx.Message() }) }))
				rs.running = map[wal.GroupID]*child{g: {pid: replica}}
				rs.remove(ctx, &cluster.Topic{Name: "t"}, &cluster.Partition{Group: g})
				heard <- replica
			}
		})
	}))
	defer runtime.System.Root.Poison(parent)
	var before []string
	next := func() any {
		select {
		case m := <-heard:
			before = append(before, fmt.Sprintf("%T", m))
			return m
		case <-time.After(10 * time.Second):
			t.Fatalf("nothing comes behind %v", before)
			return nil
		}
	}
	var replica *actor.PID
	for stopping := false; replica == nil || !stopping; {
		switch m := next().(type) {
		case *actor.PID:
			replica = m
		case *message.StopReplica:
			stopping = true
		}
	}
	runtime.System.Root.Send(replica, &message.AppendBatch{})
	if _, ok := next().(*message.AppendBatch); !ok {
		t.Fatalf("a batch that comes a little late is lost: the replica heard %v", before)
	}
	for _, f := range clock.due {
		f()
	}
	if _, ok := next().(*actor.Stopping); !ok || slices.Contains(rs.order, g) {
		t.Errorf("the replica's actor does not end: it heard %v", before)
	}
}
