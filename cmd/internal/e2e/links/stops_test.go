//go:build e2e

package links

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
)

// TestKafkaLosesRecords has the source lose records while a link is paused. Each log then grows beyond its mirror, so
// the end offsets do not show the loss.
func TestKafkaLosesRecords(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, version := range []string{"", e2e.Kafka2} {
		t.Run(cmp.Or(version, "current"), func(t *testing.T) {
			chronik := &e2e.Cluster{Nodes: []*e2e.Node{e2e.StartStandalone(t)}}
			loseRecords(newClusters(t, e2e.KafkaSource{Version: version}.Start(t), chronik), version)
		})
	}
}

func loseRecords(c *clusters, version string) {
	topics := []string{"healthy", "expired", "recreated", "truncated"} // the last three are named after their stop reason
	writeAll := func(keys ...string) {
		for _, topic := range topics {
			e2e.CreateTopic(c, c.source.Addrs, topic, 1, 1, nil)
			for _, key := range keys {
				c.source.write(c.source.producer(topic), 0, key)
			}
		}
	}
	writeAll("a", "b")
	c.createLink("lossy", ".*")
	c.awaitEqual(topics...)
	before := map[string]partitionLog{}
	for _, topic := range topics[1:] {
		before[topic] = c.logs(c.target, topic)[0]
	}
	c.link("pause lossy")

	_, err := c.source.admin.DeleteTopic(e2e.Within(c.T), "recreated")
	c.source.Must(err)
	k := c.kafka[0]
	k.Signal(syscall.SIGTERM) // after a kill, ZooKeeper would refuse the restart until the session expires
	k.WaitExit(c, deadline)
	dir := filepath.Join(k.Dir, "logs")
	c.source.Must(os.Remove(filepath.Join(dir, ".kafka_cleanshutdown")))
	c.source.Must(os.Truncate(filepath.Join(dir, "truncated-0", "00000000000000000000.log"), int64(len(before["truncated"].batches[0].bytes))))
	k.Launch(c)
	k.Await(c)
	writeAll("c", "d", "e")
	c.source.trim("expired", 0, 4)

	for _, topic := range []string{"recreated", "truncated"} {
		if r := c.target.Try("", "link verify lossy --topics "+topic); r.Code != 1 {
			c.Errorf("verifying %s: %+v", topic, r)
		}
	}
	c.link("resume lossy")
	c.awaitEqual("healthy")
	for topic, want := range before {
		c.awaitStop(topic, topic)
		if err := c.logs(c.target, topic)[0].compare(want); err != nil {
			c.Errorf("the mirror of %s has changed: %v", topic, err)
		}
	}
	if version == e2e.Kafka2 {
		e2e.CreateTopic(c, c.source.Addrs, "old", 1, 1, map[string]*string{"message.format.version": new("0.10.2")})
		old := c.source.producer("old", kgo.DisableIdempotentWrite())
		c.source.Must(old.ProduceSync(e2e.Within(c.T), kgo.StringRecord("no headers")).FirstErr())
		c.awaitStop("old", "message format")
	}
	c.Log(c.status())
	c.target.Fails(1, "has stopped", "link promote lossy --yes")

	// The remedy that the status suggests.
	for topic := range before {
		c.target.Run("topic delete --yes " + topic)
	}
	c.awaitEqual(topics...)
}

func (c *clusters) awaitStop(topic, reason string) {
	c.Helper()
	c.await("the stop of "+topic, func() error {
		status := e2e.Decoded[admincall.LinkInfo](c.target.CommandLine, "link status lossy")
		for _, t := range status.Topics {
			if t.Name == topic && t.Stopped > 0 && strings.Contains(t.Partitions[0].Problem, reason) {
				return nil
			}
		}
		return fmt.Errorf("no stop with %q", reason)
	})
}
