package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
)

// feedRecord puts one line on standard input.
func (s linkSide) feedRecord() {
	writeFiles(s.T, map[string]string{"records.txt": "hello\n"})
	file, err := os.Open("records.txt")
	s.must(err)
	stdin := os.Stdin
	os.Stdin = file
	s.Cleanup(func() { os.Stdin, _ = stdin, file.Close() })
}

// TestSuccessRecordsNoDenial runs commands with no more rights than they need.
func TestSuccessRecordsNoDenial(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	run := func(lines ...string) {
		for _, line := range lines {
			s.ok(line + asTeam)
			if denials := s.expect(true, "acl why -o json"+asTeam); strings.TrimSpace(denials) != "[]" {
				t.Fatalf("after %s: %s", line, denials)
			}
		}
	}
	grant := func(rights string) { s.ok("acl add --principal User:team --prefixed --operation " + rights + asRoot) }
	grant("read,write,create,delete,alter --topic pay.")
	grant("read,delete --group pay.")
	s.feedRecord()
	run("topic create pay.orders", "topic create pay.orders --if-not-exists", "topic produce pay.orders",
		"topic list", "topic describe pay.orders", "topic consume pay.orders --to-end", "topic add-partitions pay.orders 1",
		"group reset pay.g --topic pay.orders --to-start --yes", "group list", "group describe pay.g", "group why pay.g",
		"user whoami", "table list", "transaction list", "topic trim pay.orders --all --yes", "group delete pay.g --yes")
	if out := s.expect(true, "topic list -o json"+asTeam); strings.Contains(out, `"size_bytes": -1`) {
		t.Errorf("a member sees no size: %s", out)
	}
	run("topic delete pay.orders --yes")

	grant("create,read,delete,alter-configs --topic dlq.pay.")
	grant("alter-configs --topic pay.")
	grant("alter-configs --group pay.")
	s.file("topics: [{name: pay.refunds, partitions: 1}]\n")
	run("group setup-retries pay.jobs", "group dead-letters pay.jobs", "topic alter dlq.pay.jobs --config cleanup.policy=compact --yes",
		"topic delete dlq.pay.jobs --yes", applyYes, applyYes)
}

func TestViewerIsToldOfTheTopic(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	s.ok("topic create pay.orders" + asRoot)
	s.ok("acl add --principal User:team --operation read --topic pay.orders" + asRoot)
	s.feedRecord()
	s.fails("topic produce pay.orders"+asTeam, `you may not write to topic "pay.orders"`)
	s.ok("acl why"+asTeam, "WRITE TOPIC pay.orders")
}

func TestDescribeShowsProduceProblems(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	s.ok("topic create pay.orders other --partitions 1" + asRoot)
	s.ok("acl add --principal User:team --operation write --topic pay.orders" + asRoot)
	cl := s.client(append(s.teamClient().Opts(), kgo.ClientID("app\x1b[2J"), kgo.ManualFlushing())...)
	send := func(topic string, count int, last time.Duration) {
		for i := range count {
			r := &kgo.Record{Topic: topic}
			if i == count-1 {
				r.Timestamp = time.Now().Add(last)
			}
			cl.Produce(t.Context(), r, nil)
		}
		s.must(cl.Flush(t.Context()))
	}
	send("pay.orders", 1, -30*24*time.Hour)
	send("pay.orders", 100, 2*time.Hour)
	send("other", 1, 2*time.Hour)
	out := s.expect(true, "topic describe pay.orders"+asTeam, "INVALID_TIMESTAMP 100", "minutes ahead of the broker's clock", "EXPIRED_ON_ARRIVAL 1",
		"retention.ms=604800000", "User:team")
	if strings.Contains(out, "\x1b") {
		t.Errorf("a client id reaches the terminal: %q", out)
	}
	s.ok("topic describe other -o json"+asRoot, `"problems": []`)

	s.feedRecord()
	s.ok("topic alter pay.orders --config max.message.bytes=1" + asRoot)
	s.fails("topic produce pay.orders"+asRoot, "exceeds max.message.bytes")
	if out := s.expect(true, "topic describe pay.orders"+asTeam, "MESSAGE_TOO_LARGE"); strings.Contains(out, "User:root") {
		t.Errorf("a user without Read sees other users: %s", out)
	}
	s.ok("acl add --principal User:team --operation read --topic pay.orders" + asRoot)
	s.ok("topic describe pay.orders"+asTeam, "User:root")
}
