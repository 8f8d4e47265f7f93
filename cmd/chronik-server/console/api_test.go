//go:build e2e

package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

var smallLogs = map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}

func TestTopics(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"wide","partitions":52,"configs":{"retention.ms":"1234567"}}`)
	r.expect(409, "POST /topics", `{"name":"wide"}`)
	r.expect(400, "POST /topics", `{"name":"a b"}`)
	r.expect(400, "POST /topics", `{"nmae":"a"}`)
	r.expect(400, "GET /topics?page=-1", "")
	r.expect(400, "GET /topics?pgae=1", "")
	equal(t, "total", fetch[admin.Growth](r, "POST /topics/wide/partitions", `{"add":1}`), admin.Growth{PartitionCount: 53, ReadFromStart: true})
	r.expect(200, "POST /topics/wide/records", `{"partition":52,"value":{"text":"v"}}`)
	r.expect(404, "POST /topics/wide/records", `{"partition":53,"value":null}`)

	parts := fetch[list[partitionRow]](r, "GET /topics/wide/partitions?page=7", "")
	equal(t, "paging", parts.paging, paging{Page: 1, Pages: 2, Total: 53})
	last := parts.Items[2]
	equal(t, "end", last.EndOffset, 1)
	if s := last.States[0]; !s.Leader || s.Commit == 0 || s.Progress[0].Match != s.Commit || s.LogEnd != 1 {
		t.Fatalf("Raft state: %+v", s)
	}
	if row := fetch[list[topicRow]](r, "GET /topics?q=WID", "").Items[0]; row.SizeBytes <= 0 || row.Received[0].Bytes == 0 {
		t.Fatalf("no size or traffic: %+v", row)
	}
	o := fetch[overview](r, "GET /overview", "")
	if s := o.Nodes[0].Stats; o.Health != "ok" || o.Topics != 1 || s.BytesIn == 0 || s.DiskFree == 0 {
		t.Fatalf("overview: %+v %+v", o, s)
	}
	equal(t, "checks", len(fetch[admin.Report](r, "GET /doctor", "").Checks) > 5, true)
	clients := fetch[list[connectedClient]](r, "GET /clients?q="+clientID, "").Items
	equal(t, "software", strings.HasPrefix(clients[0].Software, "kgo "), true)
	equal(t, "protocol", clients[0].Protocol, "PLAINTEXT")
	equal(t, "produce problems", fetch[problemList](r, "GET /topics/wide/problems", "").Unlisted, 0)
	equal(t, "autopilot moves", fetch[autopilotStatus](r, "GET /autopilot", "").MovingCount, 0)
	equal(t, "tables", len(fetch[topicTables](r, "GET /topics/wide/tables", "").Tables), 0)
	r.expect(404, "GET /topics/wide/tables/columns", "")
	equal(t, "links", fetch[list[linkRow]](r, "GET /links", "").Total, 0)
	equal(t, "reassignments", fetch[list[reassignment]](r, "GET /reassignments", "").Total, 0)
	equal(t, "enforced", fetch[aclList](r, "GET /acls", "").Enforced, false)

	r.expect(400, "PATCH /topics/wide/configs", `{"set":{"retention.ms":"soon"}}`)
	r.expect(200, "PATCH /topics/wide/configs", `{"set":{"cleanup.policy":"compact"},"delete":["retention.ms"]}`)
	own := slices.DeleteFunc(fetch[configList](r, "GET /topics/wide/configs", "").Configs,
		func(c admin.Config) bool { return c.Source != "topic" })
	equal(t, "own configs", fmt.Sprint(len(own), own[0].Name), "1cleanup.policy")
	r.expect(200, "DELETE /topics/wide", "")
	r.expect(404, "GET /topics/wide/records", "")
	equal(t, "topics", fetch[list[topicRow]](r, "GET /topics", "").Total, 0)
}

// readAll follows cursors to the end.
func (r *rig) readAll(path string) (all []recordView, requests int) {
	r.t.Helper()
	for cursor := ""; ; {
		page := fetch[recordPage](r, "GET "+path+"&cursor="+cursor, "")
		requests++
		if len(page.Records) > pageSize || len(page.Missing) > 0 || requests > 100 {
			r.t.Fatalf("request %d: %d records, missing %q", requests, len(page.Records), page.Missing)
		}
		all, cursor = append(all, page.Records...), page.Cursor
		if page.Remaining == 0 {
			return all, requests
		}
	}
}

func TestRecords(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":3}`)
	cl := r.client(credential{}, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for i := range 170 {
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(i % 7 % 2), Value: fmt.Appendf(nil, "v%d.", i)})
	}
	check(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	all, _ := r.readAll("/topics/t/records?from=start")
	seen := map[string]bool{}
	for _, v := range all {
		seen[*v.Value.Text] = true
	}
	equal(t, "records, distinct ones", [2]int{len(all), len(seen)}, [2]int{170, 170})
	all, _ = r.readAll("/topics/t/records?from=start&q=v169.")
	equal(t, "matches", len(all), 1)
	r.expect(200, "POST /topics", `{"name":"escaped","partitions":1}`)
	check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "escaped", Value: []byte(`{"name":"M\u00fcller"}`)}).FirstErr())
	all, _ = r.readAll("/topics/escaped/records?from=start&q=M%C3%BCller")
	equal(t, "matches in escaped JSON", len(all), 1)
	all, _ = r.readAll("/topics/t/records?from=newest")
	equal(t, "newest", len(all), pageSize)
	all, _ = r.readAll("/topics/t/records?from=2001-01-01T00:00:00Z&partition=1")
	equal(t, "since a time", len(all), 73)
	for _, bad := range []string{"from=x", "from=T", "cursor=1", "cursor=0:-1", "partition=x"} {
		r.expect(400, "GET /topics/t/records?"+bad, "")
	}

	tail := fetch[recordPage](r, "GET /topics/t/records?from=end", "")
	r.expect(200, "POST /topics/t/records",
		`{"partition":2,"key":{"base64":"G1sySv8="},"value":null,"headers":[{"key":"\u009b\u202e\u200f","value":{"text":""}}]}`)
	request := "GET /topics/t/records?cursor=" + tail.Cursor
	v := fetch[recordPage](r, request, "").Records[0]
	if *v.Key.Base64 != "G1sySv8=" || v.Value != nil || *v.Headers[0].Value.Text != "" ||
		strings.ContainsAny(r.expect(200, request, ""), "\u009b\u202e\u200f") {
		t.Fatalf("tailed record: %+v", v)
	}
	r.expect(404, "GET /topics/t/partitions/2/records/1/value", "")
}

