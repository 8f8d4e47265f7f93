// Serdes runs the Go serializers "confluent" or "franz". It answers the requests of
// cmd/internal/e2e/clients/serializer_test.go, one JSON line each. It is a module of its own because of its many dependencies.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type request struct {
	URLs                           []string
	CA, User, Password             string
	Topic, Format, Schema          string
	RefName, RefSubject, RefSchema string
	Descriptors                    []byte
	UseHeader                      bool
	record
}

type record struct {
	Value           json.RawMessage
	Payload, Header []byte
	Error           string
}

type order struct {
	Note     string            `json:"note" avro:"note"`
	Amount   int32             `json:"amount" avro:"amount"`
	Placed   string            `json:"placed" avro:"placed"`
	Tags     map[string]string `json:"tags" avro:"tags"`
	Customer struct {
		Name string `json:"name" avro:"name"`
	} `json:"customer" avro:"customer"`
}

func main() {
	library := map[string]func(request) record{"confluent": confluent, "franz": franz}[os.Args[1]]
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); in.More(); {
		var r request
		if err := in.Decode(&r); err != nil {
			log.Fatal(err)
		}
		check(out.Encode(answer(library, r)))
	}
}

func answer(library func(request) record, r request) (out record) {
	defer func() {
		if err := recover(); err != nil {
			out.Error = fmt.Sprint(err)
		}
	}()
	return library(r)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// message returns the value to serialize, or an empty one to deserialize into.
func (r request) message() any {
	if r.Payload != nil {
		r.Value = []byte("{}")
	}
	if r.Format != "PROTOBUF" {
		var o order
		check(json.Unmarshal(r.Value, &o))
		return &o
	}
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(r.Descriptors, &set))
	m := must(dynamicpb.NewTypes(must(protodesc.NewFiles(&set))).FindMessageByName("shop.Order")).New().Interface()
	check(protojson.Unmarshal(r.Value, m))
	return m
}

func decoded(message any) record {
	if m, ok := message.(proto.Message); ok {
		return record{Value: must(protojson.Marshal(m))}
	}
	return record{Value: must(json.Marshal(message))}
}
