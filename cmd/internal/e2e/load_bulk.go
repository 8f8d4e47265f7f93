package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// AddBulk writes large batches to a second topic, at up to 12 MB/s, and keeps deleting the older ones. This makes the
// write-ahead log retain its files as storage (kept files), with the load's own records in them, and later drain them.
func (l *Load) AddBulk(t testing.TB, replicas int16) {
	t.Helper()
	topic := l.Topic + "-bulk"
	CreateTopic(t, l.Addrs, topic, 1, replicas, map[string]*string{"segment.bytes": new("8388608")})
	ctx, cancel := context.WithCancel(context.Background())
	stop := l.Cancel
	l.Cancel = func() { stop(); cancel() }
	cl := Client(t, l.Addrs, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	context.AfterFunc(ctx, cl.Close) // a request to a node that is down would not end otherwise
	l.Background(func(int) {
		const size, kept = 256 << 10, 200 // bytes of a record, and records
		value, ticks := Payload(0, size), time.NewTicker(20*time.Millisecond)
		defer ticks.Stop()
		for ; ctx.Err() == nil; <-ticks.C {
			r, err := cl.ProduceSync(ctx, &kgo.Record{Value: value}).First()
			if err != nil || r.Offset%50 != 0 || r.Offset < kept {
				continue
			}
			var before kadm.Offsets
			before.AddOffset(topic, 0, r.Offset-kept, -1)
			soon, cancel := context.WithTimeout(ctx, time.Second)
			_, _ = kadm.NewClient(cl).DeleteRecords(soon, before) // the next one makes up for a failure
			cancel()
		}
	})
}
