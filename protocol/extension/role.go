package extension

import "github.com/twmb/franz-go/pkg/kmsg"

// roleTag is a tagged field of a partition in the response to DescribeProducers. Other clients skip it.
const roleTag = 0x434b

// Role tells whether the open transactions that a replica lists may be compared with those of the coordinators.
type Role byte

// Apache Kafka and releases before 0.6.0 send no role, which reads as Leader.
const (
	Leader   Role = iota
	Follower      // it may lack markers that are committed
	Mirror        // the coordinators are in the source cluster
)

// SetRole stores a role in tags. Leader is omitted.
func SetRole(tags *kmsg.Tags, role Role) {
	if role != Leader {
		tags.Set(roleTag, []byte{byte(role)})
	}
}

// RoleOf returns the role stored by SetRole.
func RoleOf(tags *kmsg.Tags) (role Role) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == roleTag && len(value) == 1 {
			role = Role(value[0])
		}
	})
	return role
}
