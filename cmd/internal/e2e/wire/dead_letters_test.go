//go:build e2e

package wire

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

var deadLetterConfigs = []string{config.DeadLetterCreate + "=true", config.DeadLetterPrefix + "=dead-",
	"group.share.delivery.count.limit=2", "offsets.topic.num.partitions=1",
	"share.coordinator.state.topic.num.partitions=1"}

func TestDeadLetters(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	checkDeadLetters(t, e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, deadLetterConfigs...)).Addr)
}

// TestDeadLettersOfKafka is the control of TestDeadLetters.
func TestDeadLettersOfKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	checkDeadLetters(t, e2e.StartKafka(t, "512m", deadLetterConfigs...).Addr)
}

func checkDeadLetters(t *testing.T, addr string) {
	const release, reject = 2, 3
	cl := e2e.Client(t, []string{addr})
	defer cl.Close()
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: config.DeadLetterTopic, Value: new("dead-g")}, {Name: config.DeadLetterCopy, Value: new("true")}}}}}
	if resp, err := alter.RequestWith(e2e.Within(t), cl); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
	e2e.CreateTopic(t, []string{addr}, "shared", 1, 1, nil)
	s := readShared(t, cl, 0)
	for _, answers := range [][]int8{{reject}, {release, release}} {
		record := &kgo.Record{Topic: "shared", Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "h"}}}
		if err := cl.ProduceSync(e2e.Within(t), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for _, how := range answers {
			e2e.Eventually(t, time.Minute, "a delivery", func() error {
				if s.count() == 0 {
					return fmt.Errorf("%+v", s.fetch("m", nil))
				}
				return nil
			})
			s.fetch("m", []int8{how})
		}
	}
	reader := e2e.Client(t, []string{addr}, kgo.ConsumeTopics("dead-g"), kgo.MetadataMinAge(100*time.Millisecond))
	defer reader.Close()
	var got []string
	for ctx := e2e.Within(t); len(got) < 2 && ctx.Err() == nil; {
		for _, r := range reader.PollFetches(ctx).Records() {
			got = append(got, fmt.Sprintf("%s=%s %s", r.Key, r.Value, r.Headers))
		}
	}
	slices.Sort(got)
	const letter = "k=v [{__dlq.errors.topic shared} {__dlq.errors.partition 0} {__dlq.errors.offset %d} " +
		"{__dlq.errors.group g} {__dlq.errors.delivery.count %d} {__dlq.errors.message %s}]"
	want := []string{fmt.Sprintf(letter, 0, 1, "Offset rejected by client."),
		fmt.Sprintf(letter, 1, 2, "Offset delivery count exceeded the threshold.")}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
