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
