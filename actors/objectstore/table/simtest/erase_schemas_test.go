package simtest

import (
	"testing"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/protocol/batch"
)

func TestTableEraseWarnsOfSeveralKeySchemas(t *testing.T) {
	w := newTable(t, 1)
	erase := func(dryRuns []bool, several bool) {
		t.Helper()
		req := actortest.TableTaskFor(w.c, w.table(), `{"a":1}`)
		for _, req.DryRun = range dryRuns {
			if got := actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req); got.Rows != 1 || got.SeveralKeySchemas != several {
				t.Fatalf("dry run: %t, got %+v", req.DryRun, got)
			}
		}
	}
	w.registerField("t-key", `"int"`)
	w.putRecord(0, batch.Record{Key: actortest.Framed(1, "\x02"), Value: []byte("a")})
	w.expectRows("0a")
	erase([]bool{true}, false)
	w.registerField("t-key", `"long"`)
	w.putRecord(0, batch.Record{Key: actortest.Framed(2, "\x04"), Value: []byte("b")})
	w.expectRows("0a 1b")
	erase([]bool{true, false}, true)
	w.expectRows("1b")
}
