//go:build e2e

package bench

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/extension"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// orderConnections is the number of producers' connections, as with chronik-bench, which cannot send typed records.
const orderConnections = 16

// orderTopic is a topic of orders on a turn's only node.
type orderTopic struct {
	turn       *turnRun
	name       string
	id         [16]byte
	partitions int
	format     orderFormat
	prefix     []byte
	clients    []*kgo.Client
	sources    uint64

	records, bytes atomic.Int64 // acknowledged
}

func newOrderTopic(r *turnRun, format orderFormat, partitions int) *orderTopic {
	t := r.t
	o := &orderTopic{turn: r, name: notInFileNames.ReplaceAllString(r.name, "-"), partitions: partitions, format: format}
	e2e.CreateTopic(t, []string{r.broker.addr}, o.name, int32(partitions), 1, nil)
	for range orderConnections {
		cl := e2e.Client(t, []string{r.broker.addr})
		t.Cleanup(cl.Close)
		topics, err := kadm.NewClient(cl).ListTopics(e2e.Within(t), o.name)
		if err != nil {
			t.Fatal(err)
		}
		o.clients, o.id = append(o.clients, cl), topics[o.name].ID
	}
	if d := format.schema; d.Text != "" {
		answer, err := extension.Do(e2e.Within(t), o.clients[0], admincall.SchemaRegistry, schemaapi.Request{Method: http.MethodPost,
			Path: "/subjects/" + o.name + "-value/versions", Body: fmt.Appendf(nil, `{"schemaType":%q,"schema":%q}`, d.Type, d.Text)})
		var registered schemaapi.Schema
		if err != nil || answer.Status != http.StatusOK || json.Unmarshal(answer.Body, &registered) != nil {
			t.Fatalf("registering the schema: %v, %s", err, answer.Body)
		}
		o.prefix = schema.AppendPrefix(nil, d.Type, registered.ID, nil)
	}
	return o
}

func (o *orderTopic) megabytes() float64 { return float64(o.bytes.Load()) / 1e6 }

// table returns the zero value until the topic has one.
func (o *orderTopic) table() admincall.Table {
	t := o.turn.t
	list, err := extension.Do(t.Context(), o.clients[0], admincall.ListTables, admincall.ListTablesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, listed := range list.Tables {
		if listed.Table.Topic == o.name {
			return listed.Table
		}
	}
	return admincall.Table{}
}

func (o *orderTopic) newSource() *orderSource {
	o.sources++
	return &orderSource{format: o.format, prefix: o.prefix, random: rand.New(rand.NewPCG(o.sources, 0)),
		last: order{id: int64(o.sources) * 100_000_000}}
}

// send produces a batch over the ith connection, to the ith partition.
func (o *orderTopic) send(i int, raw []byte, records int) {
	t := o.turn.t
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{Topic: o.name, TopicID: o.id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: int32(i % o.partitions), Records: raw}}}}}
	resp, err := req.RequestWith(t.Context(), o.clients[i%len(o.clients)].Broker(o.turn.nodes[0].ID))
	if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Errorf("producing to %s: %v, %+v", o.name, err, resp)
		return
	}
	o.records.Add(int64(records))
	o.bytes.Add(int64(len(raw)))
}

// fill produces at least some bytes at full speed.
func (o *orderTopic) fill(bytes int64) {
	t := o.turn.t
	var producers sync.WaitGroup
	for i := range o.clients {
		source := o.newSource()
		producers.Go(func() {
			for sent := int64(0); sent*orderConnections < bytes && !t.Failed(); sent += orderBatchBytes {
				raw, records := source.next()
				o.send(i, raw, records)
			}
		})
	}
	producers.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// stream produces prebuilt batches in open loop, and returns the p99 in ms. The first half second does not count.
func (o *orderTopic) stream(mbPerSecond, seconds int) float64 {
	t, source, perSecond := o.turn.t, o.newSource(), mbPerSecond*1e6/orderBatchBytes
	count := perSecond/2 + perSecond*seconds
	batches := make([][]byte, count)
	records := make([]int, count)
	ms := make([]float64, count)
	for i := range count {
		batches[i], records[i] = source.next()
	}
	o.turn.profile("", seconds+1, func() {
		var sends sync.WaitGroup
		began := time.Now()
		for i := 0; i < count && !t.Failed(); i++ {
			due := began.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
			objectstore.Goroutines{}.Sleep(t.Context(), time.Until(due))
			sends.Go(func() {
				o.send(i, batches[i], records[i])
				ms[i] = time.Since(due).Seconds() * 1000
			})
		}
		sends.Wait()
	})
	if t.Failed() {
		t.FailNow()
	}
	counted := e2e.Sorted(ms[perSecond/2:])
	return counted[len(counted)*99/100]
}
