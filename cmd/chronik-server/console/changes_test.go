//go:build e2e

package console

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

func TestPreviewsAndWaitingRecords(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics/t/records", `{"value":null}`)
	r.says(200, "POST /topics/t/configs/preview", `{"set":{"retention.bytes":"0"}}`, "topic t: 1 record (")
	r.says(200, "POST /nodes/all/configs/preview", `{"set":{"log.retention.bytes":"0"}}`, "topic t: 1 record (")
	r.says(200, "POST /topics/t/configs/preview", `{"set":{"retention.ms":"30d"}}`, `"lines":[]`)
	r.says(400, "POST /topics/t/configs/preview", `{"set":{"retention.ms":"-7"}}`, "Invalid value")

	r.expect(200, "PATCH /topics/t/configs", `{"set":{"delivery.delay.ms":"1h"}}`)
	r.expect(200, "POST /topics/t/records", `{"value":null}`)
	r.says(200, "GET /topics/t/trim?to=end", "", `"kept":1`)
	plan := r.expect(200, "GET /topics/t/trim?to=end&cancel_waiting=true", "")
	r.expect(409, "POST /topics/t/trim", strings.Replace(plan, `"cancel_waiting":true,`, "", 1))
	r.expect(200, "POST /topics/t/trim", plan)
	left := fetch[admin.Topic](r, "GET /topics/t", "")
	equal(t, "records", left.Records+left.Waiting, 0)
}

func TestTrimDeletesOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	produce := func(partitions ...int) {
		for _, p := range partitions {
			r.expect(200, "POST /topics/t/records", fmt.Sprintf(`{"partition":%d,"value":null}`, p))
		}
	}
	holds := func(want int64) {
		t.Helper()
		equal(t, "records", fetch[admin.Topic](r, "GET /topics/t", "").Records, want)
		for _, sort := range []string{"", "records"} {
			equal(t, "listed", fetch[list[topicRow]](r, "GET /topics?sort="+sort, "").Items[0].Records, want)
		}
	}
	const post = "POST /topics/t/trim"
	r.expect(200, "POST /topics", `{"name":"t","partitions":2}`)
	produce(0, 0, 1)
	r.expect(400, "GET /topics/t/trim", "")
	r.expect(409, "GET /topics/t/trim?to=2", "")
	r.expect(200, post, r.expect(200, "GET /topics/t/trim?to=1&partition=0", ""))
	holds(2)

	all := r.expect(200, "GET /topics/t/trim?to=end", "")
	r.expect(400, post, `{"changes":[]}`)
	r.expect(400, post, strings.Replace(all, `"new":2,`, "", 1))
	r.expect(400, post, strings.Replace(all, `"topic":"t"`, `"topic":"u"`, 1))
	r.expect(409, post, strings.Replace(all, `"new":1`, `"new":9`, 1))
	r.expect(200, post, strings.NewReplacer(`"new":1`, `"new":-1`, `"new":2`, `"new":-1`).Replace(all)) // Kafka's "all"
	r.expect(200, "PATCH /topics/t/configs", `{"set":{"deletion.protection":"true"}}`)
	r.says(400, "GET /topics/t/trim?to=end", "", "deletion.protection")
	r.says(400, post, all, "deletion.protection")
	holds(2)
	r.expect(200, "PATCH /topics/t/configs", `{"delete":["deletion.protection"]}`)
	produce(0)
	r.expect(200, post, all)
	holds(1)

	r.expect(200, "DELETE /topics/t", "")
	r.expect(200, "POST /topics", `{"name":"t","partitions":2}`)
	produce(0, 0, 1)
	r.expect(409, post, all)
	holds(3)
}

func TestResendKeepsEveryByte(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":2}`)
	r.expect(200, "POST /topics", `{"name":"other","partitions":1}`)
	headers := []kgo.RecordHeader{{Key: "\xff", Value: []byte{}}, {Key: ""}}
	for range maxHeaders {
		headers = append(headers, kgo.RecordHeader{Key: "h", Value: bytes.Repeat([]byte{0}, maxKey+1)})
	}
	cl := r.client(credential{}, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"other": {0: kgo.NewOffset().AtStart()}}))
	for i, want := range []*kgo.Record{{Key: []byte{}}, {Value: []byte{}},
		{Key: []byte("\x00\xfe"), Value: bytes.Repeat([]byte("\xff{ }"), maxValue), Headers: headers}} {
		want.Topic, want.Partition, want.Timestamp = "t", 1, time.UnixMilli(1)
		check(t, cl.ProduceSync(t.Context(), want).FirstErr())
		const path = "POST /topics/t/partitions/1/records/%d/resend"
		equal(t, "copy", fetch[produced](r, fmt.Sprintf(path, want.Offset), "{}"), produced{1, want.Offset + 1})
		equal(t, "its copy", fetch[produced](r, fmt.Sprintf(path, want.Offset+1), `{"topic":"other"}`), produced{0, int64(i)})
		got := cl.PollRecords(t.Context(), 1).Records()[0]
		equal(t, "bytes", reflect.DeepEqual([][]byte{got.Key, got.Value}, [][]byte{want.Key, want.Value}), true)
		equal(t, "headers", len(got.Headers)+len(want.Headers) == 0 || reflect.DeepEqual(got.Headers, want.Headers), true)
		equal(t, "old timestamp", got.Timestamp.Equal(want.Timestamp), false)
	}
	r.expect(404, "POST /topics/t/partitions/1/records/99/resend", "{}")
	r.expect(404, "POST /topics/t/partitions/1/records/0/resend", `{"topic":"absent"}`)
	r.expect(404, "POST /topics/t/partitions/1/records/0/resend", `{"partition":2}`)
}

