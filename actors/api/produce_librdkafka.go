package api

import (
	"slices"
	"strings"
	"time"

	"chronik/wal"
)

// An idempotent librdkafka producer has five requests under way, each with one partition. If they take half a second, as with
// object.store.replication=all, it serves ten partitions a second, and the others wait until they time out. A
// backlogTrial would serve them only every 50 s.

// maxSlowPartitions is the most partitions of a node that such a producer can write through the object store.
const maxSlowPartitions = 10

// slowWritesFor is how long a partition counts after its last batch.
const slowWritesFor = 30 * time.Second

// slowWrite is a producer's last batch to a partition.
type slowWrite struct {
	group wal.GroupID
	at    time.Duration
}

// slowWrites has a connection's most recently written partitions, oldest first.
type slowWrites []slowWrite

// usesLibrdkafka reports whether the client is librdkafka, or one of its bindings.
func (c *Client) usesLibrdkafka() bool {
	return strings.Contains(c.Software, "rdkafka") || strings.HasPrefix(c.Software, "confluent-kafka")
}

// add records a batch, and reports whether the producer has recently written to too many partitions.
func (s *slowWrites) add(group wal.GroupID, now time.Duration) (tooMany bool) {
	writes := slices.DeleteFunc(*s, func(w slowWrite) bool { return w.group == group || now-w.at > slowWritesFor })
	if len(writes) > maxSlowPartitions {
		writes = slices.Delete(writes, 0, 1)
	}
	*s = append(writes, slowWrite{group, now})
	return len(*s) > maxSlowPartitions
}
