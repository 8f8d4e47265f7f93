//go:build e2e

package simtest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// TestTableOfMirror: a link copies schemas only every few seconds, so records arrive before theirs.
func TestTableOfMirror(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			a, b := newMirrorSites(t, nodes)
			b.awaitEarlyRecord("a")
			b.enableTable()
			b.wantRows("first a=1")
			a.writeTyped(a.register("b"), 2)
			a.writeTyped(999, 3) // the source lacks this schema too
			b.wantRows("first a=1 b=2 bad")

			a.writeTyped(a.register("c"), 4)
			b.promote(admincall.LinkPromoteRequest{})
			b.awaitState("t", cluster.Promoted)
			b.writeTyped(b.register("d"), 5)
			b.wantRows("first a=1 b=2 bad c=4 d=5")
		})
	}
}

func TestTableWaitsForPausedLink(t *testing.T) {
	_, b := newMirrorSites(t, 1)
	b.awaitEarlyRecord("a")
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	b.enableTable()
	b.awaitCondition(health.TableStalled)
	b.wantRows("first")
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
	b.wantRows("first a=1")
}

// TestTableOfMirrorWaitsForContext: the mirror has another schema with the record's id, in the default context.
func TestTableOfMirrorWaitsForContext(t *testing.T) {
	a, b := newMirrorSites(t, 1)
	b.awaitEarlyRecord("a")
	b.enableTable()
	b.wantRows("first a=1")
	a.writeTyped(a.registerIn(":.other:t-value", "b"), 2)
	b.wantRows("first a=1 b=2")
}

func TestTableUsesCopiedSchemasOfPausedLink(t *testing.T) {
	_, b := newMirrorSites(t, 1)
	b.awaitEarlyRecord("a")
	b.awaitFirstSchema()
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	b.enableTable()
	b.wantRows("first a=1")
}

// TestTableDoesNotWaitForSilentSource: a waiting write would hold up the node's other tables too.
func TestTableDoesNotWaitForSilentSource(t *testing.T) {
	for _, silence := range []time.Duration{20 * time.Second, 3 * time.Minute} {
		t.Run(silence.String(), func(t *testing.T) {
			a, b := newMirrorSites(t, 1)
			b.awaitEarlyRecord("a")
			b.awaitFirstSchema()
			b.Separate(a.Cluster)
			b.RunFor(silence)
			began := b.Now
			b.enableTable()
			b.wantRows("first a=1")
			if took := b.Now - began; took > 5*time.Second {
				t.Errorf("the rows took %v", took)
			}
		})
	}
}

// TestTableOfMirrorWaitsForLatestVersion: a value without an id does not show that its schema is still to be copied.
func TestTableOfMirrorWaitsForLatestVersion(t *testing.T) {
	for _, paused := range []bool{false, true} {
		t.Run(fmt.Sprint("paused=", paused), func(t *testing.T) {
			const object = `{"type":"object","additionalProperties":false,"properties":{"a":{"type":"integer"}%s}}`
			a, b := newMirrorSites(t, 1)
			a.registerText("t-value", "JSON", fmt.Sprintf(object, ""))
			b.awaitFirstSchema()
			a.registerText("t-value", "JSON", fmt.Sprintf(object, `,"b":{"type":"integer"}`))
			a.write("t", `{"b":2}`)
			b.awaitCopy("t")
			if paused {
				call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
			}
			b.enableTable()
			if paused {
				b.awaitCondition(health.TableStalled)
				call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
			}
			b.wantRows("first b=2")
		})
	}
}

// TestTableOfMirrorKeepsValueWithConflictingID: the standby has given the record's id to a schema of its own.
func TestTableOfMirrorKeepsValueWithConflictingID(t *testing.T) {
	const record = `{"type":"record","name":"R","fields":[{"name":%q,"type":"string"}]}`
	for _, subjects := range [][]string{{"local-value"}, {"local-value", "t-value"}} {
		t.Run(strings.Join(subjects, ","), func(t *testing.T) {
			a, b := newMirrorSites(t, 1)
			for _, subject := range subjects {
				b.registerText(subject, "AVRO", fmt.Sprintf(record, "ours"))
			}
			id := a.registerText("t-value", "AVRO", fmt.Sprintf(record, "theirs"))
			text := strings.Repeat("x", 40) // short values are kept anyway
			value := string(binary.AppendVarint(schema.AppendPrefix(nil, schema.Avro, id, nil), int64(len(text)))) + text
			a.write("t", value)
			b.enableTable()
			b.wantRows("first " + value)
		})
	}
}

