//go:build e2e

package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// validationLoad sends one batch of about 16 KB to a topic again and again.
type validationLoad struct {
	topic   string
	id      [16]byte
	batch   []byte
	bytes   int
	seconds float64 // of the node's CPU
}

// TestValidationCost compares a node's CPU time for the same batches with and without validation, in short turns.
// It writes up to 5 GB.
func TestValidationCost(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	n := e2e.StartStandalone(t)
	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	avro := schema.Definition{Type: schema.Avro, Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
		{"name":"note","type":"string"},{"name":"price","type":"double"},{"name":"tags","type":{"type":"array","items":"string"}}]}`}
	proto := schema.Definition{Type: schema.Protobuf,
		Text: `syntax = "proto3"; message Order { int64 id = 1; string note = 2; double price = 3; repeated string tags = 4; }`}
	off, ids := newValidationLoad(t, n, cl, "", avro, 1), newValidationLoad(t, n, cl, "id", avro, 1)
	payloads := []*validationLoad{newValidationLoad(t, n, cl, "payload", avro, 1), newValidationLoad(t, n, cl, "payload", proto, 2)}
	for round, began := 0, time.Now(); time.Since(began) < 35*time.Second && round < 30 && !t.Failed(); round++ {
		turns := []*validationLoad{off, ids, ids, off, payloads[0]}
		if round%2 == 1 {
			turns = []*validationLoad{ids, off, off, ids, payloads[1]}
		}
		for _, l := range turns {
			l.run(t, n, cl)
		}
	}
	extra := 100 * (ids.perMB()/off.perMB() - 1)
	t.Logf("id checks: %+.1f %% of %.2f ms of CPU per MB, over %d MB", extra, 1000*off.perMB(), off.bytes/1e6)
	if extra >= 5 {
		t.Error("id checks must cost under 5 %")
	}
	for _, l := range payloads {
		cost := l.perMB() - off.perMB()
		t.Logf("%s: %.0f MB per second of additional CPU", l.topic, 1/cost)
		if cost > 1.0/100 {
			t.Errorf("%s must reach 100 MB/s", l.topic)
		}
	}
}

func newValidationLoad(t *testing.T, n *e2e.Node, cl *kgo.Client, level string, d schema.Definition, id int32) *validationLoad {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l := &validationLoad{topic: fmt.Sprint(d.Type, "-", level)}
	configs := map[string]*string{}
	if level != "" {
		configs[config.ValidateValues], configs[config.ValidationLevel] = new("true"), &level
	}
	e2e.CreateTopic(t, []string{n.Addr}, l.topic, 1, 1, configs)
	topics, err := kadm.NewClient(cl).ListTopics(e2e.Within(t), l.topic)
	must(err)
	l.id = topics[l.topic].ID
	_, err = extension.Do(e2e.Within(t), cl, admincall.SchemaRegistry, schemaapi.Request{Method: "POST",
		Path: "/subjects/" + l.topic + "-value/versions", Body: fmt.Appendf(nil, `{"schemaType":%q,"schema":%q}`, d.Type, d.Text)})
	must(err)
	s, err := schema.Parse(d, nil)
	must(err)
	payload, err := s.Encode(nil, []byte(`{"id":123456789,"note":"`+strings.Repeat("x", 60)+`","price":9.5,"tags":["gift","express","paid"]}`))
	must(err)
	record := batch.Record{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Value: append(schema.AppendPrefix(nil, d.Type, id, nil), payload...)}
	l.batch = batch.Build(batch.Params{}, slices.Repeat([]batch.Record{record}, 150))
	return l
}

func (l *validationLoad) perMB() float64 { return l.seconds / float64(l.bytes) * 1e6 }

func (l *validationLoad) run(t *testing.T, n *e2e.Node, cl *kgo.Client) {
	const inFlight, requests = 32, 60
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	before := e2e.CPU(t, n.Cmd.Process.Pid)
	var senders sync.WaitGroup
	for range inFlight {
		senders.Go(func() {
			req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30000, Topics: []kmsg.ProduceRequestTopic{{
				Topic: l.topic, TopicID: l.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: l.batch}}}}}
			for range requests {
				if resp, err := req.RequestWith(ctx, cl.Broker(n.ID)); err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
					t.Errorf("%s: %v, %+v", l.topic, err, resp)
					return
				}
			}
		})
	}
	senders.Wait()
	l.seconds += float64(e2e.CPU(t, n.Cmd.Process.Pid)-before) / 100
	l.bytes += inFlight * requests * len(l.batch)
}
