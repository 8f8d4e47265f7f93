package lagcause

import (
	"fmt"
	"time"
)

// Facts is what is known about a group.
type Facts struct {
	Group, Type, State string
	Members            []Member
	Partitions         []Partition
	// Expired counts, by topic, the records that retention deleted unread.
	Expired map[string]int64
	// Discarded counts, by topic, the records that a share group gave up at its delivery limit.
	Discarded map[string]int64
	// Consumed is in offsets per second, by topic. A topic is absent if its rate is unknown.
	Consumed map[string]float64
	// CommitInterval is 0 unless consumers keep committing without joining the group, as Flink's do.
	CommitInterval time.Duration
	// KeepsUp has the topics in which the latest commits have reached the recent records.
	KeepsUp []string
	// JoinsWithoutCommit counts the recent starts of consumers in a group that has no offsets.
	JoinsWithoutCommit int
	// OffsetsLeft is the time until the offsets of an idle group expire, or 0 if it is unknown.
	OffsetsLeft time.Duration
	// Incomplete is set if Partitions may lack some partitions of the group's topics.
	Incomplete bool
	// Measured is false if the cluster has no facts beyond those of Kafka's API.
	Measured bool
}

// Member is a member of the group. Members with the same client id and host cannot be told apart by their fetches.
type Member struct {
	ClientID, Host string
	Assigned       int // partitions
	// Silent is how long it has sent no fetch: 0 if unknown, and Never if none of its connections has.
	Silent                   time.Duration
	Throttled, ReadCommitted bool
}

// Never is the Silent of a member without any fetch.
const Never = time.Duration(1<<63 - 1)

// Partition is a partition that the group reads, or should read. Unknown offsets and counts are negative.
type Partition struct {
	Topic string
	Index int32
	// Offset is the committed one. Next is the offset of the first unread record, also if nothing is committed.
	Offset, Next, End int64
	// Unread is the lag. Without an offset, it is the number of retained records.
	Unread int64
	// Age is that of the first unread record; negative if unknown.
	Age        time.Duration
	Owners     []int // indexes of Members
	Subscribed bool
	// Overtaken is set if the log start has passed the group, now or before an unacknowledged loss, and records remain.
	Overtaken bool
	BeyondEnd bool
	Expiring  int64 // unread records that retention will delete soon
	Deleted   int64 // offsets that were deleted before the group committed them, and that Facts.Expired omits
	Retention time.Duration
	// Stalled is a lower bound on how long the group has stayed at Next, and Joins counts the consumers that started meanwhile.
	Stalled     time.Duration
	Joins       int
	Produced    float64 // offsets per second; negative if unknown
	Consumed    float64 // offsets per second; 0 if unknown
	Transaction *Transaction
}

func (p *Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Transaction is a partition's oldest open transaction.
type Transaction struct {
	ID         string // empty if unknown
	ProducerID int64
	Offset     int64
	Age        time.Duration
}
