package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/batch"
	"chronik/protocol/config"
)

func TestDecompressionLimits(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		level int16
		topic config.Topic
		want  batch.Limits
	}{
		{1, config.Topic{MaxMessageBytes: 32 * mib}, batch.Limits{}},
		{2, config.Topic{MaxMessageBytes: mib}, batch.Limits{Decompressed: 128 * mib, Memory: 256 * mib}},
		{2, config.Topic{MaxMessageBytes: 32 * mib}, batch.Limits{Decompressed: 512 * mib, Memory: 256 * mib}},
		{2, config.Topic{MaxMessageBytes: 32 * mib, Compact: true}, batch.Limits{Decompressed: 256 * mib, Memory: 256 * mib}},
		{2, config.Topic{MaxMessageBytes: 1<<31 - 1}, batch.Limits{Decompressed: 1024 * mib, Memory: 256 * mib}},
	} {
		im := &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: c.level}}
		if got := decompressionLimits(im, &c.topic, budget.Budget{Bytes: 2 << 30}); got != c.want {
			t.Errorf("level %d, max.message.bytes=%d: got %+v, want %+v", c.level, c.topic.MaxMessageBytes, got, c.want)
		}
	}
}

// TestRecompressedBatchesAreCounted: a small request must not become any number of large batches.
func TestRecompressedBatchesAreCounted(t *testing.T) {
	d := newDesk(t)
	d.client.SetUser("a")
	shared := d.client.Shared
	shared.Budget = budget.Budget{Bytes: 32 << 20} // 2 MiB for them
	d.Node.View.Image().Topics["t"].Configs = map[string]string{"compression.type": "uncompressed"}
	raw := batch.Build(batch.Params{Codec: batch.Zstd}, []batch.Record{{Value: make([]byte, 900_000)}})
	partitions := slices.Repeat([]kmsg.ProduceRequestTopicPartition{{Records: raw}}, 10)
	d.request(7, &kmsg.ProduceRequest{Acks: 1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}})
	if len(d.asked) != 3 || shared.recompressed.Load()/900_000 != 3 {
		t.Fatalf("%d batches are appended, and %d bytes counted", len(d.asked), shared.recompressed.Load())
	}
	if !shared.ProduceMustWait("a") || shared.ProduceMustWait("b") {
		t.Error("only the user who holds them should wait")
	}
	d.asked[0].m.(*message.AppendBatch).Free()
	d.client.Close(d.Send)
	d.asked[1].m.(*message.AppendBatch).Free() // the third is lost with its replica
	if n := shared.recompressed.Load(); n != 0 {
		t.Errorf("%d bytes stay counted", n)
	}
}
