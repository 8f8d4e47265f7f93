package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/node/budget"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/config"
)

// maxExpansion limits a batch's decompressed size, as a multiple of max.message.bytes. The limit is never below
// batch.MaxDecompressed.
const maxExpansion = 16

// decompressionLimits returns the limits for the batches of a topic.
func decompressionLimits(im *cluster.Image, cfg *config.Topic, b budget.Budget) batch.Limits {
	if !im.AtLeast(cluster.Level2) {
		return batch.Limits{} // a node of the first release could not compact or search a larger batch
	}
	l := batch.Limits{Memory: codecMemory(b)}
	l.Decompressed = min(maxExpansion*int64(cfg.MaxMessageBytes), batch.LargestDecompressed)
	if cfg.MayCompact() { // compaction holds whole records in memory
		l.Decompressed = min(l.Decompressed, l.Memory)
	}
	l.Decompressed = max(l.Decompressed, batch.MaxDecompressed)
	return l
}

// codecMemory returns the most memory that decompressing one batch may need.
func codecMemory(b budget.Budget) int64 {
	return min(max(b.OneRequest(), 16<<20), batch.LargestDecompressed)
}

// decompressionRemedy returns the advice to append to the error for a batch that exceeds a decompression limit.
func decompressionRemedy(im *cluster.Image, limit batch.Limit) string {
	switch {
	case !im.AtLeast(cluster.Level2):
		return "; send smaller batches, or run " + remedy.Upgrade.With().String() + " for higher limits"
	case limit == batch.MemoryLimit:
		return "; send smaller batches, use another codec or a lower level, or raise " + budget.Setting
	}
	return "; send smaller batches, or raise max.message.bytes (for a compacted topic also " + budget.Setting + ")"
}

// WorkingMemory returns the bytes that a request's handler needs until it returns, beyond the request itself.
func WorkingMemory(req kmsg.Request, b budget.Budget) (n int64) {
	produce, ok := req.(*kmsg.ProduceRequest)
	if !ok {
		return 0
	}
	for i := range produce.Topics {
		for j := range produce.Topics[i].Partitions {
			n = max(n, batch.WorkingMemory(produce.Topics[i].Partitions[j].Records))
		}
	}
	return min(n, codecMemory(b)) // a batch that needs more is refused
}

const tooMuchRecompressed = "The request is too large for this broker's memory with the topic's compression.type; " +
	"send smaller requests, or raise " + budget.Setting

// hold retains the memory of a validated batch until free is called. A recompressed batch may be much larger than its part
// of the frame, so it is accounted for separately. ok is false if the request has used up its budget for recompressed
// batches.
func (p *produceCall) hold(raw, valid []byte) (free func(), ok bool) {
	if &raw[0] == &valid[0] {
		return p.Retain(), true
	}
	client := p.Client
	shared := p.Client.Shared
	size := int64(len(valid))
	if p.recompressed >= shared.Budget.OneRequest()/2 {
		return nil, false
	}
	p.recompressed += size
	client.recompressed.Add(size)
	shared.recompressed.Add(client.user, size)
	release := p.Retain()
	return func() {
		if client.recompressed.Add(-size) >= 0 { // else Close has released it
			shared.recompressed.Add(client.user, -size)
		}
		release()
	}, true
}
