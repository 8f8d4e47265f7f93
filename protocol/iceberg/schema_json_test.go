package iceberg

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestSchemaJSON(t *testing.T) {
	schema := Schema{ID: 2, Fields: []Field{
		{ID: 1, Name: "price", Doc: "net", Type: Type{Kind: Decimal, Precision: 9, Scale: 2}},
		{ID: 2, Name: "tags", Type: Type{Kind: Map, Fields: []Field{
			{ID: 4, Name: "key", Type: Type{Kind: String}},
			{ID: 5, Name: "value", Type: Type{Kind: List, Fields: []Field{{ID: 6, Name: "element", Type: Type{Kind: Int}}}}},
		}}},
		{ID: 3, Name: "none", Type: Type{Kind: Struct}},
	}}
	const want = `{"type":"struct","schema-id":2,"fields":[` +
		`{"id":1,"name":"price","required":false,"type":"decimal(9, 2)","doc":"net"},` +
		`{"id":2,"name":"tags","required":false,"type":{"type":"map","key-id":4,"key":"string","value-id":5,` +
		`"value":{"type":"list","element-id":6,"element":"int","element-required":false},"value-required":false}},` +
		`{"id":3,"name":"none","required":false,"type":{"type":"struct","fields":[]}}]}`
	data, err := json.Marshal(schema)
	if err != nil || string(data) != want {
		t.Fatalf("got %s, %v", data, err)
	}
	var back Schema
	if err := json.Unmarshal(data, &back); err != nil || !reflect.DeepEqual(back, schema) {
		t.Fatalf("got %+v, %v", back, err)
	}
	if last := schema.LastID(); last != 6 {
		t.Fatalf("last id is %d", last)
	}
	for _, bad := range []string{`"time"`, `7`, `null`, `{"type":"list","element":"int"}`, `{"type":"struct"}`,
		`{"type":"struct","fields":[{"id":1.5,"name":"a","type":"int"}]}`} {
		if json.Unmarshal([]byte(bad), new(Type)) == nil {
			t.Errorf("accepted %s", bad)
		}
	}
}
