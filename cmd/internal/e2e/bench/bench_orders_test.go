//go:build e2e

package bench

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
)

// Each value has about orderBytes, and each batch orderBatchBytes.
const orderBytes, orderBatchBytes = 200, 50_000

// order is a record with the usual kinds of data: a counter, a time, ids, and text of few and of many values.
type order struct {
	id, at, customer int64
	price            float64
	status           string
	tags             []string
	note             []byte
}

// orderFormat encodes orders by hand, since Schema.Encode would take longer than the node.
type orderFormat struct {
	name   string
	schema schema.Definition // without a text if there is none
	encode func(dst []byte, o *order) []byte
}

var (
	avroOrders = orderFormat{"Avro", schema.Definition{Type: schema.Avro, Text: `{"type":"record","name":"Order","fields":[
		{"name":"id","type":"long"},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"customer","type":"long"},{"name":"price","type":"double"},{"name":"status","type":"string"},
		{"name":"tags","type":{"type":"array","items":"string"}},{"name":"note","type":["null","string"]}]}`}, appendAvroOrder}
	protobufOrders = orderFormat{"Protobuf", schema.Definition{Type: schema.Protobuf, Text: `syntax = "proto3";
		message Order { int64 id = 1; int64 at = 2; int64 customer = 3; double price = 4; string status = 5;
		repeated string tags = 6; string note = 7; }`}, appendProtobufOrder}
	jsonOrders = orderFormat{"JSON Schema", schema.Definition{Type: schema.JSON, Text: `{"type":"object","properties":{
		"id":{"type":"integer"},"at":{"type":"integer"},"customer":{"type":"integer"},"price":{"type":"number"},
		"status":{"type":"string"},"tags":{"type":"array","items":{"type":"string"}},"note":{"type":"string"}}}`}, appendJSONOrder}
	plainOrders = orderFormat{name: "No schema", encode: appendJSONOrder}
)

func appendAvroOrder(b []byte, o *order) []byte {
	for _, n := range []int64{o.id, o.at, o.customer} {
		b = binary.AppendVarint(b, n)
	}
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(o.price))
	b = append(binary.AppendVarint(b, int64(len(o.status))), o.status...)
	b = binary.AppendVarint(b, int64(len(o.tags)))
	for _, tag := range o.tags {
		b = append(binary.AppendVarint(b, int64(len(tag))), tag...)
	}
	b = append(b, 0, 2) // the end of the array, and the union's second branch
	return append(binary.AppendVarint(b, int64(len(o.note))), o.note...)
}

func appendProtobufOrder(b []byte, o *order) []byte {
	for i, n := range []int64{o.id, o.at, o.customer} {
		b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), uint64(n))
	}
	b = protowire.AppendFixed64(protowire.AppendTag(b, 4, protowire.Fixed64Type), math.Float64bits(o.price))
	b = protowire.AppendString(protowire.AppendTag(b, 5, protowire.BytesType), o.status)
	for _, tag := range o.tags {
		b = protowire.AppendString(protowire.AppendTag(b, 6, protowire.BytesType), tag)
	}
	return protowire.AppendBytes(protowire.AppendTag(b, 7, protowire.BytesType), o.note)
}

func appendJSONOrder(b []byte, o *order) []byte {
	return fmt.Appendf(b, `{"id":%d,"at":%d,"customer":%d,"price":%.2f,"status":"%s","tags":["%s"],"note":"%s"}`,
		o.id, o.at, o.customer, o.price, o.status, strings.Join(o.tags, `","`), o.note)
}

// orderWords are those of notes. The first few are also statuses and tags.
var orderWords = func() []string {
	random, words := rand.New(rand.NewPCG(1, 1)), make([]string, 5000)
	for i := range words {
		for range 3 + random.IntN(7) {
			words[i] += string(rune('a' + random.IntN(26)))
		}
	}
	return words
}()

// orderSource makes batches of orders that never repeat, so that Parquet does not compress them unduly.
type orderSource struct {
	format orderFormat
	prefix []byte // with the schema's id
	random *rand.Rand
	last   order
}

// next returns a batch and the number of its records.
func (s *orderSource) next() (raw []byte, records int) {
	b, o, now := batch.NewBuilder(batch.Params{}), &s.last, time.Now().UnixMilli()
	b.Grow(orderBatchBytes + 2*orderBytes)
	value := append(make([]byte, 0, 2*orderBytes), s.prefix...)
	var key []byte
	for b.Size() < orderBatchBytes {
		o.id++
		o.at = now - s.random.Int64N(60_000)
		o.customer = s.random.Int64N(1_000_000)
		o.price = float64(s.random.IntN(100_000)) / 100
		o.status = orderWords[s.random.IntN(5)]
		o.tags, o.note = o.tags[:0], o.note[:0]
		for range 1 + s.random.IntN(3) {
			o.tags = append(o.tags, orderWords[s.random.IntN(50)])
		}
		// The note fills the record up, give or take 20 bytes.
		room := orderBytes - len(s.format.encode(value, o)) - 24 + s.random.IntN(41)
		for len(o.note) < room {
			word := orderWords[s.random.IntN(1+s.random.IntN(len(orderWords)))] // early words are more frequent
			o.note = append(append(o.note, word...), ' ')
		}
		key = strconv.AppendInt(key[:0], o.customer, 10)
		b.Add(kafka.Timestamp(now), key, s.format.encode(value, o))
	}
	records = b.Count()
	return b.Build(), records
}
