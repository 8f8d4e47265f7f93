package validation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

type fakeRegistry struct {
	entries map[registrycall.Key]*registrycall.Entry
	asked   int
}

func (f *fakeRegistry) get(k registrycall.Key) *registrycall.Entry {
	f.asked++
	return f.entries[k]
}

func (f *fakeRegistry) add(t *testing.T, id int32, format schema.Type, text string, subjects ...string) {
	s, err := schema.Parse(schema.Definition{Type: format, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	e := &registrycall.Entry{ID: id, Schema: s, Subjects: slices.Sorted(slices.Values(subjects))}
	f.entries[registrycall.Key{ID: id}], f.entries[registrycall.Key{GUID: schema.GUID{byte(id)}}] = e, e
}

func newRegistry(t *testing.T) *fakeRegistry {
	f := &fakeRegistry{entries: map[registrycall.Key]*registrycall.Entry{}}
	f.add(t, 1, schema.Avro, `{"type":"record","name":"a.A","fields":[{"name":"paid","type":"boolean"}]}`, "t-value", "a.A")
	f.add(t, 2, schema.Protobuf, `syntax = "proto3"; package p; message A { string name = 1; } message B {}`, "t-value", "t-p.B", "p.A")
	f.add(t, 3, schema.JSON, `{"title":"J","properties":{"n":{"type":"integer"}}}`, "t-value", "t-J")
	f.add(t, 4, schema.Avro, `"int"`, "t-key", ":.c:t-value")
	return f
}

// check runs a job with an empty cache.
func (f *fakeRegistry) check(v config.Validation, codec batch.Codec, records ...batch.Record) Verdict {
	b := Batch{Rules: Rules{"t", v}, Raw: batch.Build(batch.Params{Codec: codec}, records), Count: len(records)}
	j := newJob(&Check{Batches: []Batch{b}}, func(registrycall.Key) *registrycall.Entry { return nil }, 0)
	for range 2 {
		for len(j.missing) > 0 {
			r := &registrycall.ResolveReply{Entry: f.get(j.missing[0])}
			if r.Entry == nil {
				r.Err = &schemaapi.Error{Code: schemaapi.SchemaNotFound}
			}
			j.resolved(r, 1<<30)
		}
		if !j.done() {
			j.step(&batch.Inspection{})
		}
	}
	return j.verdicts[0]
}

func byID(id int32, rest string) batch.Record {
	return batch.Record{Value: append(schema.AppendPrefix(nil, schema.Avro, id, nil), rest...)}
}

func byGUID(id byte, indexes, payload string) batch.Record {
	header := append(schema.AppendHeader(nil, schema.Avro, schema.GUID{id}, nil), indexes...)
	return batch.Record{Value: []byte(payload), Headers: []batch.RecordHeader{{Key: schema.ValueHeader, Value: header}}}
}

var (
	values      = [2]bool{false, true}
	ids         = config.Validation{Checked: values}
	both        = config.Validation{Checked: [2]bool{true, true}}
	payloads    = config.Validation{Checked: values, Payload: true}
	inContext   = config.Validation{Checked: values, Context: ":.c:"}
	byName      = config.Validation{Checked: values, Strategy: [2]config.SubjectStrategy{1: config.RecordNameStrategy}}
	byTopicName = config.Validation{Checked: values, Strategy: [2]config.SubjectStrategy{1: config.TopicRecordNameStrategy}}
)

var examples = []struct {
	rules  config.Validation
	record batch.Record
	fault  string
}{
	{both, batch.Record{}, ""},
	{ids, batch.Record{Value: []byte{}}, "value: no schema id"},
	{ids, byID(1, "anything"), ""},
	{ids, byID(9, "anything"), "schema 9 is not in"},
	{ids, byID(4, "anything"), `subject "t-value"`},
	{ids, byGUID(1, "", "anything"), ""},
	{ids, byGUID(9, "", "\x00\x00\x00\x00\x01anything"), "schema 09000000-"},
	{ids, batch.Record{Value: byGUID(1, "", "").Headers[0].Value}, "no schema id"},
	{both, batch.Record{Key: byID(4, "anything").Value}, ""},
	{both, batch.Record{Key: byID(1, "anything").Value}, `key: schema 1 is not registered in subject "t-key"`},
	{inContext, byGUID(4, "", ""), ""},
	{inContext, byID(1, ""), "is not in"},
	{byName, byID(1, ""), ""},
	{byName, byID(2, "\x00anything"), ""},
	{byName, byID(2, "\x02\x02anything"), `subject "p.B"`},
	{byName, byID(2, ""), "message indexes"},
	{byName, byID(4, ""), "record name"},
	{byTopicName, byGUID(2, "\x02\x02", ""), ""},
	{byTopicName, byGUID(2, "\x00", ""), `subject "t-p.A"`},
	{byTopicName, byID(3, ""), ""},
	{payloads, byID(1, "\x01"), ""},
	{payloads, byID(1, ""), `field "paid"`},
	{payloads, byGUID(2, "\x00", "\x0a\x01a"), ""},
	{payloads, byID(2, "\x00\x0a\x05a"), `field "name"`},
	{payloads, byID(3, strings.Repeat(" ", 1000)+`{"n":1}`), ""},
	{payloads, byID(3, `{"n":"x"}`), `field "n"`},
}

func TestVerdicts(t *testing.T) {
	f := newRegistry(t)
	for i, e := range examples {
		for codec := batch.Uncompressed; codec <= batch.Zstd; codec++ {
			v := f.check(e.rules, codec, batch.Record{}, e.record)
			named := v.Code == kerror.InvalidRecord && v.Records[0].Index == 1 && strings.Contains(v.Records[0].Text, e.fault)
			if (e.fault == "" && v.Code != kerror.None) || (e.fault != "" && !named) {
				t.Errorf("example %d with %v: got %+v, want %q", i, codec, v, e.fault)
			}
		}
	}
}

func screens(t *testing.T, s *Screen, v config.Validation, raw []byte) bool {
	if _, _, err := batch.Validate(raw, &batch.Options{Version: 9, Compression: batch.KeepCodec, Inspection: s.Begin(Rules{"t", v})}); err != nil {
		t.Fatal(err)
	}
	return s.Passed()
}

func TestScreenAgreesWithScan(t *testing.T) {
	f, rng := newRegistry(t), rand.New(rand.NewPCG(1, 2))
	s := newScreen(f.get)
	for _, rules := range []config.Validation{ids, both, inContext, byName, byTopicName} {
		for i, first := range examples {
			for j, second := range examples {
				records := []batch.Record{first.record, second.record, first.record}[:2+rng.IntN(2)]
				v := f.check(rules, batch.Uncompressed, records...)
				if screens(t, s, rules, batch.Build(batch.Params{}, records)) != (v.Code == kerror.None) {
					t.Fatalf("%+v, examples %d and %d: the screen disagrees with %+v", rules, i, j, v)
				}
			}
		}
	}
}

func TestScreenCost(t *testing.T) {
	f, visits := newRegistry(t), 0
	s := newScreen(f.get)
	s.inspection.Visit = func(r *batch.Fields) bool {
		visits++
		return s.visit(r)
	}
	raw := batch.Build(batch.Params{}, slices.Repeat([]batch.Record{byID(1, "anything")}, 1000))
	if !screens(t, s, ids, raw) || visits != 1 || f.asked != 1 {
		t.Errorf("%d visits and %d look-ups for one id", visits, f.asked)
	}
	raw = batch.Build(batch.Params{}, slices.Repeat([]batch.Record{byID(1, ""), byID(2, ""), byGUID(3, "", "")}, 1000))
	if n := testing.AllocsPerRun(10, func() { screens(t, s, ids, raw) }); n > 3 || f.asked != 1+11*3 {
		t.Errorf("%v allocations per batch of three schemas, and %d look-ups in all", n, f.asked)
	}
}

func TestLimits(t *testing.T) {
	f := newRegistry(t)
	var many []batch.Record
	for i := range int32(2 * maxSchemas) {
		many = append(many, byID(100+i, ""))
	}
	if v := f.check(ids, batch.Uncompressed, many...); v.Code != kerror.InvalidRecord || f.asked != maxUnknown {
		t.Errorf("unknown ids: %v after %d look-ups", v.Code, f.asked)
	}
	for i := range int32(len(many)) {
		f.add(t, 100+i, schema.Avro, `"int"`, "t-value")
	}
	for n, want := range map[int]kerror.Code{maxSchemas: kerror.None, maxSchemas + 1: kerror.MessageTooLarge} {
		if v := f.check(ids, batch.Uncompressed, many[:n]...); v.Code != want {
			t.Errorf("%d schemas: %+v", n, v)
		}
	}
	v := f.check(ids, batch.Uncompressed, slices.Repeat([]batch.Record{{Value: []byte("x")}}, 500)...)
	if len(v.Records) != maxListed+1 || v.tallies[0].records != 500 {
		t.Errorf("%d record errors, and %+v", len(v.Records), v.tallies)
	}
	if v := f.check(payloads, batch.LZ4, byID(3, "{}"+strings.Repeat(" ", maxField)+"x")); v.Code != kerror.MessageTooLarge {
		t.Errorf("a huge value: %+v", v)
	}
}

func TestRecordsShareSteps(t *testing.T) {
	f, nulls := newRegistry(t), make([]string, 500)
	for i := range nulls {
		nulls[i] = fmt.Sprintf(`{"name":"f%d","type":"null"}`, i)
	}
	f.add(t, 5, schema.JSON, `{"allOf":[`+strings.Repeat(`{"minimum":0},`, 500)+`{}]}`, "t-value")
	f.add(t, 6, schema.Avro, `{"type":"record","name":"N","fields":[`+strings.Join(nulls, ",")+`]}`, "t-value")
	for _, record := range []batch.Record{byID(5, "1"), byID(6, "")} {
		raw := batch.Build(batch.Params{}, slices.Repeat([]batch.Record{record}, 1000))
		s := scan{Batch: &Batch{Rules: Rules{"t", payloads}, Raw: raw, Count: 1000}, steps: 10000, listed: 1,
			used: map[registrycall.Key]answer{}, find: func(k registrycall.Key) answer { return answer{entry: f.get(k)} }}
		s.run(&batch.Inspection{})
		if v := s.verdict(""); v.Code != kerror.MessageTooLarge || s.decided == 0 || s.decided > 100 {
			t.Errorf("%+v after %d records", v, s.decided)
		}
	}
}
