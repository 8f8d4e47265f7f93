package message

import "time"

// CountExpiring asks the manager of groups or of transactions how many idle groups would lose offsets, or how many
// transactional ids would expire, with another retention.
type CountExpiring struct {
	ReplyTo
	Retention time.Duration
}

// CountExpiringReply has the count for some partitions of the coordinator's topic.
type CountExpiringReply struct {
	Answered
	Count      int64
	Partitions []int32
}
