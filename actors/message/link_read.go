package message

import (
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/extension"
)

// ReadSourceTimeout is how long the sender of a ReadSource waits. It is below that of the client's request.
const ReadSourceTimeout = 8 * time.Second

// ReadSource asks the mirror manager to read a chunk of a partition from a link's source.
type ReadSource struct {
	ReplyTo
	LinkReadRequest
}

// ReadSourceReply answers ReadSource. After REQUEST_TIMED_OUT, another attempt may succeed.
type ReadSourceReply struct {
	Answered
	Chunk *LogChunk
	Err   *extension.Error
}

// LinkReadRequest names an offset in the source of a mirror.
type LinkReadRequest struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Records asks for the stable batches themselves instead of checksums.
	Records bool `json:"records,omitempty"`
	// CRC asks for checksums made of CRCs, which are much cheaper than SHA-256. It needs feature level 7.
	CRC bool `json:"crc,omitempty"`
}

// LogChunk is a part of a log. For an offset outside the log, it has only the bounds.
type LogChunk struct {
	// Start, Stable and End are the log start offset, last stable offset and high watermark.
	Start  int64 `json:"start"`
	Stable int64 `json:"stable"`
	End    int64 `json:"end"`
	// Next is the offset after the last batch, or else the one that was asked for.
	Next    int64                        `json:"next"`
	Sums    []BatchSum                   `json:"sums,omitempty"`
	Batches []byte                       `json:"batches,omitempty"`
	Aborted []cluster.AbortedTransaction `json:"aborted,omitempty"`
	// Bytes is the number of bytes fetched for the chunk.
	Bytes int `json:"bytes"`
	// Partitions is the topic's partition count.
	Partitions int `json:"partitions"`
}

// BatchSum is the checksum of all bytes of a batch.
type BatchSum struct {
	First int64  `json:"first"`
	Last  int64  `json:"last"`
	Sum   uint64 `json:"sum"`
}