func TestResetOnePartitionAndConfigs(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":2,"configs":{"retention.ms":"3d"}}`)
	r.expect(400, "POST /group/reset?id=g", `{"to":"end","partition":1}`)
	plan := fetch[admin.ResetPlan](r, "POST /group/reset?id=g", `{"to":"end","topic":"t","partition":1}`)
	equal(t, "plan", fmt.Sprint(len(plan.Changes), plan.Changes[0].Partition), "1 1")

	r.says(200, "GET /topics/t/configs?q=retention.ms", "", `"readable":"3d","description":"`)
	r.expect(200, "PATCH /nodes/all/configs", `{"set":{"log.retention.ms":"2d"}}`)
	r.says(200, "GET /nodes/1/configs?q=log.retention.ms", "", `"value":"172800000","source":"cluster"`)
	r.expect(200, "PATCH /nodes/1/configs", `{"set":{"log.retention.ms":"1d"}}`)
	r.says(200, "GET /nodes/1/configs", "", `"value":"86400000","source":"node"`)
	r.expect(404, "GET /nodes/2/configs", "")
	r.expect(400, "PATCH /nodes/-1/configs", `{"delete":["log.retention.ms"]}`)
}

func TestChangeSubjects(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	post := func(text string) string { return fmt.Sprintf(`{"schema":%q}`, text) }
	const configure, remove = "PATCH /subject/config?name=s", "DELETE /subject?name=s"
	equal(t, "first", fetch[registered](r, "POST /subject?name=s", post(orderV1)), registered{"s", 1, 1})
	r.expect(400, "POST /subject", post(orderV1))
	r.says(400, "POST /subject?name=s", post(`"int"`), "compatible")
	r.expect(400, configure, `{"compatibility":"SOME"}`)
	r.expect(400, configure, `{}`)
	r.expect(200, configure, `{"compatibility":"NONE"}`)
	r.expect(200, "POST /subject?name=s", post(`"int"`))
	r.expect(200, configure, `{"mode":"READONLY"}`)
	equal(t, "own", fetch[subjectConfig](r, "GET /subject/config?name=s", ""), subjectConfig{"NONE", "NONE", "READONLY", "READONLY"})
	r.expect(400, remove+"&version=1", "")
	r.expect(200, configure, `{"mode":""}`)
	r.expect(200, configure, `{"compatibility":""}`)
	r.expect(200, "PATCH /subject/config", `{"compatibility":"FULL"}`)
	equal(t, "inherited", fetch[subjectConfig](r, "GET /subject/config?name=s", ""), subjectConfig{"FULL", "", "READWRITE", ""})
	registry := r.call(credential{}).admin.Schemas.Registry()
	check(t, registry.Do(t.Context(), "PUT", "/config/s", map[string]string{"compatibility": "NONE", "compatibilityGroup": "g"}, nil))
	r.expect(409, configure, `{"compatibility":""}`)

	for _, query := range []string{"", "&version=0", "&version=1&permanent=yes"} {
		r.expect(400, remove+query, "")
	}
	r.expect(404, remove+"&version=1&permanent=true", "")
	r.says(200, remove+"&version=1", "", "[1]")
	r.says(200, remove+"&version=1&permanent=true", "", "[1]")

	r.console.Registry = registry // as an outside one
	r.expect(403, "POST /subject?name=u", post(orderV1))
	r.expect(403, configure, `{"mode":""}`)
	r.expect(403, remove+"&version=all", "")
	r.console.Registry = nil
	r.says(200, remove+"&version=all", "", "[2]")
	equal(t, "live", fetch[subjectList](r, "GET /subjects", "").Total, 0)
	equal(t, "soft-deleted", fetch[subjectList](r, "GET /subjects?deleted=true", "").Items[0].Version, 2)
}

func TestWaitingRecordsAreCounted(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":2,"configs":{"delivery.delay.ms":"1h"}}`)
	check(t, r.client(credential{}).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).FirstErr())
	for _, got := range []admin.Topic{fetch[admin.Topic](r, "GET /topics/t", ""), fetch[list[topicRow]](r, "GET /topics", "").Items[0].Topic} {
		equal(t, "readable and waiting records", [2]int64{got.Records, got.Waiting}, [2]int64{0, 2})
	}
}
