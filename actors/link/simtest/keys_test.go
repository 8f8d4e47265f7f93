//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// overtakenSites returns clusters whose mirror "c" has the first value of a key, and is about to catch up. The source
// has only the last value by then, or nothing if that is a tombstone.
func overtakenSites(t *testing.T, last []byte) (a, b *site) {
	a, b = newSites(t, 1)
	a.deleteTopic("t")
	a.createTopic("c", map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
		"delete.retention.ms": "1000", "segment.ms": "1000"})
	a.write("c", "key")
	a.write("c", "key")
	records := batch.NewBuilder(batch.Params{})
	records.Add(kafka.Timestamp(actortest.Epoch.Add(a.Now).UnixMilli()), []byte("key"), last)
	if _, err := a.client.Await("", &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "c", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records.Build()}}}}}); err != nil {
		t.Fatal(err)
	}
	call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), BytesPerSecond: 1})
	b.awaitState("c", cluster.Mirroring)
	b.await("the first record", func() bool { return b.client.ReadLog("c", 0).End == 1 })
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	a.await("the compaction", func() bool {
		a.write("c", "other")
		a.RunFor(4 * time.Second)
		h, _ := batch.ParseHeader(a.client.ReadLog("c", 0).Batches[0])
		return h.BaseOffset > 2 || (h.BaseOffset == 2 && last != nil)
	})
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", BytesPerSecond: new(int64(0)), Paused: new(false)})
	return a, b
}

func TestDeletedKeyStopsAPromotion(t *testing.T) {
	_, b := overtakenSites(t, nil)
	b.wantStopped(admincall.LinkPromoteRequest{}, "compaction:c")
	b.awaitCondition(health.ClusterLinkIncomplete)
	b.wantPromoted(admincall.LinkPromoteRequest{Accept: []string{"compaction:c"}})
}

func TestPromotionWaitsForComparison(t *testing.T) {
	a, b := overtakenSites(t, []byte("new"))
	a.Net.OnFrame = func(_, _ int, frame []byte) {
		if len(frame) > 30 && frame[1] == byte(kmsg.Fetch) && strings.HasPrefix(string(frame[10:]), "chronik-link-verify") {
			frame[3] = 100 // the version
		}
	}
	b.promote(admincall.LinkPromoteRequest{})
	b.await("the failure of a comparison", func() bool {
		if state := b.state("c"); state != cluster.Mirroring {
			t.Fatalf("the topic is %s", state)
		}
		return len(b.Nodes[0].Handle.Node.Health.Conditions.Of(health.ClusterLinkIncomplete)) > 0
	})
	status := b.status()
	if open := status.Checklist.Open(nil); len(open) != 1 || open[0].Needs != checklist.Wait ||
		!strings.Contains(fmt.Sprint(open[0].Advice), "link resume") || !strings.Contains(status.Topics[0].Waiting, "may still have keys") {
		t.Errorf("%+v", status)
	}
	a.Net.OnFrame = nil
	if got := b.outcome(); got.State != cluster.Promoted {
		t.Errorf("%+v", got)
	}
	b.wantHealthy()
}
