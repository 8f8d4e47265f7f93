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
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// releasingScript is kafka-console-share-consumer --release, with librdkafka.
const releasingScript = `
import sys
from confluent_kafka import AcknowledgeType, ShareConsumer
c = ShareConsumer({"bootstrap.servers": sys.argv[1], "group.id": "g", "share.acknowledgement.mode": "explicit"})
c.subscribe(["jobs"])
while True:
    for m in c.poll(0.5):
        print(f"Delivery:{m.delivery_count()} {m.value().decode()}", flush=True)
        c.acknowledge(m, AcknowledgeType.RELEASE)
    c.commit_sync()
`

// TestShareBackoff runs unchanged share consumers that release every record.
func TestShareBackoff(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	t.Run("Java", func(t *testing.T) {
		checkBackoff(t, func(addr string) *e2e.Process {
			return e2e.StartJava(t, "kafka-console-share-consumer", "--bootstrap-server", addr, "--topic", "jobs",
				"--group", "g", "--release", "--property", "print.delivery=true")
		})
	})
	t.Run("librdkafka", func(t *testing.T) {
		if out, err := e2e.Run(t, time.Minute, "", "python3", "-c", "from confluent_kafka import ShareConsumer"); err != nil {
			e2e.Unavailable(t, "confluent-kafka with a share consumer is not installed: "+out)
		}
		checkBackoff(t, func(addr string) *e2e.Process {
			return e2e.Start(t, "librdkafka", "", nil, "python3", "-c", releasingScript, addr)
		})
	})
}

func checkBackoff(t *testing.T, start func(addr string) *e2e.Process) {
	t.Parallel()
	addr := e2e.StartStandalone(t).Addr
	cli := e2e.CommandLine{T: t, Addrs: []string{addr}}
	e2e.CreateTopic(t, cli.Addrs, "jobs", 1, -1, nil)
	e2e.CreateTopic(t, cli.Addrs, "dlq.jobs", 1, -1, map[string]*string{config.DeadLetterEnable: new("true")})
	fromEarliest(t, cli.Addrs, "g")
	cl := cli.Client(kgo.DefaultProduceTopic("jobs"), kgo.ConsumeTopics("dlq.jobs"))
	set := func(name, value string) {
		req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}}
		resp, err := req.RequestWith(t.Context(), cl)
		cli.Must(err)
		cli.Must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	}
	set(config.DeadLetterTopic, "dlq.jobs")
	set("share.delivery.count.limit", "3")
	set(config.RetryBackoff, "3600000")
	consumer := start(addr)
	send := func(value string) { cli.Must(cl.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()) }
	await := func(value string, delivery int) {
		consumer.WaitLine(t, fmt.Sprintf(`^Delivery:%d\s+%s$`, delivery, value), time.Minute)
	}
	for _, value := range []string{"first", "second"} { // the second passes the first
		send(value)
		await(value, 1)
	}
	e2e.Eventually(t, time.Minute, "both records wait, and are no lag", func() error {
		g := e2e.Decoded[admin.GroupDescription](cli, "group describe g")
		if g.Waiting != 2 || g.Lag != 0 {
			return fmt.Errorf("%+v", g)
		}
		return nil
	})
	if out := cli.Run("group why g"); !strings.Contains(out, "topic jobs: 2 records waiting for a retry; lag 0") {
		t.Errorf("group why:\n%s", out)
	}

	set(config.RetryBackoff, "500")
	await("first", 2)
	sent := time.Now()
	send("third")
	await("third", 3)
	if time.Since(sent) < 1500*time.Millisecond {
		t.Errorf("three deliveries within %v", time.Since(sent))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for letters := 0; letters < 3; {
		fetches := cl.PollFetches(ctx)
		cli.Must(fetches.Err())
		letters += fetches.NumRecords()
	}
}
