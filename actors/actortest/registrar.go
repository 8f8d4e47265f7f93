package actortest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

// typedTopic receives a record for most schemas after their registration. The record's value is the schema's text.
const typedTopic = "typed"

// Registrar is a few clients that register new schemas through any node, use them, and delete some. An id must never
// name two schemas, and every node must find an acknowledged schema, at once and at the end of the run.
type Registrar struct {
	w     *Workload
	think time.Duration
	count int
	named map[int32]string // text of every acknowledged schema, by id
	kept  map[int32]bool   // ids of the schemas that are never deleted
}

// NewRegistrar starts the clients. Each pauses for think between two schemas.
func NewRegistrar(w *Workload, think time.Duration) *Registrar {
	r := &Registrar{w: w, think: think, named: map[int32]string{}, kept: map[int32]bool{}}
	admin := w.c.NewClient("registrar")
	admin.CreateTopic(typedTopic, 1, int16(min(3, len(w.c.brokers()))), func() {
		for i := range 2 {
			r.register(w.c.NewClient(fmt.Sprint("registrar-", i)))
		}
		r.compact(admin)
	})
	return r
}

// askRegistry retries a registry request until it gets a final answer. It sends text as the body's "schema" field.
func (c *Client) askRegistry(addr func() string, method, path, text string, then func(schemaapi.Schema, *schemaapi.Error)) {
	req, _ := admincall.SchemaRegistry.Request(
		schemaapi.Request{Method: method, Path: path, Body: fmt.Appendf(nil, `{"schema":%q}`, text)})
	c.Ask(addr(), req, func(outer kmsg.Response, err error) {
		var r schemaapi.Response
		if err == nil {
			r, err = admincall.SchemaRegistry.Response(outer)
		}
		if err != nil || r.Status >= 500 {
			c.cluster.After(pause, func() { c.askRegistry(addr, method, path, text, then) })
			return
		}
		var s schemaapi.Schema
		_ = json.Unmarshal(r.Body, &s) // not every answer is a schema
		then(s, r.Err())
	})
}

func fixedSchema(name string) string {
	return `{"type":"fixed","name":"F","doc":"` + name + `","size":1}`
}

func (r *Registrar) register(client *Client) {
	if r.w.stopped {
		return
	}
	r.count++
	name, keep := fmt.Sprint("s", r.count), r.count%3 != 0
	text, subject := fixedSchema(name), "/subjects/"+name
	if keep {
		subject = fmt.Sprint("/subjects/shared-", r.count/20) // shared, so that compatibility checks race
	}
	next := func() { r.w.c.After(r.think, func() { r.register(client) }) }
	client.leader(typedTopic, 0, func(leader string) {
		client.askRegistry(client.anyBroker, "POST", subject+"/versions", text, func(s schemaapi.Schema, err *schemaapi.Error) {
			if old := r.named[s.ID]; err != nil || old != "" {
				r.w.c.Fail("registering %s: error %v, or id %d, which named %q", name, err, s.ID, old)
			}
			r.named[s.ID] = text
			if keep {
				r.kept[s.ID] = true
				r.use(client, leader, text)
				r.read(client, s.ID, next)
				return
			}
			client.askRegistry(client.anyBroker, "DELETE", subject, "", func(schemaapi.Schema, *schemaapi.Error) {
				client.askRegistry(client.anyBroker, "DELETE", subject+"?permanent=true", "",
					func(schemaapi.Schema, *schemaapi.Error) { next() })
			})
		})
	})
}

func (r *Registrar) read(client *Client, id int32, then func()) {
	client.askRegistry(client.anyBroker, "GET", fmt.Sprint("/schemas/ids/", id), "", func(s schemaapi.Schema, err *schemaapi.Error) {
		if s.Text != r.named[id] {
			r.w.c.Fail("id %d was acknowledged for %s, and now names %q (%v)", id, r.named[id], s.Text, err)
		}
		then()
	})
}

// use tries once to write a record.
func (r *Registrar) use(client *Client, leader, text string) {
	if leader == "" {
		return
	}
	record := batch.Record{Timestamp: kafka.Timestamp(Epoch.Add(r.w.c.Now).UnixMilli()), Value: []byte(text)}
	req := produceRequest(typedTopic, 0, batch.Build(batch.Params{}, []batch.Record{record}))
	req.TimeoutMillis = 1000
	client.Ask(leader, req, func(kmsg.Response, error) {})
}

// compact makes the registry's segments roll, so that they are compacted during a run.
func (r *Registrar) compact(admin *Client) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
		ResourceName: cluster.SchemasTopic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "segment.ms", Value: &r.w.c.Knobs.SegmentMillis}}}}
	admin.Ask(admin.anyBroker(), req, func(resp kmsg.Response, err error) {
		if !r.w.stopped && (err != nil || resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0) {
			r.w.c.After(5*pause, func() { r.compact(admin) })
		}
	})
}

func (r *Registrar) verify() {
	c := r.w.c
	client := c.NewClient("registrar-check")
	for _, id := range slices.Sorted(maps.Keys(r.kept)) {
		done := false
		r.read(client, id, func() { done = true })
		if !c.RunUntil(time.Minute, func() bool { return done }) {
			c.Fail("the schema registry does not answer for id %d", id)
			return
		}
	}
}

// examineSchemas checks that the point has the schema of each of its records.
func (p *point) examineSchemas() error {
	stored := string(bytes.Join(slices.Collect(maps.Values(p.latest(cluster.SchemasTopic))), nil))
	for _, r := range p.logs[topicPartition{typedTopic, 0}].records {
		if !strings.Contains(stored, string(r.Value)) {
			return fmt.Errorf("it lacks the schema %s of the record at offset %d", r.Value, r.Offset)
		}
	}
	return nil
}
