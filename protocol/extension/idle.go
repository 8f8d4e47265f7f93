package extension

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
)

// idleTag is a tagged field with the time for which a group has had neither members nor commits. In a ListGroups request
// it asks for that time, which each group then has in the response. In a DeleteGroups request it is a
// minimum: a group that was used more recently gets NON_EMPTY_GROUP.
const idleTag = 0x434b

// SetIdle stores an idle time in tags.
func SetIdle(tags *kmsg.Tags, idle time.Duration) {
	tags.Set(idleTag, binary.AppendVarint(nil, int64(idle)))
}

// Idle returns the idle time in tags, and whether there is one.
func Idle(tags *kmsg.Tags) (time.Duration, bool) {
	value, _ := protocol.Tag(tags, idleTag)
	idle, size := binary.Varint(value)
	return time.Duration(idle), size > 0
}
