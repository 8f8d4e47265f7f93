package extension

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// waitingTag is a tagged field of a partition in the responses to ReadShareGroupStateSummary and
// DescribeShareGroupOffsets, far above Kafka's tags. Other clients skip it.
const waitingTag = 0x4349

// SetWaiting stores in tags how many records of a share group's lag are waiting for a retry. Zero is omitted.
func SetWaiting(tags *kmsg.Tags, records int64) {
	if records > 0 {
		tags.Set(waitingTag, binary.AppendVarint(nil, records))
	}
}

// Waiting returns the count stored by SetWaiting, or 0.
func Waiting(tags *kmsg.Tags) (records int64) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == waitingTag {
			records, _ = binary.Varint(value)
		}
	})
	return max(records, 0)
}
