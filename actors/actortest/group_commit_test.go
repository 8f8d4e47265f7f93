//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestGroupCommit counts syncs: batches that queue up while the disk is busy share the next one, whatever
// their partitions and connections.
func TestGroupCommit(t *testing.T) {
	const partitions, inFlight = 16, 4
	c := founded(t, 1, 0)
	n := c.Nodes[0]
	created := false
	c.NewClient("admin").CreateTopic("t", partitions, 1, func() { created = true })
	c.waitFor(t, "the topic", func() bool { return created })
	c.RunFor(5 * time.Second)

	syncs, next := 0, n.Disk.Before
	n.Disk.Before = func(op, name string) error {
		if op == "sync" || op == "syncdir" {
			syncs++
		}
		return next(op, name)
	}
	n.Hold(true, 100*time.Millisecond)
	acked := 0
	for p := range int32(partitions) {
		client := c.NewClient(fmt.Sprint("producer-", p))
		for range inFlight {
			record := batch.Record{Timestamp: kafka.Timestamp(Epoch.Add(c.Now).UnixMilli()), Value: []byte("v")}
			req := produceRequest("t", p, batch.Build(batch.Params{}, []batch.Record{record}))
			client.Ask(KafkaAddr(n.ID), req, func(r kmsg.Response, err error) {
				if err != nil || r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
					t.Errorf("partition %d: %+v, %v", p, r, err)
				}
				acked++
			})
		}
	}
	c.waitFor(t, "all acknowledgements", func() bool { return acked == partitions*inFlight })
	t.Logf("%d syncs for %d batches", syncs, acked)
	if syncs < 1 || syncs > 4 {
		t.Errorf("%d syncs for %d batches; want 1 to 4", syncs, acked)
	}
}
