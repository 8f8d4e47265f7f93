//go:build e2e

package operator

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// TestApplyWithKafka applies a file to Apache Kafka, and Kafka's export to Chronik.
func TestApplyWithKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	acls := []string{"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS"}
	kafka := e2e.CommandLine{T: t, Addrs: []string{e2e.StartKafka(t, "512m", acls...).Addr}}
	chronik := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, acls...)).Addr}}
	file := `configs: {log.retention.ms: 864000000}
topics:
  - name: orders
    partitions: 3
    configs: {cleanup.policy: "compact, delete", min.cleanable.dirty.ratio: 0.00010, preallocate: FALSE, retention.ms: -1}
users: [{name: alice, password_file: ` + filepath.ToSlash(e2e.ConfigFile(t, "secret")) + `}]
acls:
  - {principal: "User:alice", operations: [read, write], topic: ord, prefixed: true}
  - {principal: "User:*", operations: alter, cluster: true, deny: true}
quotas: [{default_user: true, values: {producer_byte_rate: 1000000}}, {ip: 192.0.2.1, values: {connection_creation_rate: 5}}]
...`
	settled := func(c e2e.CommandLine, file string) {
		t.Helper()
		e2e.Eventually(t, time.Minute, "no drift", func() error { // Kafka's brokers lag behind the controller
			if r := c.Try(file, "apply -f - --dry-run --prune"); r.Code != 0 {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
	kafka.Pipe(file, "apply -f - --yes")
	settled(kafka, file)
	kafka.Run("cluster config set custom.secret=hidden")
	kafka.Run("topic create __amazon_msk_canary")
	kafka.Run("group reset billing --to-end --topic orders --yes")

	export := kafka.Try("", "export")
	for _, want := range []string{"custom.secret of the cluster", "topic __consumer_offsets", "topic __amazon_msk_canary",
		"the passwords", "the schemas"} {
		if export.Code != 0 || !strings.Contains(export.Stderr, "left out "+want) {
			t.Errorf("no word of %s: %+v", want, export)
		}
	}
	settled(kafka, export.Stdout)
	chronik.Pipe(export.Stdout, "apply -f - --yes")
	settled(chronik, export.Stdout)
	if out := chronik.Pipe(file, "apply -f - --yes --prune"); !strings.Contains(out, "create user") || !strings.Contains(out, "made 1 of 1") {
		t.Errorf("more than the user was missing:\n%s", out)
	}

	shorter := kafka.Try("topics: [{name: orders}]", "apply -f - --yes")
	if shorter.Code != 1 || !strings.Contains(shorter.Stdout, "retention.ms: -1 -> 864000000 (default)") {
		t.Errorf("%+v", shorter)
	}
}

func TestExportNamesKafkasHiddenTopics(t *testing.T) {
	suite.Require(t, suite.Extended)
	k := e2e.StartKafka(t, "512m", "authorizer.class.name="+config.StandardAuthorizer, "allow.everyone.if.no.acl.found=true")
	kafka := e2e.CommandLine{T: t, Addrs: []string{k.Addr}}
	kafka.Run("topic create hidden")
	kafka.Run("acl add --principal User:other --operation read --topic hidden")
	e2e.Eventually(t, time.Minute, "a warning", func() error {
		if r := kafka.Try("", "export"); r.Code != 0 || !strings.Contains(r.Stderr, "1 topic that you may not describe: hidden") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}
