//go:build e2e

package console

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

func TestUnknownFiguresSortLast(t *testing.T) {
	for sort, want := range map[string][3]int64{"lag": {2, 10, -1}, "-lag": {10, 2, -1}} {
		rows := []groupRow{{Lag: 10}, {Lag: -1}, {Lag: 2}}
		c := &call{route: &route{params: []string{"sort"}}, r: httptest.NewRequest("GET", "/?sort="+sort, nil)}
		check(t, sortRows(c, rows))
		equal(t, sort, [3]int64{rows[0].Lag, rows[1].Lag, rows[2].Lag}, want)
	}
}

func TestSortingCoversAllPages(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"a","partitions":1}`)
	r.expect(200, "POST /topics", `{"name":"t","partitions":52}`)
	r.expect(200, "POST /topics/t/records", `{"partition":51,"value":"v"}`)
	adm := kadm.NewClient(r.client(credential{}))
	for i := range int32(52) {
		var offsets kadm.Offsets
		offsets.AddOffset("t", i, 0, -1)
		if i == 51 {
			offsets.AddOffset("a", 0, 0, -1)
		}
		check(t, adm.CommitAllOffsets(t.Context(), fmt.Sprintf("g%02d", i), offsets))
	}
	equal(t, "largest lag", fetch[list[groupRow]](r, "GET /groups?sort=-lag", "").Items[0].Name, "g51")
	equal(t, "largest topic", fetch[list[topicRow]](r, "GET /topics?sort=-size_bytes", "").Items[0].Name, "t")
	for _, field := range []string{"partition", "end_offset", "size_bytes"} {
		rows := fetch[list[partitionRow]](r, "GET /topics/t/partitions?sort=-"+field, "").Items
		equal(t, field, rows[0].Partition.Partition, 51)
	}
	for topic, want := range map[string]string{"a": "1 g51 0", "t": "52 g51 1"} {
		all := fetch[list[admin.TopicConsumer]](r, "GET /topics/"+topic+"/consumers?sort=-lag", "")
		equal(t, "consumers", fmt.Sprintf("%d %s %d", all.Total, all.Items[0].Name, all.Items[0].Lag), want)
	}
	r.expect(400, "GET /topics?sort=received", "")
}