func TestSearchOfLargeRecordsIsBounded(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	cl := r.client(credential{}, kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	large := append([]byte("<"), bytes.Repeat([]byte("é"), 5<<20)...)
	for range 5 {
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: large}).FirstErr())
	}
	if found, requests := r.readAll("/topics/t/records?from=start&q=absent"); len(found) > 0 || requests < 2 {
		t.Fatalf("found %d records in %d requests", len(found), requests)
	}
	v := fetch[recordPage](r, "GET /topics/t/records?from=4", "").Records[0].Value
	if !v.Truncated || v.Size != len(large) || len(*v.Text) != maxValue-1 {
		t.Fatalf("size %d, truncated %v", v.Size, v.Truncated)
	}
	w := r.send("GET /topics/t/partitions/0/records/4/value", "")
	equal(t, "download", bytes.Equal(w.Body.Bytes(), large), true)
	equal(t, "type", w.Header().Get("Content-Type"), "application/octet-stream")
	equal(t, "disposition", w.Header().Get("Content-Disposition"), "attachment; filename=t-0-4-value.bin")
}

func TestTransactionsAreMarked(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	cl := r.client(credential{}, kgo.TransactionalID("x"))
	want := []string{"aborted", "committed", "aborted", "committed", "unstable"}
	for _, state := range want {
		check(t, cl.BeginTransaction())
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(state)}).FirstErr())
		if state != "unstable" {
			check(t, cl.EndTransaction(t.Context(), state == "committed"))
		}
	}
	for first := range want {
		all, _ := r.readAll(fmt.Sprint("/topics/t/records?from=", 2*first))
		equal(t, "records", len(all), len(want)-first)
		for _, v := range all {
			equal(t, fmt.Sprint("offset ", v.Offset), v.Transaction, *v.Value.Text)
		}
	}
}

