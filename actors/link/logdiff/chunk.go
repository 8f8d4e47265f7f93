package logdiff

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// FetchBytes is the size of a read, unless one batch is larger.
const FetchBytes = 2 << 20

// ChunkOf turns the response to a fetch into a chunk, which shares its memory.
func ChunkOf(p *kmsg.FetchResponseTopicPartition, offset int64, records bool) (message.LogChunk, error) {
	return ChunkFor(p, message.LinkReadRequest{Offset: offset, Records: records})
}

// checksum returns the sum of an intact batch. With crc, it joins the batch's own CRC-32C with a CRC of another polynomial,
// which also covers the offset and leader epoch.
func checksum(h *batch.Header, raw []byte, crc bool) uint64 {
	if crc {
		return uint64(h.CRC)<<32 | uint64(crc32.ChecksumIEEE(raw))
	}
	sum := sha256.Sum256(raw)
	return binary.BigEndian.Uint64(sum[:])
}

// ChunkFor is ChunkOf with the options of a request.
func ChunkFor(p *kmsg.FetchResponseTopicPartition, req message.LinkReadRequest) (message.LogChunk, error) {
	offset, records := req.Offset, req.Records
	c := message.LogChunk{Start: p.LogStartOffset, Stable: p.LastStableOffset, End: p.HighWatermark, Next: offset,
		Bytes: len(p.RecordBatches)}
	size := 0
	for h, raw := range batch.Split(p.RecordBatches) {
		if size >= FetchBytes || !batch.Intact(raw) { // a source may ignore the size limit
			break
		}
		size, c.Next = size+len(raw), max(c.Next, int64(h.NextOffset()))
		if !records {
			c.Sums = append(c.Sums, message.BatchSum{First: int64(h.BaseOffset), Last: int64(h.LastOffset()),
				Sum: checksum(&h, raw, req.CRC)})
		}
	}
	if size == 0 && len(p.RecordBatches) > 0 { // only a later batch may be cut off
		return c, fmt.Errorf("the batch at offset %d is corrupt, or has an old message format", offset)
	}
	if records {
		c.Batches = p.RecordBatches[:size]
		for _, a := range p.AbortedTransactions {
			c.Aborted = append(c.Aborted,
				cluster.AbortedTransaction{Producer: kafka.ProducerID(a.ProducerID), First: kafka.Offset(a.FirstOffset)})
		}
	}
	return c, nil
}
