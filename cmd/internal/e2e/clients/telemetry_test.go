//go:build e2e

package clients

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestClientTelemetry creates a subscription with kafka-client-metrics. Clients of three kinds must push
// their metrics, and the node must show them. When the subscription is deleted, they must stop.
func TestClientTelemetry(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "measured", 2, 1, nil)
	tool := func(args ...string) string {
		t.Helper()
		out, err := e2e.Java(t, time.Minute, "", "kafka-client-metrics", append([]string{"--bootstrap-server", n.Addr}, args...)...)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return strings.Join(e2e.Lines(out), "\n")
	}
	tool("--alter", "--name", "everybody", "--metrics", "*", "--interval", "200", "--match", "client_source_address=127\\.0\\.0\\.1|::1,client_id=seen-[^f].*")
	// franz-go takes * for a prefix, also from Apache Kafka.
	tool("--alter", "--name", "franz", "--metrics", "org.apache.kafka.", "--interval", "1000", "--match", "client_id=seen-franz")
	if out := tool("--list"); out != "everybody\nfranz" {
		t.Errorf("listed are %q", out)
	}
	if out := tool("--describe", "--name", "everybody"); !strings.Contains(out, "interval.ms=200") || !strings.Contains(out, "metrics=*") || !strings.Contains(out, "match=client_source_address=") {
		t.Errorf("described as %q", out)
	}
	e2e.StartJava(t, "kafka-producer-perf-test", "--topic", "measured", "--num-records", "100000", "--record-size", "10", "--throughput", "50",
		"--producer-props", "bootstrap.servers="+n.Addr, "client.id=seen-java")
	t.Run("java", func(t *testing.T) {
		e2e.AwaitSeries(t, n, `kafka_client_producer_record_send_total\{client_id="seen-java",client_instance_id="[\w-]{22}",client_software_name="apache-kafka-java",client_software_version="4.4.0"\} [1-9]`)
	})
	t.Run("franz-go", func(t *testing.T) {
		cl := e2e.Client(t, []string{n.Addr}, kgo.ClientID("seen-franz"), kgo.DefaultProduceTopic("measured"))
		defer cl.Close()
		if err := cl.ProduceSync(e2e.Within(t), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		e2e.AwaitSeries(t, n, `kafka_client_\w+\{client_id="seen-franz",.*client_software_name="kgo".*\} [0-9]`)
	})
	t.Run("librdkafka", func(t *testing.T) {
		if out, err := e2e.Run(t, time.Minute, "", "python3", "-c", "import confluent_kafka"); err != nil {
			e2e.Unavailable(t, "confluent-kafka is not installed: "+out)
		}
		e2e.Start(t, "librdkafka", t.TempDir(), nil, "python3", "-c", fmt.Sprintf(`
import time
from confluent_kafka import Producer
p = Producer({"bootstrap.servers": %q, "client.id": "seen-librdkafka"})
while True:
    p.produce("measured", b"x")
    p.poll(0.1)
`, n.Addr))
		e2e.AwaitSeries(t, n, `kafka_client_\w+\{client_id="seen-librdkafka",.*client_software_version="[^"]*rdkafka-[0-9.]*"\} [0-9]`)
	})
	// Who is not meant is asked for nothing.
	other := e2e.Client(t, []string{n.Addr}, kgo.ClientID("unseen"), kgo.DisableClientMetrics())
	defer other.Close()
	asked := func(cl *kgo.Client) []string {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		resp, err := kmsg.NewPtrGetTelemetrySubscriptionsRequest().RequestWith(ctx, cl)
		if err != nil || resp.ErrorCode != 0 {
			t.Fatal(err, kerr.ErrorForCode(resp.ErrorCode))
		}
		return resp.RequestedMetrics
	}
	if m := asked(other); len(m) != 0 {
		t.Errorf("a client that does not match is asked for %v", m)
	}
	n.Kill() // the subscription is on disk
	n.Restart(t)
	seen := e2e.Client(t, []string{n.Addr}, kgo.ClientID("seen-again"), kgo.DisableClientMetrics())
	defer seen.Close()
	if m := asked(seen); len(m) != 1 || m[0] != "*" {
		t.Errorf("after a kill a client that matches is asked for %v", m)
	}
	tool("--delete", "--name", "everybody")
	if out := tool("--list"); out != "franz" {
		t.Errorf("listed are %q", out)
	}
	if m := asked(seen); len(m) != 0 {
		t.Errorf("without a subscription a client is asked for %v", m)
	}
}
