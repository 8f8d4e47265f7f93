//go:build e2e

package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// quickStreams are settings with which members of streams groups are missed soon.
var quickStreams = []string{"group.streams.min.session.timeout.ms=5000", "group.streams.session.timeout.ms=5000", "group.streams.min.heartbeat.interval.ms=500",
	"group.streams.heartbeat.interval.ms=500", "group.streams.initial.rebalance.delay.ms=500", "group.streams.num.standby.replicas=1",
	"group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"}

// TestStreamsGroup: Kafka Streams with the streams protocol (KIP-1071) counts words exactly once on a
// cluster, while the application and the brokers are killed. Kafka's tools can list and delete its group.
func TestStreamsGroup(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, quickStreams...))
	run := func(tool string, args ...string) string {
		t.Helper()
		out, err := e2e.Java(t, time.Minute, "", tool, append([]string{"--bootstrap-server", c.Bootstrap()}, args...)...)
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", tool, args, err, out)
		}
		return out
	}
	contains := func(out string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Fatalf("%q is missing in:\n%s", want, out)
			}
		}
	}
	streamsUnderKills(t, c, func() {
		contains(run("kafka-streams-groups", "--list"), "word-count")
		contains(run("kafka-groups", "--list", "--streams"), "word-count", "Streams")
		e2e.Eventually(t, 30*time.Second, "the group is stable", func() error {
			if out := run("kafka-streams-groups", "--describe", "--group", "word-count", "--state"); !strings.Contains(out, "Stable") {
				return fmt.Errorf("%s", out)
			}
			return nil
		})
		contains(run("kafka-streams-groups", "--describe", "--group", "word-count"), "lines", "word-count-words-repartition")
		contains(run("kafka-streams-groups", "--describe", "--group", "word-count", "--members"), "ACTIVE:", "STANDBY:")
		e2e.Eventually(t, time.Minute, "the topology is described", func() error {
			out, err := e2e.Java(t, time.Minute, "", "kafka-streams-groups", "--bootstrap-server", c.Bootstrap(), "--describe", "--group", "word-count", "--topology")
			if !strings.Contains(out, "KSTREAM-SOURCE") {
				return fmt.Errorf("%v: %s", err, out)
			}
			return nil
		})
	}, "group.protocol=streams")
	e2e.Eventually(t, 30*time.Second, "the group is empty", func() error {
		if out := run("kafka-streams-groups", "--describe", "--group", "word-count", "--state"); !strings.Contains(out, "Empty") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	run("kafka-streams-groups", "--delete", "--group", "word-count")
	if out := run("kafka-groups", "--list"); strings.Contains(out, "word-count") {
		t.Fatalf("the group is still there:\n%s", out)
	}
}
