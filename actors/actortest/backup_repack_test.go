//go:build e2e

package actortest

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// packsWith returns the keys of the packs that contain a text.
func (b *backedUp) packsWith(text string) []string {
	return slices.DeleteFunc(b.keys(restorepoint.DataDir), func(key string) bool {
		data, err := b.store.Get(b.t.Context(), key, 1<<20)
		if err != nil {
			b.t.Fatal(err)
		}
		return !strings.Contains(key, "/pack-") || !bytes.Contains(data, []byte(text))
	})
}

func (b *backedUp) trim(topic string, before int64) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}}}
	leader := b.leader(b.Nodes[0].View().Image().Topics[topic].Partitions[0].Group)
	if code := b.request(leader, req).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		b.t.Fatalf("trim: error %d", code)
	}
}

func TestBackupDropsDeletedRecords(t *testing.T) {
	const interval, retention, sweep = 2 * time.Second, 5 * time.Second, 1500 * time.Millisecond
	for name, remove := range map[string]func(*backedUp){
		"whole piece":    func(b *backedUp) { b.trim("t", 4) },
		"within a piece": func(b *backedUp) { b.trim("t", 1) },
		"within a batch": func(b *backedUp) { b.trim("t", 2) },
		"topic": func(b *backedUp) {
			b.Nodes[0].ask(b.t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBackedUp(t, 1, map[string]string{"backup.interval.ms": "2000", "backup.retention.ms": "5000",
				"object.store.sweep.interval.ms": "1500", "object.store.delete.delay.ms": "0"})
			b.topic("t", 1, nil)
			b.topic("kept", 3, nil)
			b.topic("churn", 1, nil)
			kept := strings.Repeat("kept", 1000)
			for i := range int32(3) {
				b.write("kept", i, kept)
			}
			b.write("t", 0, "secret")
			r := batch.Record{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: []byte(kept)}
			b.writeBatch("t", 0, batch.Build(batch.Params{}, []batch.Record{r, r}))
			b.write("t", 0, kept)
			b.RunFor(2 * interval)
			if len(b.packsWith("secret")) == 0 {
				t.Fatal("the record was not backed up")
			}
			remove(b)
			b.RunFor(2*(interval+retention) + sweep) // as `table erase` computes it
			if left := b.packsWith("secret"); len(left) > 0 {
				t.Fatalf("the record is still in %q", left)
			}
			settled := b.packsWith(kept)
			for i := range int64(6) {
				b.write("churn", 0, "brief")
				b.RunFor(interval)
				b.trim("churn", i+1)
			}
			if now := b.packsWith(kept); !slices.Equal(now, settled) {
				t.Errorf("live records moved again, from %q to %q", settled, now)
			}
			if got := b.values(b.create().ID, "kept"); !slices.Equal(got, []string{kept}) {
				t.Errorf("the newest point has %d records", len(got))
			}
			task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "u"}))
			if (task.Error != "") != (name == "topic") {
				t.Errorf("%+v", task)
			}
		})
	}
}

func TestRestoreTopicNamesLostTieredObjects(t *testing.T) {
	b := newBackedUpTier(t)
	b.create()
	request := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "whole"}
	keys := b.keys(objectstore.SegmentsDir + b.Nodes[0].View().Image().Topics["t"].ID.String() + "/0-")
	if task, _ := b.follow(b.call(request)); task.Error != "" || task.Contents.Records != 3 || len(task.Missing) > 0 {
		t.Fatalf("%+v", task)
	}
	if err := b.store.Delete(t.Context(), keys[0]); err != nil {
		t.Fatal(err)
	}
	request.As = "incomplete"
	if task, _ := b.follow(b.call(request)); task.Contents.LostTiered != 1 || !strings.Contains(task.Missing[0], keys[0]) {
		t.Errorf("%+v", task)
	}
}

func TestFinishedRestoreRemembersItsSource(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, nil)
	b.create()
	if task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "copy"})); task.Error != "" {
		t.Fatal(task.Error)
	}
	for waited := 0; b.Nodes[0].View().Image().Topics["copy"].Partitions[0].Seed != nil; waited++ {
		if waited == 120 {
			t.Fatal("the restore does not finish")
		}
		b.RunFor(time.Second)
	}
	topics := b.Nodes[0].View().Image().Topics
	if got := topics["copy"].Partitions[0].RestoredFrom; got != topics["t"].ID {
		t.Errorf("restored from %v, want %v", got, topics["t"].ID)
	}
}
