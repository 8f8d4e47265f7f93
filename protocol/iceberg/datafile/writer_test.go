package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
)

// registry has schemas with the ids 1, 2 and so on. The last one is the latest.
type registry []*schema.Schema

func parse(t testing.TB, typ schema.Type, text string) *schema.Schema {
	t.Helper()
	s, err := schema.Parse(schema.Definition{Type: typ, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func avroRecord(t testing.TB, fields string) *schema.Schema {
	return parse(t, schema.Avro, `{"type":"record","name":"R","fields":[`+fields+`]}`)
}

func (r registry) lookUp(ref Ref) (Known, bool) {
	for i, s := range r {
		id := int32(i + 1)
		byGUID := ref.ID == 0 && ref.GUID == s.Canonical().GUID()
		if ref.ID == id || byGUID || (ref.Latest && i == len(r)-1) {
			return Known{ID: id, Schema: s}, true
		}
	}
	return Known{}, true
}

func (r registry) frame(t testing.TB, id int32, text string) []byte {
	t.Helper()
	payload, err := r[id-1].Encode(nil, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return append(schema.AppendPrefix(nil, r[id-1].Type(), id, nil), payload...)
}

// evolve returns the table's schema after it has got the columns for the records.
func (r registry) evolve(t testing.TB, records []batch.Record) iceberg.Schema {
	t.Helper()
	s := BaseSchema()
	w := NewWriter(s, r.lookUp, 1)
	for i := range records {
		if lacking, ok := errors.AsType[*ColumnsError](w.Add(0, &records[i])); ok {
			s, _ = Evolve(s, lacking.Shape)
			w = NewWriter(s, r.lookUp, 1)
		}
	}
	return s
}

func (r registry) write(t testing.TB, records ...batch.Record) (File, []datafiletest.Row) {
	t.Helper()
	w := NewWriter(r.evolve(t, records), r.lookUp, 1<<20)
	for i := range records {
		if err := w.Add(7, &records[i]); err != nil {
			t.Fatal(err)
		}
	}
	f := closeFile(t, w)
	rows := readAll(t, f.Data)
	if len(rows) != len(records) {
		t.Fatalf("%d rows for %d records", len(rows), len(records))
	}
	return f, rows
}

// describe lists the columns with values, except those of the position.
func describe(r datafiletest.Row) string {
	var parts []string
	for path, entries := range r.Leaves {
		var values []any
		for _, v := range entries {
			values = append(values, modelOf(v))
		}
		position := path == "kafka_partition" || path == "kafka_offset" || path == "kafka_timestamp"
		if path == "value" {
			path = "typed"
		}
		switch path = strings.TrimPrefix(path, "kafka_"); {
		case position || (len(values) == 1 && values[0] == nil):
		case path == "error" || strings.HasSuffix(path, "_bytes"):
			parts = append(parts, path)
		default:
			parts = append(parts, fmt.Sprintf("%s=%v", strings.Replace(path, ".list.element", "", 1), values))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func TestRecords(t *testing.T) {
	r := registry{
		avroRecord(t, `{"name":"tags","type":{"type":"array","items":"string"}},
			{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":2}}`),
		parse(t, schema.Avro, `"long"`),
		parse(t, schema.Protobuf, `syntax="proto3"; message M { int32 n = 1; }`),
		avroRecord(t, `{"name":"unused","type":"string"}`),
		parse(t, schema.JSON, `{"type":"object","properties":{"city":{"type":"string"}}}`),
	}
	order := r.frame(t, 1, `{"tags":["a","b"],"price":5}`)
	guid := func(key string, s *schema.Schema) []batch.RecordHeader {
		return []batch.RecordHeader{{Key: key, Value: schema.AppendHeader(nil, s.Type(), s.Canonical().GUID(), nil)}}
	}
	cases := []struct {
		batch.Record
		want string
	}{
		{batch.Record{}, ""},
		{batch.Record{Key: []byte{}, Value: []byte{}}, "key=[] value=[]"},
		{batch.Record{Key: []byte("é"), Value: []byte("\xff")}, "key=[é] value_bytes"},
		{batch.Record{Value: order}, "price=[5] schema_id=[1] tags=[a b]"},
		{batch.Record{Value: order[:len(order)-1]}, "error schema_id=[1] value_bytes"},
		{batch.Record{Value: append(bytes.Clone(order[:len(order)-1]), 100)}, "error schema_id=[1] tags=[a b] value_bytes"},
		{batch.Record{Value: order[5:], Headers: guid(schema.ValueHeader, r[0])}, "price=[5] schema_id=[1] tags=[a b]"},
		{batch.Record{Headers: guid(schema.ValueHeader, r[0])}, ""},
		{batch.Record{Value: []byte("x"), Headers: guid(schema.ValueHeader, parse(t, schema.Avro, `"int"`))}, "error value=[x]"},
		{batch.Record{Value: []byte("x"), Headers: []batch.RecordHeader{{Key: schema.ValueHeader, Value: []byte("?")}}}, "error value=[x]"},
		{batch.Record{Value: []byte{0, 0, 0, 0, 99, 1}}, "error schema_id=[99] value_bytes"},
		{batch.Record{Value: []byte{0, 0, 0, 0, 4, 100}}, "error schema_id=[4] value_bytes"},
		{batch.Record{Key: r.frame(t, 2, "12"), Value: r.frame(t, 2, "13")}, "key=[12] key_bytes schema_id=[2] typed=[13]"},
		{batch.Record{Key: []byte{24}, Headers: guid(schema.KeyHeader, r[1])}, "key=[12] key_bytes"},
		{batch.Record{Key: []byte{0, 0, 0, 0, 0, 0, 0, 5}}, "key_bytes"},
		{batch.Record{Key: []byte{0, 0, 0, 0, 99, 0, 0, 5}}, "key_bytes"},
		{batch.Record{Key: []byte{0, 0, 0, 0, 2, 0, 0, 5}}, "key_bytes"},
		{batch.Record{Value: r.frame(t, 3, `{"n":4}`)}, "n=[4] schema_id=[3]"},
		{batch.Record{Value: append(r.frame(t, 3, `{"n":4}`), 0x10, 1)}, "n=[4] schema_id=[3] value_bytes"},
		{batch.Record{Value: []byte(` {"city":"Ulm"}`)}, "city=[Ulm] schema_id=[5]"},
		{batch.Record{Value: []byte(`{"city":"Ulm","x":1}`)}, `city=[Ulm] schema_id=[5] value=[{"city":"Ulm","x":1}]`},
		{batch.Record{Value: []byte(`{"city":1}`)}, `error schema_id=[5] value=[{"city":1}]`},
		{batch.Record{Value: []byte(`hello`)}, `value=[hello]`},
	}
	var records []batch.Record
	for _, c := range cases {
		records = append(records, c.Record)
	}
	f, rows := r.write(t, records...)
	bad := int64(0)
	for i, row := range rows {
		delete(row.Leaves, "kafka_headers.list.element.key")
		delete(row.Leaves, "kafka_headers.list.element.value")
		c := cases[i]
		raw := row.Value != nil || row.SchemaID == 0
		if got := describe(row); got != c.want || !sameBytes(row.Key, c.Key) || (raw && !sameBytes(row.Value, c.Value)) {
			t.Errorf("case %d: got %s (%s), want %s", i, got, row.Error, c.want)
		}
		if row.Error != "" {
			bad++
		}
	}
	if _, added := rows[0].Leaves["unused"]; added || f.BadRows != bad {
		t.Errorf("columns for an invalid value: %v; %d bad rows, want %d", added, f.BadRows, bad)
	}
}

func TestTopicWithoutSchemas(t *testing.T) {
	f, rows := registry{}.write(t, batch.Record{Value: []byte{0, 0, 1, 2, 3, 4, 5, 6}}, batch.Record{Value: []byte(`{}`)})
	if got := describe(rows[0]) + ", " + describe(rows[1]); got != "value_bytes, value=[{}]" || f.BadRows != 0 {
		t.Error(got, f.BadRows)
	}
}

func TestPositionAndHeaders(t *testing.T) {
	headers := []batch.RecordHeader{{Key: "b", Value: []byte("1")}, {Key: "\xff"}, {Key: "b", Value: []byte{}}}
	_, rows := registry{}.write(t, batch.Record{Offset: 9, Timestamp: maxTimestamp, Headers: headers},
		batch.Record{Timestamp: -1}, batch.Record{Timestamp: maxTimestamp + 1}, batch.Record{Timestamp: math.MaxInt64})
	r := rows[0]
	if got := describe(r); r.Partition != 7 || r.Offset != 9 || r.Timestamp != maxTimestamp ||
		got != "headers.key=[b \uFFFD b] headers.value=[1 <nil> ]" {
		t.Errorf("%+v: %s", r, got)
	}
	for _, r := range rows[1:] {
		if !r.Leaves["kafka_timestamp"][0].IsNull() {
			t.Errorf("timestamp %d", r.Timestamp)
		}
	}
}

func TestUnreadable(t *testing.T) {
	w := NewWriter(BaseSchema(), nil, 1)
	_ = w.AddUnreadable(1, &batch.Record{Offset: 2, Timestamp: 3}, "x"+strings.Repeat("é", 5000))
	f := closeFile(t, w)
	r := readAll(t, f.Data)[0]
	if describe(r) != "error" || r.Offset != 2 || r.Timestamp != 3 || !strings.HasSuffix(r.Error, "é\uFFFD...") || f.BadRows != 1 {
		t.Errorf("%+v", r)
	}
}

func TestAddAsksForWhatIsMissing(t *testing.T) {
	r := registry{parse(t, schema.Avro, `"long"`), parse(t, schema.Avro, `"string"`)}
	answered := map[Ref]bool{}
	w := NewWriter(BaseSchema(), func(ref Ref) (Known, bool) {
		if !answered[ref] {
			return Known{}, false
		}
		return r.lookUp(ref)
	}, 1)
	record := &batch.Record{Key: r.frame(t, 1, "1"), Value: r.frame(t, 2, `"a"`)}
	ask := func(record *batch.Record, want Ref) {
		if e, ok := errors.AsType[*UnresolvedError](w.Add(0, record)); !ok || e.Ref != want {
			t.Fatalf("got %v, want %v", e, want)
		}
		answered[want] = true
	}
	ask(record, Ref{ID: 1, OfKey: true})
	ask(record, Ref{ID: 2})
	ask(&batch.Record{Value: []byte("[]")}, Ref{Latest: true})
	if _, ok := errors.AsType[*ColumnsError](w.Add(0, record)); !ok || w.Rows() != 0 || w.Full() {
		t.Fatal("a row was added")
	}
	if err := w.Add(0, &batch.Record{Value: []byte("text")}); err != nil {
		t.Fatal(err)
	}
	if rows := readAll(t, closeFile(t, w).Data); len(rows) != 1 || describe(rows[0]) != "value=[text]" {
		t.Errorf("%+v", rows)
	}
}

func wideFields(prefix string, n int, typ string) string {
	var fields []string
	for i := range n {
		fields = append(fields, fmt.Sprintf(`{"name":"%s%d","type":%s}`, prefix, i, typ))
	}
	return strings.Join(fields, ",")
}

func TestTooLarge(t *testing.T) {
	suite.Require(t, suite.Integration)
	list := func(fields string) *schema.Schema {
		return parse(t, schema.Avro, `{"type":"array","items":["null",{"type":"record","name":"R","fields":[`+fields+`]}]}`)
	}
	r := registry{list(wideFields("a", maxColumns-baseLeaves, `"int"`)), list(wideFields("b", 1, `"int"`)),
		list(wideFields("a", maxColumns+1, `"int"`))}
	_, rows := r.write(t, batch.Record{Value: r.frame(t, 1, `[null]`)}, batch.Record{Value: r.frame(t, 2, `[]`)},
		batch.Record{Value: r.frame(t, 3, `[]`)}, batch.Record{Value: r.frame(t, 1, "["+strings.Repeat("null,", 10000)+"null]")})
	for i, want := range []string{"", "more than 1000 columns", "more than 1000 columns", errExpansion.Error()} {
		if got := rows[i].Error; !strings.Contains(got, want) || (got == "") != (want == "") || len(rows[i].Leaves["value.list.element.a0"]) != 1 {
			t.Errorf("row %d: %q", i, got)
		}
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestLimitBoundsFileAndMemory(t *testing.T) {
	const limit, wide = 1 << 20, maxColumns - baseLeaves
	random := rand.NewChaCha8([32]byte{})
	noise := func(n int) []byte {
		b := make([]byte, n)
		_, _ = random.Read(b)
		return b
	}
	r := registry{avroRecord(t, wideFields("a", wide, `"bytes"`))}
	prefix := schema.AppendPrefix(nil, schema.Avro, 1, nil)
	for name, value := range map[string]func(i int) []byte{
		"noise":          func(int) []byte { return append([]byte{1}, noise(1000)...) },
		"wide, constant": func(int) []byte { return slices.Concat(prefix, make([]byte, wide)) },
		"wide, each column in turn": func(i int) []byte {
			return slices.Concat(prefix, make([]byte, i%wide), []byte{0x80, 0x80, 0x01}, make([]byte, 8192+wide-1-i%wide))
		},
	} {
		s := r.evolve(t, []batch.Record{{Value: value(0)}})
		before := liveHeap()
		w := NewWriter(s, r.lookUp, limit)
		for i := 0; !w.Full(); i++ {
			if err := w.Add(0, &batch.Record{Offset: kafka.Offset(i), Value: value(i)}); err != nil {
				t.Fatal(err)
			}
		}
		used := liveHeap() - before
		if f := closeFile(t, w); used > 2*limit || f.Stats.Size < limit/2 || f.Stats.Size > limit*5/4 || f.BadRows > 0 {
			t.Errorf("%s: %d bytes of memory for a file of %d with %d bad rows", name, used, f.Stats.Size, f.BadRows)
		}
	}
}

func TestKeysWithDoubtfulSchemasAreCounted(t *testing.T) {
	r := registry{parse(t, schema.Avro, `"long"`)}
	for reason, k := range map[string]Known{ambiguousID: {Ambiguous: true}, conflictingID: {Conflict: true}} {
		k.ID, k.Schema = 1, r[0]
		w := NewWriter(BaseSchema(), func(Ref) (Known, bool) { return k, true }, 1)
		if err := w.Add(0, &batch.Record{Key: r.frame(t, 1, "1")}); err != nil {
			t.Fatal(err)
		}
		if got := w.Reasons(); got["key "+reason] != 1 {
			t.Errorf("got %v, want a key with %q", got, reason)
		}
	}
}
