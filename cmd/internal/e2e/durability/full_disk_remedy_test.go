//go:build e2e

package durability

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/vfs"
)

// TestFullDiskRemedies follows each remedy with default settings. On the larger disk, the records are in the log's files.
func TestFullDiskRemedies(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	trim := &kmsg.DeleteRecordsRequest{TimeoutMillis: 9000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "full", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}}
	retention := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "full",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}}}}}
	remove := &kmsg.DeleteTopicsRequest{TimeoutMillis: 9000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("full")}}}
	t.Run("trim", func(t *testing.T) { remedyFullDisk(t, "700m", 1, trim) })
	t.Run("retention", func(t *testing.T) { remedyFullDisk(t, "700m", 0, retention) })
	t.Run("delete", func(t *testing.T) { remedyFullDisk(t, "1600m", 0, remove) })
	t.Run("restarts", func(t *testing.T) { remedyFullDisk(t, "700m", 12, trim) })
}

func remedyFullDisk(t *testing.T, size string, restarts int, remedy kmsg.Request) {
	dir := e2e.SmallDisk(t, size)
	n := e2e.StartStandalone(t)
	n.Kill()
	n.MoveData(filepath.Join(dir, "data"))
	n.Restart(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "full", 1, 1, nil)
	e2e.CreateTopic(t, addrs, "other", 1, 1, nil)
	cl := e2e.Client(t, addrs, kgo.MaxVersions(kversion.V3_0_0()))
	defer func() { cl.Close() }()
	value := bytes.Repeat([]byte("v"), 900_000)
	produce := func(topic string) bool {
		b := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Value: value}})
		r, err := cl.Broker(1).Request(t.Context(), &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 9000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}}}})
		if err != nil {
			t.Fatal(err)
		}
		return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	}
	check := func(records int) {
		if all := e2e.ReadAll(t, addrs, "other"); len(all) != records || all[0].Value != string(value) {
			t.Fatalf("the other topic has %d of %d records", len(all), records)
		}
	}
	produce("other")
	for range 200 {
		produce("full")
	}
	e2e.Fill(t, filepath.Join(dir, "ballast"))
	// The log gives back its own files first, so the disk is filled again until it stays full.
	for i := range max(restarts, 3) {
		for accepted := true; accepted; {
			accepted = produce("full")
		}
		e2e.Fill(t, filepath.Join(dir, fmt.Sprint("ballast", i)))
		if i < restarts {
			cl.Close()
			n.Kill()
			n.Restart(t)
			cl = e2e.Client(t, addrs, kgo.MaxVersions(kversion.V3_0_0()))
			e2e.AwaitLeaders(t, kadm.NewClient(cl), "full", 1) // or a refusal would not mean a full disk
		}
	}
	check(1)
	for accepted := true; accepted; { // a node that still has room checks retention only every five minutes
		accepted = produce("full")
	}
	if _, err := cl.Request(t.Context(), remedy); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, time.Minute, "room for records", func() error {
		if free, _ := (vfs.OS{}).Free(dir); free < 100<<20 || !produce("other") {
			return fmt.Errorf("%d bytes are free", free)
		}
		return nil
	})
	n.Kill()
	n.Restart(t)
	check(2)
}
