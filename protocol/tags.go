package protocol

import "github.com/twmb/franz-go/pkg/kmsg"

// Tag returns the value of a tagged field that Kafka's schemas do not define. Chronik's commands use such fields to
// request information that Kafka's APIs do not provide.
func Tag(tags *kmsg.Tags, tag uint32) (value []byte, ok bool) {
	tags.Each(func(t uint32, b []byte) {
		if t == tag {
			value, ok = b, true
		}
	})
	return value, ok
}
