//go:build e2e

package durability

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestFullDisk checks that on a full disk Produce fails with a storage error and everything else works, and
// that the node recovers by itself when there is room again. The disk is a small tmpfs, mounted for the test.
func TestFullDisk(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := e2e.SmallDisk(t, "320m")
	n := e2e.StartStandalone(t)
	n.Kill()
	n.MoveData(filepath.Join(dir, "data"))
	n.Restart(t)
	e2e.CreateTopic(t, []string{n.Addr}, "full", 1, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cl := e2e.Client(t, []string{n.Addr}, kgo.MaxVersions(kversion.V3_0_0()))
	defer func() { cl.Close() }()
	value := make([]byte, 900_000)
	records := 0
	produce := func() int16 {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.TimeoutMillis = 9, -1, 5000
		topic := kmsg.NewProduceRequestTopic()
		topic.Topic = "full"
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Value: value}})
		topic.Partitions = append(topic.Partitions, p)
		req.Topics = append(req.Topics, topic)
		r, err := cl.Broker(1).Request(ctx, req)
		if err != nil {
			t.Fatal(err)
		}
		code := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
		if code == 0 {
			records++
		}
		return code
	}
	for range 10 {
		if code := produce(); code != 0 {
			t.Fatalf("code %d on a disk with room", code)
		}
	}
	ballast := filepath.Join(dir, "ballast")
	e2e.Fill(t, ballast)
	const storageError = 56
	e2e.Eventually(t, time.Minute, "a storage error", func() error {
		if code := produce(); code != storageError {
			return fmt.Errorf("code %d after %d records", code, records)
		}
		return nil
	})
	if all := e2e.ReadAll(t, []string{n.Addr}, "full"); len(all) != records {
		t.Fatalf("%d records are there, %d were acknowledged", len(all), records)
	}
	for range 3 { // who does not start cannot delete anything
		n.Kill()
		n.Restart(t)
		if all := e2e.ReadAll(t, []string{n.Addr}, "full"); len(all) != records {
			t.Fatalf("after a restart on a full disk %d records are there, %d were acknowledged", len(all), records)
		}
	}
	cl.Close() // its connection is one to the process that was killed
	cl = e2e.Client(t, []string{n.Addr}, kgo.MaxVersions(kversion.V3_0_0()))
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, 30*time.Second, "it goes on by itself", func() error {
		if code := produce(); code != 0 {
			return fmt.Errorf("code %d", code)
		}
		return nil
	})
	n.Kill()
	n.Restart(t)
	if all := e2e.ReadAll(t, []string{n.Addr}, "full"); len(all) != records {
		t.Fatalf("after a restart %d records are there, %d were acknowledged", len(all), records)
	}
}
