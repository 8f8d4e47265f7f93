//go:build e2e

package simtest

import (
	"testing"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/protocol/batch"
)

func TestTableEraseWarnsOfSeveralKeySchemas(t *testing.T) {
	w := newTable(t, oneNode)
	type erasure struct{ dryRunOnly, wantWarning bool }
	erase := func(e erasure) {
		t.Helper()
		req := actortest.TableTaskFor(w.c, w.table(), `{"a":1}`)
		for _, req.DryRun = range []bool{true, false} {
			if got := actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req); got.Rows != 1 || got.SeveralKeySchemas != e.wantWarning {
				t.Fatalf("dry run: %t, got %+v", req.DryRun, got)
			}
			if e.dryRunOnly {
				return
			}
		}
	}
	w.registerField("t-key", `"int"`)
	w.putRecord(0, batch.Record{Key: actortest.Framed(1, "\x02"), Value: []byte("a")})
	w.expectRows(byOffset{0: {"a"}})
	erase(erasure{dryRunOnly: true})
	w.registerField("t-key", `"long"`)
	w.putRecord(0, batch.Record{Key: actortest.Framed(2, "\x04"), Value: []byte("b")})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	erase(erasure{wantWarning: true})
	w.expectRows(byOffset{1: {"b"}})
}
