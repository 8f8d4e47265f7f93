package registry

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/budget"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// reload returns the state of the compacted log.
func (f *fixture) reload(t *testing.T) *state {
	s, last := newState(&budget.Meter{}), map[key]int{}
	for i, c := range f.log {
		last[c.key] = i
	}
	for i, c := range f.log {
		if last[c.key] == i && c.next != nil {
			k, r, err := decodeRow(c.key.encode(), c.next.encode())
			if err != nil {
				t.Fatal(err)
			}
			s.replay(k, r)
		}
	}
	return s
}

// TestIDsAreNeverReused draws registrations, deletions, compactions, and either imports or losses of the log's end.
func TestIDsAreNeverReused(t *testing.T) {
	suite.Require(t, suite.Integration)
	f := newFixture(t)
	for seed := range uint64(20) {
		r, named := rand.New(rand.NewPCG(seed, 0)), map[string]int{}
		f.state = newState(&budget.Meter{})
		f.log = nil
		f.losses = 0
		f.do(`PUT /config {"compatibility":"NONE"}`)
		f.do(`PUT /mode/imported {"mode":"IMPORT"}`)
		for range 200 {
			subject, field, id := []string{"a", "b", ":.c:a"}[r.IntN(3)], r.IntN(30), 0
			switch action := r.IntN(8); {
			case action < 2:
				f.do("DELETE /subjects/%s%s", subject, []string{"", "/versions/latest"}[action])
				f.do("DELETE /subjects/%s?permanent=true", subject)
			case action == 2:
				loaded := f.reload(t)
				if !reflect.DeepEqual(loaded.uses, f.state.uses) || !reflect.DeepEqual(loaded.byGUID, f.state.byGUID) ||
					!reflect.DeepEqual(loaded.subjects(), f.state.subjects()) || loaded.meter.Used() != f.state.meter.Used() {
					t.Fatalf("seed %d: the log gives another state", seed)
				}
				f.state = loaded
			case action == 3 && seed%2 == 0:
				f.log, f.losses = f.log[:1+r.IntN(len(f.log))], f.losses+1
				f.state = f.reload(t)
			case action == 3:
				subject, id = "imported", 1+r.IntN(60)
			}
			var got schemaapi.Schema
			_ = json.Unmarshal(f.do(`POST /subjects/%s/versions {<f%d>,"id":%d}`, subject, field, id).Body, &got)
			at := fmt.Sprint(contextOf(subject), got.ID)
			if old, ok := named[at]; got.ID != 0 && ok && old != field {
				t.Fatalf("seed %d: id %s names the schemas %d and %d", seed, at, old, field)
			}
			named[at] = field
		}
		if len(named) < 30 {
			t.Fatalf("seed %d: only %d ids", seed, len(named))
		}
	}
}

func expectCode(t *testing.T, r schemaapi.Response, want schemaapi.Code) {
	t.Helper()
	if err := r.Err(); (err == nil && want != http.StatusOK) || (err != nil && err.Code != want) {
		t.Fatalf("got %d %.300s, expected %d", r.Status, r.Body, want)
	}
}

// TestNoRouteServesStrangers also covers routes that are added later.
func TestNoRouteServesStrangers(t *testing.T) {
	f := newFixture(t)
	var stored schemaapi.Schema
	_ = json.Unmarshal(f.do("POST /subjects/secret/versions {<secret>}").Body, &stored)
	f.do("POST /subjects/:.secret:secret/versions {<secret>}")
	for _, route := range routes {
		for _, arg := range []string{"1", stored.GUID} {
			path := strings.NewReplacer("{subject}", "secret", "{scope}", "secret", "{arg}", arg).Replace(route.pattern)
			r := f.run(parseLine("owner", route.method+" /"+path+` {<secret>,"mode":"READONLY","compatibility":"NONE","id":9}`))
			if strings.Contains(path, "secret") || route.event != "" {
				expectCode(t, r.response(), schemaapi.Forbidden)
			} else if strings.Contains(string(r.body), "secret") || (strings.Contains(path, arg) && r.Status != http.StatusNotFound) {
				t.Errorf("%s %s: %s", route.method, path, r.body)
			}
		}
	}
	f.stage.Passed = 2 * time.Hour // with stale ACLs, nothing may look empty or missing
	for _, line := range []string{"GET /subjects", "GET /schemas/ids/1"} {
		expectCode(t, f.run(parseLine("owner", line)).response(), schemaapi.Unavailable)
	}
}

func TestMemoryLimit(t *testing.T) {
	f := newFixture(t)
	f.node.Budget.Bytes = 1 << 20
	register := func(i int) schemaapi.Response {
		return f.run(parseLine("owner", fmt.Sprintf("POST /subjects/orders/versions {<f%d=0>}", i))).response()
	}
	for i := range 100 {
		register(i)
	}
	expectCode(t, register(100), schemaapi.NotPermitted)
	expectCode(t, register(0), http.StatusOK)
	expectCode(t, f.do("POST /subjects/other/versions {<a>}"), http.StatusOK)
	expectCode(t, f.do("DELETE /subjects/orders"), http.StatusOK)
	expectCode(t, f.do("DELETE /subjects/orders?permanent=true"), http.StatusOK)
	expectCode(t, register(100), http.StatusOK)
}

