package registry

import (
	"strings"
	"sync"

	"github.com/klauspost/compress/s2"
)

// phrases seeds the compression dictionary with substrings common in canonical schemas, most of which are too short to
// compress on their own. Packed text is never stored or sent, so the phrases may change.
const phrases = "syntax = \"proto3\";\npackage com.;\n\nimport \"google/protobuf/timestamp.proto\";\n\noption java_package = \"" +
	";\n}\n\nmessage  {\n  string  = 1;\n  int64  = 2;\n  int32  = 3;\n  optional string  = 4;\n  repeated google.protobuf.Timestamp " +
	`{"$schema":"http://json-schema.org/draft-07/schema#","title":"","type":"object","properties":{"":{"type":"string"},"` +
	`":{"type":"integer"},"":{"type":"number"},"","description":"},"additionalProperties":false,"required":["` +
	`{"type":"record","name":"","namespace":"com.","doc":"","fields":[{"name":"","type":"string"},{"name":"` +
	`","type":"long"},{"name":"","type":"int"},{"name":"","type":"double"},{"name":"","type":"boolean","default":false},{"name":"` +
	`","type":["null","string"],"default":null},{"name":"","type":["null","long"],"default":null},{"name":"` +
	`","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"","type":{"type":"enum","name":"","symbols":["` +
	`","type":{"type":"bytes","logicalType":"decimal","precision":","type":{"type":"array","items":{"type":"map","values":`

// dictionary returns the compression dictionary. It contains the phrases both verbatim and JSON-escaped, as in a response.
var dictionary = sync.OnceValue(func() *s2.Dict {
	quoted := strings.NewReplacer(`"`, `\"`, "\n", `\n`).Replace(phrases)
	return s2.MakeDict([]byte(`{"guid":"","schemaType":"AVRO","schema":"`+quoted+phrases), nil)
})

// pack compresses a schema's text, which accounts for most of its memory. Equal texts give equal results.
func pack(text []byte) string {
	var scratch [4 << 10]byte
	return string(dictionary().Encode(scratch[:], text)) //nolint:staticcheck // its successor has no dictionaries
}

func unpack(packed string) []byte {
	var scratch [1 << 10]byte
	text, err := dictionary().Decode(nil, append(scratch[:0], packed...))
	if err != nil {
		panic("BUG: a schema does not unpack: " + err.Error())
	}
	return text
}
