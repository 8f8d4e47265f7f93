//go:build e2e

package admin

import (
	"strings"
	"testing"

	"chronik/actors/api/admincall"
)

func TestCurrentStateUsesTheTablesColumns(t *testing.T) {
	for order, table := range map[string]admincall.Table{
		"kafka_offset DESC":                                   {},
		"kafka_timestamp DESC, kafka_offset DESC":             {Diverged: 1},
		"kafka_diverged_2 DESC NULLS LAST, kafka_offset DESC": {DivergedColumn: "kafka_diverged_2"},
	} {
		if got := (Table{Table: table}).currentState(); !strings.Contains(got, "kafka_partition ORDER BY "+order+")") {
			t.Errorf("want the order %s, got %s", order, got)
		}
	}
}

func TestNamesThatDifferInCase(t *testing.T) {
	var l TableList
	for _, topic := range []string{"Orders", "orders", "orders_2"} {
		l.Tables = append(l.Tables, Table{Table: admincall.Table{Topic: topic, State: admincall.TableFilling}})
	}
	notes := strings.Join(l.nameNotes(), "\n")
	for _, want := range []string{"confuse the tables Orders and orders", "iceberg.table.name=orders_3"} {
		if !strings.Contains(notes, want) {
			t.Errorf("missing %q in:\n%s", want, notes)
		}
	}
}

func TestQueriesWarnOfUnencryptedPasswords(t *testing.T) {
	for catalog, want := range map[admincall.Catalog]bool{
		{URL: "http://a", Login: true}: true, {URL: "https://a", Login: true}: false, {URL: "http://a"}: false,
	} {
		l := TableList{Tables: []Table{{Table: admincall.Table{Topic: "t", State: admincall.TableFilling}}}, Catalog: catalog}
		if notes := strings.Join(l.Queries().Notes, "\n"); strings.Contains(notes, "ca.crt") != want {
			t.Errorf("%+v: %s", catalog, notes)
		}
	}
}
