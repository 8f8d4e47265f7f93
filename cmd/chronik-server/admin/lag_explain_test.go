//go:build e2e

package admin

import (
	"fmt"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/protocol/must"
)

func TestBacklogWithoutMetadataIsUnknown(t *testing.T) {
	offsets := map[TopicPartition]committed{{"t", 0}: {offset: 5, lag: -1}}
	var logs logRanges
	if total, err := logs.totalLag(offsets); total != -1 || err == nil || logs.uncommitted(offsets) != -1 {
		t.Errorf("lag %d (%v), and %d without an offset", total, err, logs.uncommitted(offsets))
	}
}

func TestShareLagOmitsDeletedRecords(t *testing.T) {
	if got := (committed{offset: 1, lag: 45}).lagIn(span{start: 41, end: 46}); got != 5 {
		t.Errorf("lag %d", got)
	}
}

func TestLagRequestsFitTheirLimit(t *testing.T) {
	const n = 30_000
	req := admincall.LagFactsRequest{Explain: new("g"), Partitions: map[string][]int32{}}
	for i := range int32(n) {
		req.Groups = append(req.Groups, fmt.Sprint("<group>", i))
		req.Clients = append(req.Clients, admincall.LagClient{ID: fmt.Sprint(i)})
		req.Partitions["t"] = append(req.Partitions["t"], i)
	}
	items := 0
	for _, part := range splitLagRequest(req) {
		items += len(part.Groups) + len(part.Clients) + len(part.Partitions["t"])
		if size := len(must.JSON(part)); size > admincall.LagFacts.Limit {
			t.Errorf("a request of %d bytes", size)
		}
	}
	if items != 3*n {
		t.Errorf("%d of %d items", items, 3*n)
	}
}
