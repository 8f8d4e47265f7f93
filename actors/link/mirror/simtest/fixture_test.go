//go:build e2e

package simtest

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// pair is two simulated clusters of one node each. The source has one topic.
type pair struct {
	*actortest.World
	t              *testing.T
	topic          string
	source, target *actortest.Cluster
	there, here    *actortest.Client
}

func newPair(t *testing.T, partitions int32, configs map[string]string, prepare ...func(*actortest.Cluster)) *pair {
	return newPairWith(t, "t", partitions, configs, prepare...)
}

func newPairWith(t *testing.T, topic string, partitions int32, configs map[string]string, prepare ...func(*actortest.Cluster)) *pair {
	cryptotest.SetGlobalRandom(t, 1)
	source := actortest.NewCluster(1, 1)
	target := source.NewNeighbor(1)
	p := &pair{source.World, t, topic, source, target, source.NewClient("test"), target.NewClient("test")}
	p.Brief = true
	for _, c := range []*actortest.Cluster{source, target} {
		for _, f := range prepare {
			f(c)
		}
		c.StartNodes()
	}
	p.create(partitions, configs)
	return p
}

func (p *pair) create(partitions int32, configs map[string]string) {
	created := false
	p.there.CreateTopicWith(p.topic, partitions, 1, configs, func() { created = true })
	p.await("the topic", func() bool { return created })
	p.RunFor(time.Second)
}

func (p *pair) await(what string, holds func() bool) {
	p.t.Helper()
	for end := p.Now + time.Minute; !holds() || p.Violation != nil; p.RunFor(50 * time.Millisecond) {
		if p.Violation != nil || p.Now > end {
			p.t.Fatalf("waiting for %s: %v\n%+v", what, p.Violation, p.reports())
		}
	}
}

func call[Req, Resp any](p *pair, c *extension.Call[Req, Resp], req Req) {
	p.t.Helper()
	if _, err := actortest.AwaitCall(p.here, c, req); err != nil {
		p.t.Fatalf("%s: %v", c.Name, err)
	}
}

func (p *pair) link(rate int64) {
	req := admincall.LinkCreateRequest{Name: "l", BytesPerSecond: rate}
	req.Source.Servers = p.source.Servers()
	call(p, admincall.LinkCreate, req)
}

// linkAsKafka creates a link that does not know that its source is Chronik.
func (p *pair) linkAsKafka() {
	body, err := json.Marshal(message.AlterLink{Name: "l", Create: &cluster.ClusterLink{
		Source: cluster.LinkSource{Servers: p.source.Servers()}, SourceID: p.source.Nodes[0].View().Image().ClusterID}})
	if err != nil {
		p.t.Fatal(err)
	}
	n := p.target.Nodes[0].Handle.Node
	n.Runtime.System.Root.Send(n.Metadata(),
		&message.MetaCommand{Kind: message.CmdAlterLink, Body: body, Deadline: n.Env.Clock.Now().Add(time.Minute)})
}

func (p *pair) pause(paused bool) {
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: &paused})
	p.RunFor(100 * time.Millisecond)
}

func (p *pair) restart(c *actortest.Cluster) {
	c.Nodes[0].Crash()
	c.StartNodes()
	p.there, p.here = p.source.NewClient("test"), p.target.NewClient("test")
	p.RunFor(3 * time.Second)
}

// produce writes a batch whose keys are the first bytes of the values. "a-" is a tombstone.
func (p *pair) produce(c *actortest.Client, partition int32, values ...string) kmsg.ProduceResponseTopicPartition {
	p.t.Helper()
	b := batch.NewBuilder(batch.Params{})
	for _, v := range values {
		value := []byte(v)
		if v[1:] == "-" {
			value = nil
		}
		b.Add(kafka.Timestamp(actortest.Epoch.Add(p.Now).UnixMilli()), []byte(v[:1]), value)
	}
	r, err := c.Await("", &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b.Build()}}}}})
	if err != nil {
		p.t.Fatal(err)
	}
	return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

func (p *pair) write(partition int32, values ...string) {
	p.t.Helper()
	if r := p.produce(p.there, partition, values...); r.ErrorCode != 0 {
		p.t.Fatalf("produce: %+v", r)
	}
}

func (p *pair) trim(partition int32, offset int64) {
	p.t.Helper()
	r, err := p.there.Await("", &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 3000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: offset}}}}})
	if err != nil || r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode != 0 {
		p.t.Fatalf("DeleteRecords: %+v, %v", r, err)
	}
}

func (p *pair) reports() []message.MirrorReport {
	node := p.target.Nodes[0].Handle.Node
	root, reply := node.Runtime.System.Root, &message.DescribeMirrorsReply{}
	pid := root.Spawn(node.Runtime.Props(actors.KindConnection, func() actor.Actor {
		return actor.ReceiveFunc(func(ctx actor.Context) {
			if r, ok := ctx.Message().(*message.DescribeMirrorsReply); ok {
				reply = r
			}
		})
	}))
	root.Send(node.Mirrors, &message.DescribeMirrors{ReplyTo: message.ReplyTo{PID: pid}, Link: "l"})
	p.RunFor(0)
	return reply.Partitions
}

func (p *pair) awaitEqual(partitions ...int32) {
	p.t.Helper()
	for _, i := range partitions {
		p.await("equal logs", func() bool { return reflect.DeepEqual(p.there.ReadLog(p.topic, i), p.here.ReadLog(p.topic, i)) })
	}
}

// awaitStop waits until partition 0 has stopped for a reason, at an offset.
func (p *pair) awaitStop(reason string, end kafka.Offset) {
	p.t.Helper()
	p.await(reason, func() bool {
		r := p.reports()
		return len(r) > 0 && r[0].Stopped && strings.Contains(r[0].Problem, reason) && r[0].Position.End == end && r[0].LagMs != 0
	})
}

// onFetch shows f the link's fetches.
func (p *pair) onFetch(f func(*kmsg.FetchRequest)) {
	p.source.Net.OnFrame = func(from, _ int, frame []byte) {
		if from == p.target.Nodes[0].ID && frame[1] == byte(kmsg.Fetch) {
			f(p.parseFetch(frame))
		}
	}
}

func (p *pair) parseFetch(frame []byte) *kmsg.FetchRequest {
	req := &kmsg.FetchRequest{Version: int16(frame[3])}
	if err := req.ReadFrom(frame[10+frame[9]+1:]); err != nil { // after the client id and the tags
		p.t.Error(err)
	}
	return req
}

// limitLevel sets the highest feature level of the nodes that start from now on.
func limitLevel(t *testing.T, level cluster.FeatureLevel) {
	f := cluster.FeatureOf(cluster.ChronikVersion)
	most := f.Max
	t.Cleanup(func() { f.Max = most })
	f.Max = int16(level)
}
