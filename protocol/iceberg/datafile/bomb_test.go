package datafile

import (
	"bytes"
	"runtime"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/schema"
)

// TestTinyFieldsAreBounded: each occurrence of a Protobuf field takes memory, however small it is in the record.
func TestTinyFieldsAreBounded(t *testing.T) {
	for text, example := range map[string]string{"int32 a = 1;": `{"a":1}`, "repeated int32 a = 1;": `{"a":[1]}`} {
		r := registry{parse(t, schema.Protobuf, `syntax="proto3"; message M { `+text+` }`)}
		w := NewWriter(r.evolve(t, []batch.Record{{Value: r.frame(t, 1, example)}}), r.lookUp, 21<<20)
		data := append(schema.AppendPrefix(nil, schema.Protobuf, 1, nil), bytes.Repeat([]byte{8, 1}, 2<<20)...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := w.Add(0, &batch.Record{Key: data, Value: data})
		runtime.ReadMemStats(&after)
		f, _ := w.Close()
		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || f.BadRows != 1 || allocated > 20*uint64(len(data)) {
			t.Errorf("%s: %v, %d bad rows, %d MiB allocated", text, err, f.BadRows, allocated>>20)
		}
	}
}
