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
		{"by the subjects", config.TableFormat + "=auto", `{"a":"x"}`, "a.value"},
		{"a configured subject", config.TableSubject + "=other-value", `{"a":"x"}`, "a.other"},
		{"a subject for values without an id", config.TableSubject + "=none", `{"a":"x"}`, "a.value"},
		{"a configured context", config.ValidationContext + "=.values", `{"a":{"value":"x"}}`, "a.value"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTable(t, 1)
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
		{"topic and record name", auto, "t-S", "t-value", nil, "a.other", false},
		{"topic and record name in b", auto, "other-value", "t-S", nil, "a.other", true},
		{"record name", auto, "S", "t-value", nil, "a.value", true},
		{"another strategy", config.ValueStrategy + "=RecordNameStrategy", "S", "t-value", nil, "a.other", true},
		{"the default context", config.ValidationContext + "=default", "S", "t-value", nil, "a.other", false},
		{"a configured subject", config.TableSubject + "=S", "t-value", "S", nil, "a.other", false},
		{"soft-deleted", auto, "other-value", "t-value", []string{""}, "a.value", false},
		{"deleted", auto, "other-value", "t-value", []string{"", "?permanent=true"}, "a.other", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTable(t, 1)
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
	var w fixture
	actortest.AtLevel(cluster.Level5, func() { w = newTable(t, 1) })
	w.registerField(":.b:t-value", `{"type":"record","name":"S","fields":[{"name":"value","type":"string"}]}`)
	if row := w.rowOf(actortest.Framed(w.registerField("R", `"string"`), "\x02x")); len(row.Leaves["a"]) == 0 || row.Value == nil {
		t.Errorf("want the column a and the raw value, got %+v", row)
	}
}