// newMirrorSites returns a source, and its standby with an object store.
func newMirrorSites(t *testing.T, nodes int) (a, b *site) {
	a, b = newSites(t, nodes, func(c *actortest.Cluster) {
		c.UseObjectStore(nil, actortest.ObjectStoreURL)
		t.Cleanup(c.EndJobs)
	})
	b.link()
	b.awaitCopy("t")
	return a, b
}

// awaitEarlyRecord has the source write 1 to a new field, and returns when the mirror has the record but not its schema.
func (s *site) awaitEarlyRecord(field string) {
	s.t.Helper()
	id := s.other.register(field)
	s.other.writeTyped(id, 1)
	s.awaitCopy("t")
	r := call(s, admincall.SchemaRegistry, schemaapi.Request{Method: http.MethodGet, Path: fmt.Sprint("/schemas/ids/", id)})
	if r.Status != http.StatusNotFound {
		s.t.Fatalf("the schema was copied before its record: %d %s", r.Status, r.Body)
	}
}

func (s *site) awaitFirstSchema() {
	s.t.Helper()
	s.await("the schema", func() bool {
		return call(s, admincall.SchemaRegistry, schemaapi.Request{Method: http.MethodGet, Path: "/schemas/ids/1"}).Status == http.StatusOK
	})
}

// register returns the id of an Avro record with one field.
func (s *site) register(field string) int32 {
	s.t.Helper()
	return s.registerIn(field, field)
}

func (s *site) registerIn(subject, field string) int32 {
	s.t.Helper()
	return s.registerText(subject, "AVRO", `{"type":"record","name":"R","fields":[{"name":"`+field+`","type":"long"}]}`)
}

func (s *site) registerText(subject, format, text string) int32 {
	s.t.Helper()
	r := call(s, admincall.SchemaRegistry, schemaapi.Request{Method: http.MethodPost, Path: "/subjects/" + subject + "/versions",
		Body: fmt.Appendf(nil, `{"schemaType":%q,"schema":%q}`, format, text)})
	var registered schemaapi.Schema
	if r.Status != http.StatusOK || json.Unmarshal(r.Body, &registered) != nil {
		s.t.Fatalf("registering %s: %d %s", subject, r.Status, r.Body)
	}
	return registered.ID
}

func (s *site) writeTyped(id int32, value int64) {
	s.t.Helper()
	s.write("t", string(binary.AppendVarint(schema.AppendPrefix(nil, schema.Avro, id, nil), value)))
}

func (s *site) enableTable() {
	s.t.Helper()
	r, err := s.client.Await("", &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: config.TableEnable, Value: new("true")}, {Name: config.TableInterval, Value: new("100")}}}}})
	if err != nil || r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
		s.t.Fatalf("enabling the table: %+v, %v", r, err)
	}
}

// wantRows waits for a row per offset, and checks that no more follow. A row is its raw value, FIELD=VALUE, or "bad".
func (s *site) wantRows(want string) {
	s.t.Helper()
	table := func() *cluster.Table { return s.image().Tables[s.image().Topics["t"].StoredAs()] }
	s.await("the rows "+want, func() bool { return table() != nil && table().Rows >= int64(len(strings.Fields(want))) })
	s.RunFor(2 * time.Second)
	rows, err := actortest.TableRows(s.Objects.At(actortest.ObjectStoreURL), table())
	if err != nil {
		s.t.Fatal(err)
	}
	var got []string
	for i, row := range rows {
		text := ""
		for _, field := range []string{"a", "b", "c", "d"} {
			if values := row.Leaves[field]; len(values) > 0 && !values[0].IsNull() {
				text += fmt.Sprint(field, "=", values[0].Int64())
			}
		}
		if text == "" {
			text = string(row.Value)
		}
		if row.Error != "" {
			text = "bad"
		}
		if row.Offset != int64(i) {
			text += fmt.Sprint("@", row.Offset)
		}
		got = append(got, text)
	}
	if p := table().Progress; strings.Join(got, " ") != want || p.Gap != "" {
		s.t.Fatalf("the table has %q, expected %q; %+v", got, want, p)
	}
}
