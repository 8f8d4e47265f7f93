package api

import (
	"slices"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// desk stands for a connection: the test answers what calls ask, and lets time pass.
type desk struct {
	socket func(parts [][]byte) // if set, it gets the answers
	*stage.Stage
	t       *testing.T
	client  *Client
	asked   []*asked // that wait for an answer, oldest first
	pauses  []*pause // by time
	token   uint64
	passed  time.Duration
	jumped  time.Duration // of the wall clock
	answers [][]byte      // of calls, in order
	closed  string
}

type asked struct {
	token uint64
	to    *actor.PID
	m     any
	then  func(any)
}

type pause struct {
	until time.Duration
	f     func()
}

const partitionGroup = wal.GroupID(5)

// newDesk is a client of node 1, which leads both partitions of topic t.
func newDesk(t *testing.T) *desk {
	d := &desk{Stage: stage.New(t, partitionGroup), t: t}
	d.Node.Env.Clock = d
	cfg := config.Default()
	d.Node.Config = func() *config.Broker { return cfg }
	v := d.Node.View
	v.SetReplica(partitionGroup+1, actor.NewPID("here", "second"))
	d.Node.Shares = actor.NewPID("here", "shares")
	topic := &cluster.Topic{Name: "t", ID: kafka.TopicID{7}}
	im := *v.Image()
	im.Topics, im.ByID = map[string]*cluster.Topic{"t": topic}, map[kafka.TopicID]*cluster.Topic{topic.ID: topic}
	im.Nodes = map[kafka.NodeID]*cluster.Node{1: {ID: 1, Host: "one", Port: 9092}}
	for i := range 2 {
		g := partitionGroup + wal.GroupID(i)
		topic.Partitions = append(topic.Partitions, &cluster.Partition{Index: kafka.PartitionIndex(i), Group: g, Replicas: []kafka.NodeID{1}, Voters: []wal.ReplicaID{1}})
		v.SetLeader(g, &cluster.Leadership{Term: 1, Leader: 1})
	}
	v.Publish(&im)
	d.client = NewClient(d.Node, NewShared(metrics.NewSet()), "one:9092", "there:1")
	return d
}

// request hands in a request.
func (d *desk) request(version int16, req kmsg.Request) *Call {
	req.SetVersion(version)
	c := NewCall(d.client, d, protocol.Header{Key: req.Key(), Version: version, CorrelationID: 1}, req, NewBuffer(nil), d.Now())
	registry[req.Key()].Serve(c)
	return c
}

// answer answers the oldest question, which has to be of type T.
func answer[T any](d *desk, build func(q T, to message.Answered) any) {
	d.t.Helper()
	if len(d.asked) == 0 {
		d.t.Fatal("nothing is asked")
	}
	a := d.asked[0]
	q, ok := a.m.(T)
	if !ok {
		d.t.Fatalf("%T is asked", a.m)
	}
	d.asked = d.asked[1:]
	a.then(build(q, message.Answered{Token: a.token}))
}

// pass lets time pass.
func (d *desk) pass(by time.Duration) {
	d.passed += by
	for len(d.pauses) > 0 && d.pauses[0].until <= d.passed {
		p := d.pauses[0]
		d.pauses = d.pauses[1:]
		p.f()
	}
}

func (d *desk) Now() time.Time           { return d.Stage.Now().Add(d.passed + d.jumped) }
func (d *desk) Monotonic() time.Duration { return d.Stage.Monotonic() + d.passed }

func (d *desk) Send(to *actor.PID, m any) { d.Stage.Send(to, m) }

func (d *desk) Ask(to *actor.PID, _ time.Duration, build func(message.ReplyTo) any, then Continuation) uint64 {
	d.token++
	resume := func(m any) {
		reply, _ := m.(message.Reply)
		then.Resume(reply)
	}
	d.asked = append(d.asked, &asked{d.token, to, build(message.ReplyTo{PID: d.Self(), Token: d.token}), resume})
	return d.token
}

func (d *desk) Forget(token uint64) {
	d.asked = slices.DeleteFunc(d.asked, func(a *asked) bool { return a.token == token })
}

func (d *desk) After(by time.Duration, f func()) func() {
	p := &pause{d.passed + by, f}
	d.pauses = append(d.pauses, p)
	slices.SortStableFunc(d.pauses, func(a, b *pause) int { return int(a.until - b.until) })
	return func() { d.pauses = slices.DeleteFunc(d.pauses, func(x *pause) bool { return x == p }) }
}

func (d *desk) Answer(_ *Call, parts [][]byte, sent func()) {
	if d.socket != nil {
		d.socket(parts)
	} else {
		d.answers = append(d.answers, slices.Concat(parts...))
	}
	if sent != nil {
		sent()
	}
}

func (d *desk) Close(why string) { d.closed = why }
