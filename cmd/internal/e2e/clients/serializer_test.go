//go:build e2e

package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"chronik/cmd/internal/e2e"
)

// serializer is a process with one library's serializers. It reads a serdeRequest and writes a serdeRecord, each as a
// line of JSON, and caches no schemas between requests.
type serializer struct {
	name     string
	requests *json.Encoder
	answers  *json.Decoder
}

// serdeRequest asks to deserialize its Payload or, without one, to register its schemas and serialize its Value.
type serdeRequest struct {
	registryLogin
	orderSchema
	serdeRecord
	UseHeader bool // the GUID in a header replaces the id in the payload
}

type registryLogin struct {
	URLs               []string
	CA, User, Password string
}

type serdeRecord struct {
	Value           *order
	Payload, Header []byte
	Error           string
}

type order struct {
	Note     string            `json:"note"`
	Amount   int               `json:"amount"`
	Placed   string            `json:"placed"`
	Tags     map[string]string `json:"tags"`
	Customer map[string]string `json:"customer"`
}

func startSerializer(t *testing.T, name, program, arg string) *serializer {
	e2e.Needs(t, program)
	check := e2e.CommandLine{T: t}.Must
	cmd := exec.CommandContext(t.Context(), program, arg)
	cmd.Dir, cmd.Stderr = filepath.Join(e2e.Root(), "testdata", "clients"), t.Output()
	in, err := cmd.StdinPipe()
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return &serializer{name, json.NewEncoder(in), json.NewDecoder(out)}
}

func (s *serializer) call(r serdeRequest) (answer serdeRecord) {
	err := s.requests.Encode(r)
	if err == nil {
		err = s.answers.Decode(&answer)
	}
	if err != nil {
		answer.Error = err.Error()
	}
	return answer
}

func scriptSerializers(t *testing.T) []*serializer {
	e2e.Needs(t, "python3")
	if _, err := os.Stat(filepath.Join(e2e.Root(), "testdata/clients/node_modules/@confluentinc/schemaregistry")); err != nil {
		e2e.Unavailable(t, "Confluent's JavaScript serializers are not installed")
	}
	if exec.Command("python3", "-c", "import confluent_kafka, fastavro").Run() != nil {
		e2e.Unavailable(t, "Confluent's Python serializers are not installed")
	}
	return []*serializer{startSerializer(t, "Python", "python3", "serializers.py"),
		startSerializer(t, "JavaScript", "node", "serializers.js")}
}

func goSerializers(t *testing.T) []*serializer {
	e2e.Needs(t, "gcc")
	program := filepath.Join(e2e.Root(), ".cache", "e2e", "serdes")
	build := exec.Command("go", "build", "-C", filepath.Join(e2e.Root(), "testdata", "serdes"), "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=1") // Confluent's serializers import librdkafka
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the Go serializers: %v\n%s", err, out)
	}
	return []*serializer{startSerializer(t, "Confluent Go", program, "confluent"), startSerializer(t, "franz-go", program, "franz")}
}

// orderSchema describes an order, and refers to the schema of its customer.
type orderSchema struct {
	Topic, Format, Schema          string
	RefName, RefSubject, RefSchema string
	Descriptors                    []byte // a FileDescriptorSet, in place of generated code
}

// newOrderSchema returns a schema that is new for each round, since the subject of its reference is.
func newOrderSchema(t *testing.T, format string, round int) orderSchema {
	s := orderSchema{Format: format, Topic: fmt.Sprintf("shop-%s-%d", strings.ToLower(format), round)}
	s.RefSubject = s.Topic + "/customer"
	switch format {
	case "AVRO":
		s.RefName = "people.Customer"
		s.RefSchema = `{"type": "record", "name": "people.Customer", "fields": [{"name": "name", "type": "string"}]}`
		s.Schema = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [
			{"name": "note", "type": "string", "default": ""}, {"name": "amount", "type": {"type": "int"}},
			{"name": "placed", "type": "string"}, {"name": "tags", "type": {"type": "map", "values": "string"}},
			{"name": "customer", "type": "people.Customer"}]}`
	case "JSON":
		s.RefName = "customer.json"
		s.RefSchema = `{"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]}`
		s.Schema = `{"title": "Order", "type": "object", "additionalProperties": false, "properties": {
			"note": {"type": "string"}, "amount": {"type": "integer"}, "placed": {"type": "string"},
			"tags": {"type": "object"}, "customer": {"$ref": "customer.json"}}}`
	case "PROTOBUF":
		s.RefSubject += ".proto"
		s.RefName = s.RefSubject
		s.RefSchema = `syntax = "proto3"; package people; message Customer { string name = 1; }`
		s.Schema = `syntax = "proto3"; package shop;
			import "google/protobuf/timestamp.proto"; import "` + s.RefName + `";
			option go_package = "example.com/shop";
			message Refund { enum Reason { OTHER = 0; } oneof cause { Reason known_reason = 1; string free_text = 2; } }
			message Order { // not the first message, so records carry its index
				optional string note = 1; int32 amount = 2; google.protobuf.Timestamp placed = 3;
				map<string, string> tags = 4; people.Customer customer = 5; }`
		s.Descriptors = s.compile(t)
	}
	return s
}

func (s orderSchema) compile(t *testing.T) []byte {
	sources := protocompile.SourceAccessorFromMap(map[string]string{"order.proto": s.Schema, s.RefName: s.RefSchema})
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})}
	files, err := c.Compile(t.Context(), "google/protobuf/timestamp.proto", s.RefName, "order.proto")
	if err != nil {
		t.Fatal(err)
	}
	var set descriptorpb.FileDescriptorSet
	for _, f := range files {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(f))
	}
	b, err := proto.Marshal(&set)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