func TestLatencyIsSampledOnRequest(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics/t/records", `{"value":null}`)
	equal(t, "samples before anybody looked", fetch[latencyView](r, "GET /latency", "").Nodes[0].Samples, 0)
	r.console.Node.Sampler.Enable(math.MaxInt64) // however slow the machine is
	r.expect(200, "POST /topics/t/records", `{"value":null}`)
	n := fetch[latencyView](r, "GET /latency", "").Nodes[0]
	equal(t, "samples and stages", [2]int{n.Samples, len(n.Stages)}, [2]int{1, len(stageNames)})
	for _, s := range n.Stages {
		if s.Mean < 0 || ((s.Name == "write" || s.Name == "fsync") && s.Mean == 0) {
			t.Fatalf("the times of the trace are out of order: %+v", n.Stages)
		}
	}
}

func TestGroups(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	for range 3 {
		r.expect(200, "POST /topics/t/records", `{"value":{"text":"v"}}`)
	}
	const name = "../<b>&?#%2F"
	id := "?id=" + url.QueryEscape(name)
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1, -1)
	check(t, kadm.NewClient(r.client(credential{})).CommitAllOffsets(t.Context(), name, offsets))
	row := fetch[list[groupRow]](r, "GET /groups", "").Items[0]
	equal(t, "group", fmt.Sprint(row.Name, row.Lag), name+"2")

	r.says(400, "POST /group/reset"+id, `{"apply":true,"changes":[{"topic":"t","partition":0,"current":1}]}`, "lacks")
	equal(t, "plan", fetch[admin.ResetPlan](r, "POST /group/reset"+id, `{"to":"start"}`).Changes[0].New, 0)
	equal(t, "lag after a plan", fetch[groupView](r, "GET /group"+id, "").Lag, 2)
	equal(t, "lag in seconds is known", fetch[groupView](r, "GET /group"+id, "").Offsets[0].LagSeconds >= 0, true)
	equal(t, "missing of the earlier lag", len(fetch[lagView](r, "GET /group/lag"+id, "").Missing), 0)
	r.expect(400, "POST /group/reset"+id, `{"to":"","apply":true}`)
	r.expect(200, "POST /group/reset"+id, `{"to":"start","apply":true}`)
	equal(t, "lag after a reset", fetch[groupView](r, "GET /group"+id, "").Lag, 3)
	shown, err := json.Marshal(resetRequest{Apply: true,
		Changes: fetch[struct{ Changes []shownChange }](r, "POST /group/reset"+id, `{"to":"end"}`).Changes})
	check(t, err)
	r.expect(200, "POST /topics/t/records", `{"value":"after the plan"}`)
	for _, bad := range []string{`{"key":"k"}`, "{\"value\":\"a\"}\n{\"value\":\"b\"}", "{\"value\":{\"text\":\"\xe9\"}}"} {
		r.expect(400, "POST /topics/t/records", bad)
	}
	r.expect(200, "POST /group/reset"+id, string(shown))
	equal(t, "lag after the plan that was shown", fetch[groupView](r, "GET /group"+id, "").Lag, 1)
	r.expect(400, "DELETE /topics/__consumer_offsets", "")
	r.expect(200, "DELETE /group"+id, "")
	r.expect(404, "GET /group"+id, "")
}
