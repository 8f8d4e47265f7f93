//go:build e2e

package admin

import (
	"reflect"
	"testing"

	"chronik/protocol/schemaapi"
)

func TestMergeViolations(t *testing.T) {
	row := func(client string, records, first, last int64, reason string) schemaapi.Violation {
		return schemaapi.Violation{ViolationKey: schemaapi.ViolationKey{ClientID: client},
			Records: records, FirstMs: first, LastMs: last, Reason: reason}
	}
	node := func(since, unlisted int64, rows ...schemaapi.Violation) schemaapi.Violations {
		return schemaapi.Violations{Mode: "report", SinceMs: since, Unlisted: unlisted, Violations: rows}
	}
	got := mergeViolations([]schemaapi.Violations{{},
		node(2, 1, row("a", 3, 5, 5, "only"), row("b", 2, 4, 6, "old")), node(1, 2, row("b", 2, 3, 9, "new"))})
	if want := node(2, 3, row("b", 4, 3, 9, "new"), row("a", 3, 5, 5, "only")); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
