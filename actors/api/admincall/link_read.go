package admincall

import (
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// LinkReadRequest names an offset in the source of a mirror.
type LinkReadRequest struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Records asks for the stable batches themselves instead of checksums.
	Records bool `json:"records,omitempty"`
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
	// Bytes were fetched for the chunk.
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

// LinkRead has a node read from a link's source, so that the caller needs no credentials there.
var LinkRead = &extension.Call[LinkReadRequest, LogChunk]{Name: "link-read", Via: extension.Shared,
	OnCluster: acl.Alter, Limit: small, Needs: []extension.Need[LinkReadRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *LinkReadRequest) string { return r.Topic }}}}
