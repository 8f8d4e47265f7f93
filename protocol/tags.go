package protocol

import "github.com/twmb/franz-go/pkg/kmsg"

// Tag returns the value of a tagged field that Kafka's schemas do not have. Chronik's commands ask in these for what
// Kafka's API cannot tell.
func Tag(tags *kmsg.Tags, tag uint32) (value []byte, ok bool) {
	tags.Each(func(t uint32, b []byte) {
		if t == tag {
			value, ok = b, true
		}
	})
	return value, ok
}
