//go:build e2e

package console

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

func TestDeadLettersAreSentAsPlanned(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.says(200, "GET /group/dead-letters?id=jobs", "", `"dead_letter_topic":""`)
	r.says(200, "POST /group/retries?id=jobs", `{}`, `"creates_topic":true`)
	r.expect(404, "GET /topics/dlq.jobs", "")
	r.expect(200, "POST /group/retries?id=jobs", `{"set":{"share.retry.backoff.ms":"1min"},"apply":true}`)
	r.says(200, "GET /group/configs?id=jobs&q=retry.backoff.ms", "", `"value":"60000","source":"group"`)
	r.says(200, "POST /group/configs/preview?id=jobs", `{"delete":["`+config.DeadLetterTopic+`"]}`, "without a dead letter")
	r.expect(400, "POST /group/configs/preview?id=jobs", `{"set":{"share.retry.backoff.ms":"soon"}}`)

	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	cl := r.client(credential{})
	fail := func(offset int) {
		value := append([]byte{0xff, byte(offset)}, make([]byte, offset*maxKey)...)
		letter := &kgo.Record{Topic: "dlq.jobs", Key: []byte("k"), Value: value}
		for name, text := range map[string]string{"topic": "t", "partition": "0", "offset": fmt.Sprint(offset), "group": "jobs", "message": "why"} {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
		}
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("k"), Value: value}, letter).FirstErr())
	}
	fail(0)
	plan := r.expect(200, "POST /group/resend/plan?id=jobs", `{"topic":"t"}`)
	fail(1) // after the plan was shown
	r.expect(400, "POST /group/resend?id=other", plan)
	r.expect(400, "POST /group/resend?id=jobs", `{"group":"jobs","topic":"t"}`)
	equal(t, "sent", fetch[admin.ResendPlan](r, "POST /group/resend?id=jobs", plan).Send, 1)
	equal(t, "sent by a second click", fetch[admin.ResendPlan](r, "POST /group/resend?id=jobs", plan).Send, 0)
	letters := fetch[letterList](r, "GET /group/dead-letters?id=jobs", "")
	first := letters.Items[1]
	equal(t, "letters", fmt.Sprintln(letters.Found, *letters.Items[0].Resent, *first.Resent, first.Reason, *first.Value.Base64),
		"2 false true why /wA=\n")
	long := letters.Items[0]
	equal(t, "truncated", fmt.Sprint(first.Value.Truncated, long.Key.Truncated, long.Value.Truncated, long.Value.Size), "false false true -1")

	stale := &kgo.Record{Topic: "dlq.jobs"}
	for name, text := range map[string]string{"topic": "t", "partition": "0", "offset": "0", "group": "jobs", "topic.id": "earlier"} {
		stale.Headers = append(stale.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
	}
	check(t, cl.ProduceSync(t.Context(), stale).FirstErr())
	r.says(200, "POST /group/resend/plan?id=jobs", `{"topic":"t"}`, "earlier topic of this name")
	r.says(200, "POST /group/resend/plan?id=jobs", `{"topic":"t","ignore_topic_id":true}`, "1 of the letters cannot be verified")
	equal(t, "memory in use", len(r.console.readers.shares), 0)
}