func TestLostSchemaCanBeImported(t *testing.T) {
	f := newFixture(t)
	f.do("POST /subjects/s/versions {<a>}")
	f.state.set(key{kindSchema, 1, ""}, nil)
	expectCode(t, f.do("GET /subjects/s/versions/1"), schemaapi.StoreFailed)
	lost := len(f.state.incomplete())
	f.do(`PUT /mode/s?force=true {"mode":"IMPORT"}`)
	expectCode(t, f.do(`POST /subjects/s/versions {<a>,"id":1}`), http.StatusOK)
	if lost != 1 || f.state.incomplete() != nil {
		t.Errorf("%d versions were incomplete, and %v are", lost, f.state.incomplete())
	}
}

func FuzzRow(f *testing.F) {
	r := schemaRow(key{kindSchema, 258, ":.c:"}, schema.Definition{Type: schema.JSON, Text: "{}",
		References: []schema.Reference{{Name: "n", Subject: "s", Version: 1}}},
		schema.GUID([]byte("gggggggggggggggg")), schema.GUID([]byte("iiiiiiiiiiiiiiii")))
	r.owner = "u"
	r.id = 3
	r.losses = 4
	const pinned = "S\x00\x00\x01\x02:.c:" + "\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x04\x01u\x02{}\x04JSON" +
		"\x10gggggggggggggggg\x10iiiiiiiiiiiiiiii\x43" + `{"schema":"","references":[{"name":"n","subject":"s","version":1}]}`
	if got := string(r.key.encode()) + string(r.encode()); got != pinned {
		f.Errorf("the stored format has changed: %q", got)
	}
	f.Add(r.key.encode(), r.encode())
	f.Fuzz(func(t *testing.T, rawKey, value []byte) {
		if k, r, err := decodeRow(rawKey, value); err == nil {
			if _, again, err := decodeRow(k.encode(), r.encode()); err != nil || !reflect.DeepEqual(r, again) {
				t.Errorf("%+v becomes %+v: %v", r, again, err)
			}
		}
	})
}

func FuzzRequest(f *testing.F) {
	for _, r := range routes {
		f.Add(r.method, strings.NewReplacer("{subject}", "s", "{arg}", "1").Replace(r.pattern), `{"schema":"\"int\""}`)
	}
	x := newFixture(f)
	x.do("POST /subjects/s/versions {<a>}")
	used := x.state.meter.Used()
	f.Fuzz(func(t *testing.T, method, path, body string) {
		x.log = nil
		r := x.run(&query{Method: method, Path: path, body: []byte(body), Internal: true})
		x.state.undo(x.log)
		if r.Status >= 500 || x.state.meter.Used() != used {
			t.Errorf("%s; %d bytes are left of %d", r.body, x.state.meter.Used(), used)
		}
	})
}

func TestProtobufHasOneIDInEveryForm(t *testing.T) {
	f := newFixture(t)
	text := `syntax="proto3"; message M { int32 a=1; } //` + strings.Repeat("x", inlineBytes)
	f.do(`PUT /mode/old {"mode":"IMPORT"}`)
	f.do(`POST /subjects/old/versions {"schemaType":"PROTOBUF","schema":%q,"id":9}`, text)
	var descriptor schemaapi.Schema
	_ = json.Unmarshal(f.do("GET /schemas/ids/9?format=serialized").Body, &descriptor)
	for _, same := range []string{descriptor.Text, text[:50]} {
		r := f.do(`POST /subjects/new/versions {"schemaType":"PROTOBUF","schema":%q}`, same)
		if !strings.HasPrefix(string(r.Body), `{"version":1,"id":9,`) || same == text {
			t.Errorf("%.60s: %.200s", same, r.Body)
		}
	}
}

func BenchmarkLoad(b *testing.B) {
	var records [][2][]byte
	for i := range int32(100_000) {
		d := schema.Definition{Text: string(parseLine("", fmt.Sprintf("- - <a b c d e f g h i j k l m%d>", i)).body)}
		for _, r := range []*row{{key: key{kind: kindCounter}, id: i}, schemaRow(key{kindSchema, i, ""}, d, d.GUID(), d.GUID()),
			{key: key{kindVersion, 1, fmt.Sprint("subject-", i)}, id: i}} {
			records = append(records, [2][]byte{r.key.encode(), r.encode()})
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		s := newState(&budget.Meter{})
		for _, record := range records {
			k, r, _ := decodeRow(record[0], record[1])
			s.set(k, r)
		}
	}
}
