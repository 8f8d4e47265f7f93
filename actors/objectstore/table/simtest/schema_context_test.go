//go:build e2e

package simtest

import (
	"net/http"
	"strings"
	"testing"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/config"
)

// TestTableFindsSchemaContext: each context has a schema with id 1, as after imports. The payload is valid in all of them.
func TestTableFindsSchemaContext(t *testing.T) {
	for _, c := range []struct{ name, setting, key, column string }{
		{name: "by the subjects", setting: config.TableFormat + "=auto", key: `{"a":"x"}`, column: "a.value"},
		{name: "a configured subject", setting: config.TableSubject + "=other-value", key: `{"a":"x"}`, column: "a.other"},
		{name: "a subject for values without an id", setting: config.TableSubject + "=none", key: `{"a":"x"}`, column: "a.value"},
		{name: "a configured context", setting: config.ValidationContext + "=.values", key: `{"a":{"value":"x"}}`, column: "a.value"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTable(t, oneNode)
			w.SetConfigs("t", c.setting)
			w.registerField("other-value", `{"type":"record","name":"S","fields":[{"name":"other","type":"string"}]}`)
			w.registerField(":.values:t-value", `{"type":"record","name":"S","fields":[{"name":"value","type":"string"}]}`)
			data := actortest.Framed(w.registerField(":.keys:t-key", `"string"`), "\x02x")
			w.putRecord(0, batch.Record{Key: data, Value: data})
			w.Await("the row", func() bool { return w.table().Rows == 1 })
			if row := w.rows()[0]; string(row.KeyJSON) != c.key || len(row.Leaves[c.column]) == 0 || row.Value != nil {
				t.Errorf("want the key %s and only the column %s, got %s and %+v", c.key, c.column, row.KeyJSON, row)
			}
		})
	}
}

// TestTableKeepsValuesOfAmbiguousIDs: id 1 has a subject in the default context, and another in the context b.
func TestTableKeepsValuesOfAmbiguousIDs(t *testing.T) {
	const auto = config.TableFormat + "=auto"
	for _, c := range []struct {
		name, setting, inDefault, inB string
		deletions                     []string // the queries with which the subject in b is deleted
		column                        string
		raw                           bool
	}{
		{name: "topic and record name", setting: auto,
			inDefault: "t-S", inB: "t-value", column: "a.other"},
		{name: "topic and record name in b", setting: auto,
			inDefault: "other-value", inB: "t-S", column: "a.other", raw: true},
		{name: "record name", setting: auto,
			inDefault: "S", inB: "t-value", column: "a.value", raw: true},
		{name: "another strategy", setting: config.ValueStrategy + "=RecordNameStrategy",
			inDefault: "S", inB: "t-value", column: "a.other", raw: true},
		{name: "the default context", setting: config.ValidationContext + "=default",
			inDefault: "S", inB: "t-value", column: "a.other"},
		{name: "a configured subject", setting: config.TableSubject + "=S",
			inDefault: "t-value", inB: "S", column: "a.other"},
		{name: "soft-deleted", setting: auto,
			inDefault: "other-value", inB: "t-value", deletions: []string{""}, column: "a.value"},
		{name: "deleted", setting: auto,
			inDefault: "other-value", inB: "t-value", deletions: []string{"", "?permanent=true"}, column: "a.other", raw: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTable(t, oneNode)
			w.SetConfigs("t", c.setting)
			w.registerField(c.inDefault, `{"type":"record","name":"S","fields":[{"name":"other","type":"string"}]}`)
			id := w.registerField(":.b:"+c.inB, `{"type":"record","name":"S","fields":[{"name":"value","type":"string"}]}`)
			for _, query := range c.deletions {
				if _, err := w.AskRegistry(w.c.Nodes[0], http.MethodDelete, "/subjects/:.b:"+c.inB+query, ""); err != nil {
					t.Fatal(err)
				}
			}
			payload := "\x50" + strings.Repeat("x", 40) // shorter values are kept raw if their schema is not the topic's
			if len(c.deletions) == 1 {
				payload = "\x02x"
			}
			w.putRecord(0, batch.Record{Value: actortest.Framed(id, payload)})
			w.Await("the row", func() bool { return w.table().Rows == 1 })
			row, reasons := w.rows()[0], w.table().Progress.Quality.Reasons
			if len(row.Leaves[c.column]) == 0 || (row.Value != nil) != c.raw || (len(reasons) > 0) != c.raw {
				t.Errorf("want the column %s and raw=%t, got %+v and %+v", c.column, c.raw, row, reasons)
			}
		})
	}
}

func TestReleasedTableKeepsDefaultContext(t *testing.T) {
	w := newTableAtLevel(t, cluster.Level5)
	w.registerField(":.b:t-value", `{"type":"record","name":"S","fields":[{"name":"value","type":"string"}]}`)
	if row := w.rowOf(actortest.Framed(w.registerField("R", `"string"`), "\x02x")); len(row.Leaves["a"]) == 0 || row.Value == nil {
		t.Errorf("want the column a and the raw value, got %+v", row)
	}
}
