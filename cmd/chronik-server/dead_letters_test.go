package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/cmd/chronik-server/admin"
)

// values returns those of a topic, with spaces between them.
func (s linkSide) values(topic string) string {
	s.Helper()
	return strings.Join(strings.Fields(s.expect(true, "topic consume --to-end "+topic)), " ")
}

func order(value string) *kgo.Record {
	return &kgo.Record{Topic: "orders", Key: []byte("k"), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte(value)}}}
}

// letter is one of group jobs, as any writer can make it. It has no copy if value is empty.
func letter(topic string, offset any, value string) *kgo.Record {
	r := &kgo.Record{Topic: "dlq.jobs"}
	if value != "" {
		r.Key, r.Value = []byte("k"), []byte(value)
	}
	for name, text := range map[string]string{"topic": topic, "partition": "0", "offset": fmt.Sprint(offset), "group": "jobs", "message": "\x1b[2J"} {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
	}
	return r
}

const resendOrders = "group resend jobs --topic orders --yes"

func TestGroupConfigCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("group config set jobs share.record.lock.duration.ms=1min", "share.record.lock.duration.ms group 60000")
	s.fails("group config set jobs share.record.lock.duration.ms=1h --dry-run", "must be less than or equal to")
	s.ok("group config get jobs --search doubles", "share.retry.backoff.ms = 0 [default]")
	s.ok("group setup-retries jobs --backoff 1s --dry-run", "create topic dlq.jobs", "dry run")
	s.ok("group setup-retries jobs --backoff 1s", "create topic dlq.jobs", "share.retry.backoff.ms=1s")
	s.ok("group setup-retries jobs", "nothing to change")
	s.ok("group config list", "jobs")
	s.ok("group config set jobs --delete-all --dry-run -o json", "dropped without a dead letter", "lack the key and value")
	s.ok("group config set jobs --delete-all --dry-run", "- remove share.retry.backoff.ms")
	s.warnings("group config set jobs share.retry.backoff.ms=1min share.auto.offset.reset=earliest")
	s.warnings("group config set jobs share.auto.offset.reset=by_duration:PT1H", "skip older records")
	s.warnings("group config set jobs share.auto.offset.reset=by_duration:P1D")
	s.ok("topic create dlq.plain dlq.compacted")
	s.ok("topic alter dlq.compacted --config cleanup.policy=compact")
	s.ok("group setup-retries jobs --dead-letter-topic dlq.plain", "let topic dlq.plain accept")
	s.fails("group setup-retries jobs --dead-letter-topic dlq.compacted", "is compacted")
	s.fails("group setup-retries jobs --dead-letter-topic failed", `must start with "dlq."`)
	s.fails("group setup-retries jobs.resent", "name another dead-letter topic")
	s.warnings("group setup-retries jobs --dead-letter-topic dlq.new --dry-run", "earlier letters stay in topic dlq.plain")
	s.ok("group config set jobs share.delivery.count.limit=3 --dry-run", "~ set share.delivery.count.limit=3")
	s.fails("group setup-retries other --deliveries 1", "share.delivery.count.limit")
	s.fails("topic describe dlq.other", "does not exist")
	s.ok("group reset billing --to-end --topic dlq.plain --yes")
	s.fails("group setup-retries billing", "is a classic group")

	var offered strings.Builder
	commands().CompleteNames(&offered, strings.Fields("chronik-server group config set --bootstrap-server="+s.addr))
	if offered.String() != "billing\njobs\n" {
		t.Errorf("completion: %q", &offered)
	}

	s.ok("cluster client-metrics set all metrics=* interval.ms=10s", "interval.ms subscription 10000")
	s.ok("cluster client-metrics list", "all")
	s.ok("cluster client-metrics set all --delete-all")
	s.ok("cluster client-metrics list -o json", "[]")
	s.fails("cluster log-level loud", "Valid log levels")
	s.ok("cluster voter add 1", "node 1 votes")
	s.fails("cluster voter add 7", "not a member")
}

