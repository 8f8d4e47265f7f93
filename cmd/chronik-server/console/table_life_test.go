//go:build e2e

package console

import (
	"testing"

	"chronik/actors/api/admincall"
	"chronik/protocol/config"
	"chronik/protocol/extension"
)

func TestDeletionDrainsTheTable(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t"}`)
	r.expect(200, "PATCH /topics/t/configs", `{"set":{"iceberg.enable":"true"}}`)
	for range 3 {
		r.expect(200, "POST /topics/t/records", `{"value":{"text":"v"}}`)
	}
	r.expect(200, "DELETE /topics/t", "")
	list, err := extension.Do(t.Context(), r.client(credential{}), admincall.ListTables, admincall.ListTablesRequest{})
	check(t, err)
	equal(t, "rows", list.Tables[0].Table.Rows, 3)
	equal(t, "gap", list.Tables[0].Table.Gap, "")
}
