//go:build e2e

package actortest

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/node/health"
)

// TestAdoptAfterRecover: the survivor has 3 of 15 records, or none, and the store all but the last.
func TestAdoptAfterRecover(t *testing.T) {
	for name, c := range map[string]struct{ factor, lostFrom, lostTo int }{
		"behind": {3, 0, 0}, "no replica": {1, 0, 0}, "no replica, oldest expired": {1, 0, 5}, "gap": {3, 2, 6},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTieredCluster(t, 3)
			w.CreateTiered("a", c.factor)
			w.Fill("a", 3)
			survivor := w.c.Nodes[w.Newest().Topics["a"].Partitions[0].Replicas[0]%3]
			survivor.Leave()
			w.c.RunFor(5 * time.Second)
			w.Fill("a", 12)
			want := w.records("a")[:14]
			for _, n := range w.c.Nodes {
				n.Leave()
			}
			for _, key := range w.objects()[c.lostFrom:c.lostTo] {
				if err := w.c.Objects.At(ObjectStoreURL).Delete(t.Context(), key); err != nil {
					t.Fatal(err)
				}
			}
			if c.lostFrom > 0 {
				c.lostFrom = 3 // the survivor has the others
			}
			want = slices.Delete(want, c.lostFrom, c.lostTo)
			RecoverWithPowerCuts(t, survivor)
			w.c.Objects.Down = true
			survivor.Return()
			RunTogether(w)
			w.ExpectCondition(health.ObjectUnreadable, true)
			w.c.Objects.Down = false
			w.Await("the fence", func() bool { return w.HasCondition(health.PrefixFenced) })
			w.AlterFence(message.FenceTakeOver)
			RunTogether(w)
			w.expectRecords("a", want)
			w.Fill("a", 3)
			survivor.Crash()
			survivor.Start()
			RunTogether(w)
			if got := w.records("a"); len(got) != len(want)+3 || !slices.Equal(got[:len(want)], want) {
				t.Fatalf("got %q, expected %q and 3 more", got, want)
			}
			w.ExpectCondition(health.ObjectUnreadable, false)
			w.ExpectCondition(health.ObjectUnexplained, false)
		})
	}
}

func TestTierConditions(t *testing.T) {
	w := newTieredCluster(t, 1)
	w.CreateTiered("a", 1)
	w.c.Objects.Down = true
	w.Fill("a", 4)
	w.Await("failing uploads", func() bool { return w.HasCondition(health.UploadFailing) })
	w.c.Objects.Down = false
	RunTogether(w)
	w.ExpectCondition(health.UploadFailing, false)
	if err := w.c.Objects.At(ObjectStoreURL).Delete(t.Context(), w.objects()[0]); err != nil {
		t.Fatal(err)
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxBytes = 1 << 20
	req.SessionEpoch = -1
	req.MaxWaitMillis = 500
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "a", Partitions: []kmsg.FetchRequestTopicPartition{
		{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}
	w.Ask(func() string { return KafkaAddr(1) }, req, func(kmsg.Response) bool { return true })
	RunTogether(w)
	w.ExpectCondition(health.ObjectUnreadable, true)
	w.Trim("a", 1)
	RunTogether(w)
	w.ExpectCondition(health.ObjectUnreadable, false)
}
