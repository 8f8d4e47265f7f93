package extension

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
)

// fromStartTag is an empty tagged field of a topic in CreatePartitions. In the request, it asks that groups with offsets
// in the topic get offset 0 in the new partitions. In the response, it confirms that they do.
const fromStartTag = 0x434c

// SetFromStart adds the field to tags.
func SetFromStart(tags *kmsg.Tags) { tags.Set(fromStartTag, nil) }

// FromStart reports whether tags has the field.
func FromStart(tags *kmsg.Tags) bool {
	_, ok := protocol.Tag(tags, fromStartTag)
	return ok
}
