package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// LogTailRequest names an offset of a partition.
type LogTailRequest struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// LogTailResponse has Empty set if the log has no batch from that offset up to HighWatermark.
type LogTailResponse struct {
	Empty         bool  `json:"empty"`
	HighWatermark int64 `json:"high_watermark"`
}

// LogTail asks a leader whether a log ends in a gap, as after a loss. An empty fetch response does not prove that.
var LogTail = &extension.Call[LogTailRequest, LogTailResponse]{Name: "log-tail",
	Via: extension.Shared, Limit: small, Needs: []extension.Need[LogTailRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *LogTailRequest) string { return r.Topic }}}}
