package extension

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
	"chronik/protocol/kafka"
)

// Undelayed is the replica id that makes Fetch and ListOffsets ignore a topic's delivery.delay.ms. Such a fetch needs
// Alter on the cluster. For the latest offset, ListOffsets returns the delay in the otherwise unused timestamp field.
// Apache Kafka uses this id for a debugging consumer, whose latest offset may be uncommitted.
const Undelayed = -2

// delayTag is a tagged field of a partition in the response to such a fetch.
const delayTag = 0x434a

// Delay is the state of a partition's delivery delay. It is zero if there is none.
type Delay struct {
	Ms       int64
	Released kafka.Offset // consumers may read below it
}

// SetDelay stores d in a partition's tagged fields, unless there is no delay.
func SetDelay(tags *kmsg.Tags, d Delay) {
	if d.Ms > 0 {
		tags.Set(delayTag, binary.AppendVarint(binary.AppendVarint(nil, d.Ms), int64(d.Released)))
	}
}

// DelayOf returns the delay stored by SetDelay, or the zero Delay.
func DelayOf(tags *kmsg.Tags) Delay {
	value, _ := protocol.Tag(tags, delayTag)
	ms, n := binary.Varint(value)
	released, _ := binary.Varint(value[max(n, 0):])
	return Delay{max(ms, 0), kafka.Offset(released)}
}
