package actortest

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const validatedTopic = "validated"

// validatedProducer writes to a topic with schema validation. Each round pipelines a record of a new schema, an invalid
// one, and a tombstone. Only the invalid one may be refused for good, it is never stored, and none overtakes another.
type validatedProducer struct {
	w      *Workload
	client *Client
	rounds int
}

func startValidatedProducer(w *Workload) {
	p := &validatedProducer{w: w, client: w.c.NewClient(validatedTopic)}
	configs := map[string]string{config.ValidateValues: "true", config.ValidationLevel: []string{"id", "payload"}[w.c.Seed/2%2]}
	p.client.CreateTopicWith(validatedTopic, 1, int16(min(3, len(w.c.brokers()))), configs, p.round)
}

func (p *validatedProducer) round() {
	if p.w.stopped {
		return
	}
	p.rounds++
	path, text := "/subjects/"+validatedTopic+"-value/versions", fixedSchema(fmt.Sprint("v", p.rounds))
	p.client.askRegistry(p.client.anyBroker, "POST", path, text, func(s schemaapi.Schema, err *schemaapi.Error) {
		if err != nil {
			p.w.c.Fail("registering %s: %v", text, err)
			return
		}
		p.client.leader(validatedTopic, 0, func(addr string) { p.produce(addr, s.ID) })
	})
}

func (p *validatedProducer) produce(addr string, id int32) {
	c, newest := p.w.c, int64(-1)
	if addr == "" {
		c.After(5*pause, p.round)
		return
	}
	for i, value := range [][]byte{Framed(id, "x"), Framed(-id, "x"), nil} {
		p.client.Ask(addr, c.validatedRequest(nil, value), func(resp kmsg.Response, err error) {
			if value == nil {
				c.After(5*pause, p.round)
			}
			if err != nil {
				return
			}
			got := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			switch code, valid := kerror.Code(got.ErrorCode), i != 1; {
			case valid && code == kerror.InvalidRecord, code == kerror.None && (!valid || got.BaseOffset <= newest):
				c.Fail("schema validation: value %q got %v and offset %d, after offset %d", value, code, got.BaseOffset, newest)
			case code == kerror.None:
				newest = got.BaseOffset
			}
		})
	}
}

// Framed prefixes an Avro payload with its schema id.
func Framed(id int32, payload string) []byte {
	return append(schema.AppendPrefix(nil, schema.Avro, id, nil), payload...)
}

// validatedRequest builds a produce request with one batch per value, all for the same partition.
func (c *Cluster) validatedRequest(producer *batch.Producer, values ...[]byte) *kmsg.ProduceRequest {
	topic := kmsg.ProduceRequestTopic{Topic: validatedTopic}
	for _, value := range values {
		records := []batch.Record{{Timestamp: kafka.Timestamp(Epoch.Add(c.Now).UnixMilli()), Value: value}}
		topic.Partitions = append(topic.Partitions,
			kmsg.ProduceRequestTopicPartition{Records: batch.Build(batch.Params{Producer: producer}, records)})
	}
	return &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{topic}}
}
