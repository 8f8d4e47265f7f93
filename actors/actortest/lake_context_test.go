package actortest

import (
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/config"
)

// TestTableFindsSchemaContext: each context has a schema with id 1, as after imports. The payload is valid in all of them.
func TestTableFindsSchemaContext(t *testing.T) {
	for _, c := range []struct{ name, setting, key, column string }{
		{"by the subjects", config.TableFormat + "=auto", `{"a":"x"}`, "a.value"},
		{"a configured subject", config.TableSubject + "=other-value", `{"a":"x"}`, "a.other"},
		{"a configured context", config.ValidationContext + "=.values", `{"a":{"value":"x"}}`, "a.value"},
		{"another strategy", config.ValueStrategy + "=RecordNameStrategy", `{"a":"x"}`, "a.other"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newLakeScene(t, 1)
			w.setConfigs("t", c.setting)
			w.registerField("other-value", `{"type":"record","name":"S","fields":[{"name":"other","type":"string"}]}`)
			w.registerField(":.values:t-value", `{"type":"record","name":"S","fields":[{"name":"value","type":"string"}]}`)
			data := framed(w.registerField(":.keys:t-key", `"string"`), "\x02x")
			w.putRecord(0, batch.Record{Key: data, Value: data})
			w.await("the row", func() bool { return w.table().Rows == 1 })
			if row := w.rows()[0]; string(row.KeyJSON) != c.key || len(row.Leaves[c.column]) == 0 || row.Value != nil {
				t.Errorf("want the key %s and only the column %s, got %s and %+v", c.key, c.column, row.KeyJSON, row)
			}
		})
	}
}
