package batch

import (
	"encoding/binary"

	"chronik/protocol/kafka"
)

// BuildPlaceholder returns an empty batch that spans the given number of offsets, like one that compaction has emptied.
func BuildPlaceholder(offsets int32) []byte {
	b := Build(Params{}, []Record{{Timestamp: kafka.NoTimestamp}})[:HeaderSize]
	binary.BigEndian.PutUint32(b[offLastDelta:], uint32(offsets-1))
	binary.BigEndian.PutUint32(b[offRecordCount:], 0)
	seal(b)
	return b
}