func TestRejectedRecordsAreSentAgainOnce(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders")
	s.ok("group setup-retries jobs")
	s.ok("group config set jobs share.auto.offset.reset=earliest")
	s.writeRecords(order("good"), order("bad"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	member := s.client(kgo.ConsumeTopics("orders"), kgo.ShareGroup("jobs"))
	receive := func(n int) (all []*kgo.Record) {
		for len(all) < n {
			all = append(all, member.PollFetches(ctx).Records()...)
			s.must(ctx.Err())
		}
		return all
	}
	got := receive(2)
	got[0].Ack(kgo.AckAccept)
	got[1].Ack(kgo.AckReject)
	s.must(member.FlushAcks(ctx))
	s.ok("topic consume dlq.jobs --from-beginning --max 1", "bad")
	s.ok("group dead-letters jobs", "has 1 dead letter", "orders 0 1 1 no Offset rejected by client.")

	s.fails(strings.TrimSuffix(resendOrders, " --yes"), "add --yes")
	s.ok(resendOrders, "1 record sent to topic orders")
	want := fmt.Sprint([]kgo.RecordHeader{{Key: "trace", Value: []byte("bad")}, {Key: admin.ResentHeader, Value: []byte("jobs")}})
	if again := receive(1)[0]; string(again.Value) != "bad" || fmt.Sprint(again.Headers) != want {
		t.Errorf("got %+v", again)
	}
	s.ok(resendOrders, "0 records to send", "sent before: 1")
	s.ok("group dead-letters jobs", "sent again: 1", "yes Offset rejected")
}

func TestResendDistrustsLetters(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders secrets retry")
	s.ok("topic create small --config max.message.bytes=200")
	s.ok("group setup-retries jobs")
	large := ""
	for i := range 100 {
		large += fmt.Sprint(i * 7919)
	}
	s.writeRecords(order("expired"), order("a"), order("b"), order(large), order("c"), &kgo.Record{Topic: "secrets", Value: []byte("secret")})
	s.ok("topic trim orders --before-offset 1 --yes")
	aborting := s.client(kgo.TransactionalID("x"))
	s.must(aborting.BeginTransaction())
	s.must(aborting.ProduceSync(t.Context(), order("aborted")).FirstErr())
	s.must(aborting.EndTransaction(t.Context(), kgo.TryAbort))
	s.commit("orders") // its producer has another id
	early := letter("orders", 4, "")
	early.Timestamp = time.Now().Add(-time.Hour)
	s.writeRecords(letter("orders", 0, "expired"), letter("orders", 1, "a"), letter("orders", 1, "a"), letter("orders", 2, ""),
		letter("secrets", 0, ""), letter("orders", 4, "forged"), letter("orders", "-1", "junk"), letter("orders", 5, "aborted"), early)
	if out := s.expect(true, "group dead-letters jobs", "has 8 dead letters"); strings.Contains(out, "\x1b") {
		t.Errorf("raw text in %q", out)
	}
	expect := func(topic, want string) {
		t.Helper()
		if got := s.values(topic); got != want {
			t.Errorf("topic %s has %q, not %q", topic, got, want)
		}
	}
	const toRetry = resendOrders + " --to retry"
	s.fails(toRetry+" --dry-run", "2 records to send", "dry run")
	s.fails(toRetry, "2 records sent", "duplicates: 1", "another topic: 1", "has expired", "differs from the letter's copy",
		"was aborted", "is newer than the letter", "4 letters cannot be sent")
	s.fails(toRetry, "0 records to send", "sent before: 3")
	s.fails("group resend jobs --topic typo --to retry --yes", "no letter of group")
	expect("retry", "a b")
	s.ok(toRetry+" --use-copies --letter 0:0", "1 record sent", "unverified")
	s.fails(toRetry+" --use-copies --letter 0:7", "was aborted")
	s.fails(toRetry+" --letter 0:4", "has no letter 0:4")
	s.ok(toRetry + " --again --letter 0:2")
	s.fails(toRetry, "0 records to send", "sent before: 4")
	expect("retry", "a b expired a")

	// The letters of a recreated topic are new, and a refused record does not stop the others.
	s.ok("topic delete dlq.jobs --yes")
	s.ok("group setup-retries jobs", "create topic dlq.jobs")
	s.writeRecords(letter("orders", 2, "b"), letter("orders", 3, ""), letter("orders", 3, ""), letter("orders", 4, "c"))
	s.fails(resendOrders+" --to small", "2 records sent", "refuses the record", "2 letters cannot be sent")
	expect("small", "b c")
	s.ok("topic alter orders --config cleanup.policy=compact")
	s.fails(resendOrders, "is compacted")
	s.ok(resendOrders+" --to orders", "1 record sent")

	s.writeRecords(&kgo.Record{Topic: "dlq.jobs.resent", Key: []byte("x"), Value: []byte("y")})
	s.fails(toRetry, "was not written by a resend")
	s.ok("group dead-letters jobs", "sent again: -")
}

func TestResendLosesAndInventsNoRecord(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create retry")
	s.ok("group setup-retries jobs")
	const toRetry = resendOrders + " --to retry"

	// In a recreated topic, the same offset is another record, whatever its timestamp and value.
	for _, x := range []struct{ value, copied string }{{"first", ""}, {"second", ""}, {"same", "same"}, {"same", "same"}} {
		s.ok("topic create orders")
		old := order(x.value)
		old.Timestamp = time.Now().Add(-time.Hour)
		s.writeRecords(old, letter("orders", 0, x.copied))
		s.ok(toRetry, "1 record sent")
		s.ok("topic delete orders --yes")
	}

	s.ok("topic create orders")
	open := s.client(kgo.TransactionalID("x"))
	s.must(open.BeginTransaction())
	s.must(open.ProduceSync(t.Context(), order("open")).FirstErr())
	s.writeRecords(letter("orders", 0, "open"))
	s.fails(toRetry+" --use-copies", "0 records to send", "open transaction; try again")
	s.must(open.EndTransaction(t.Context(), kgo.TryCommit))
	s.await(toRetry, "1 record sent")
	if got := s.values("retry"); got != "first second same same open" {
		t.Errorf("the topic has %q", got)
	}

	// This record fits its topic only with zstd.
	noise := make([]byte, 800_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	large := &kgo.Record{Topic: "orders", Value: hex.AppendEncode(nil, noise)}
	writer := s.client(kgo.ProducerBatchMaxBytes(2<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression().WithLevel(3)))
	s.must(writer.ProduceSync(t.Context(), large).FirstErr())
	s.writeRecords(letter("orders", large.Offset, ""))
	s.ok(toRetry, "1 record sent")
}

func TestResendNoticesARecreatedTopic(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders retry")
	s.ok("group setup-retries jobs --no-copy")
	s.ok("group config set jobs share.auto.offset.reset=earliest")
	s.writeRecords(order("failed"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	member := s.client(kgo.ConsumeTopics("orders"), kgo.ShareGroup("jobs"))
	var got []*kgo.Record
	for len(got) == 0 {
		got = member.PollFetches(ctx).Records()
		s.must(ctx.Err())
	}
	got[0].Ack(kgo.AckReject)
	s.must(member.FlushAcks(ctx))
	member.Close()
	s.await("group dead-letters jobs", "has 1 dead letter")
	const toRetry = resendOrders + " --to retry"
	s.ok(toRetry+" --dry-run -o json", `"send": 1`, `"unverified": 0`)

	s.ok("topic delete orders --yes")
	s.ok("topic create orders")
	s.writeRecords(order("unrelated"))
	s.fails(toRetry+" --use-copies", "0 records to send", "earlier topic of this name")
	s.warnings(toRetry+" --ignore-topic-id --dry-run", "cannot be verified")

	// A letter of Kafka or of an earlier release has no id. The first letter is no duplicate of it.
	s.writeRecords(letter("orders", 0, ""))
	s.fails(toRetry, "1 record sent", "wrong if the topic was recreated: 1", "1 letter cannot be sent")
}

func TestDeadLettersUnderAValidationRule(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	const setRule = "cluster config set topic.rules.schema.validation=dlq.:value"
	s.ok(setRule)
	s.fails("group setup-retries jobs", "would break the rule")
	s.ok("cluster config set --delete topic.rules.schema.validation")
	s.ok("group setup-retries jobs")
	s.ok("topic create dlq.jobs.resent --config cleanup.policy=compact")
	s.ok(setRule)
	s.ok("topic create orders")
	s.writeRecords(order("a"), letter("orders", 0, "a"))
	s.ok(resendOrders, "1 record sent")
}

func TestResendNeedsItsLedger(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders")
	s.ok("group setup-retries jobs")
	s.writeRecords(order("a"), letter("orders", 0, "a"))
	s.ok("topic create dlq.jobs.resent --config max.message.bytes=70")
	s.fails(resendOrders, "nothing was sent")
	s.ok("topic delete dlq.jobs.resent --yes")
	s.ok("cluster config set topic.rules.max.retention=dlq.:1d")
	s.fails(resendOrders+" --dry-run", "cannot create topic dlq.jobs.resent")
	s.ok("cluster config set topic.rules.max.retention=dlq.:14d")
	s.ok(resendOrders, "1 record sent")
	s.ok(resendOrders, "sent before: 1")
	if got := s.values("orders"); got != "a a" {
		t.Errorf("the topic has %q", got)
	}
}

func TestDeadLettersThatAreMissingAreExplained(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("cluster config set log.cleanup.policy=compact")
	s.ok("topic create orders --config cleanup.policy=delete")
	s.ok("group setup-retries jobs")
	s.ok("group setup-retries jobs", "nothing to change")
	s.writeRecords(order("a"), letter("orders", 0, "a"))
	s.warnings("group dead-letters jobs")
	s.ok(resendOrders, "1 record sent")
	s.ok("topic alter dlq.jobs.resent --config cleanup.policy=delete --config delivery.delay.ms=1h --yes")
	s.ok(resendOrders+" --again", "1 record sent")
	s.ok(resendOrders, "sent before: 1")
	bothWarn := func(text string) {
		t.Helper()
		s.warnings("group dead-letters jobs", text)
		s.warnings(resendOrders, text)
	}
	s.ok("topic alter dlq.jobs --config delivery.delay.ms=1h --yes")
	s.writeRecords(letter("orders", 1, "a"))
	bothWarn("not due yet")
	s.fails(resendOrders+" --letter 0:1", "not due yet")

	s.ok("topic delete dlq.jobs --yes")
	s.ok("topic create dlq.jobs")
	bothWarn("is compacted")
	open := s.client(kgo.TransactionalID("x"))
	s.must(open.BeginTransaction())
	s.must(open.ProduceSync(t.Context(), letter("orders", 0, "a")).FirstErr())
	bothWarn("up to 1 record in or behind an open transaction")

	s.ok("topic create delayed --config cleanup.policy=delete --config delivery.delay.ms=1h")
	s.ok("topic delete dlq.jobs --yes")
	s.ok("group setup-retries jobs")
	s.writeRecords(&kgo.Record{Topic: "delayed"}, letter("delayed", 0, "a"))
	s.fails("group resend jobs --topic delayed --use-copies --yes", "delivery delay")
}

func TestResendKeepsThePartitionOfACopy(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders --partitions 3")
	s.ok("group setup-retries jobs")
	for partition := range 4 { // the last does not exist
		l := letter("orders", 9, fmt.Sprint("from", partition))
		for i, h := range l.Headers {
			if h.Key == "__dlq.errors.partition" {
				l.Headers[i].Value = fmt.Append(nil, partition)
			}
		}
		s.writeRecords(l)
	}
	s.ok(resendOrders+" --use-copies", "4 records sent")
	for partition := range 3 {
		s.ok(fmt.Sprint("topic consume orders --to-end --partition ", partition), fmt.Sprint("from", partition))
	}
}

func TestApplyWarnsOfLostDeadLetters(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	const enabled = "configs: {errors.deadletterqueue.group.enable: true}}]\n"
	s.ok("group setup-retries jobs")
	s.file("topics: [{name: dlq.jobs}]")
	s.fails(applyDry, `dead letters of group "jobs": the group stalls`)
	s.file("topics: [{name: dlq.jobs, " + enabled)
	if out := s.warnings(applyYes, "1 change"); strings.Contains(out, "warning") {
		t.Errorf("a harmless change warns: %s", out)
	}
	s.file("configs: {log.cleanup.policy: compact}")
	s.ok(applyYes, `topic "dlq.jobs" is compacted`)
	s.file("topics: [{name: dlq.new, " + enabled + "group_configs: [{name: new, configs: {errors.deadletterqueue.topic.name: dlq.new}}]")
	s.fails(applyDry, `topic "dlq.new" is compacted`)
}

func TestVoterCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3})
	s := linkSide{T: t}
	s.must(err)
	t.Cleanup(c.Stop)
	s.addr = c.Addrs()[0]
	s.ok("cluster voter remove 3 -o json", `"changed": true`)
	s.await("cluster voter remove 3 -o json", `"changed": false`)
	s.ok("cluster voter add 3 -o json", `"changed": true`)
	s.ok("cluster voter add 3 -o json", `"changed": false`)
}

func TestCommandsWarnOfAnUnusableDeadLetterTopic(t *testing.T) {
	suite.Require(t, suite.Integration)
	const enable, stalls = "errors.deadletterqueue.group.enable", `group "jobs": the group stalls`
	s := linkSide{t, startNode(t)}
	s.ok("group setup-retries jobs")
	s.ok("topic create dlq.unused")
	s.warnings("group dead-letters jobs --dead-letter-topic dlq.unused")
	if out := s.warnings("topic delete dlq.unused --yes", "about to delete"); strings.Contains(out, "warning") {
		t.Error(out)
	}
	s.warnings("topic alter dlq.jobs --config retention.ms=30d")
	s.warnings("topic alter dlq.jobs --dry-run --config cleanup.policy=compact", "would lose letters")
	s.warnings("topic alter dlq.jobs --dry-run --config "+enable+"=false", stalls)
	s.warnings("topic alter dlq.jobs --delete-config "+enable, stalls)
	s.warnings("topic alter dlq.jobs --config retention.ms=60d", stalls)
	s.warnings("group dead-letters jobs", "lacks "+enable)
	s.warnings("group dead-letters jobs --dead-letter-topic dlq.jobs", "lacks "+enable)
	s.warnings("topic alter dlq.jobs --config " + enable + "=true")
	s.warnings("topic delete dlq.jobs --yes", stalls)
	s.fails("group dead-letters jobs", "dlq.jobs", "does not exist")
}
