package api

import (
	"slices"
	"strings"

	"chronik/protocol/batch"
	"chronik/wal"
)

// An idempotent librdkafka producer has five requests under way, each with one partition. If they take half a second, as with
// object.store.replication=all, it serves ten partitions a second, and the others wait until they time out.

// maxSlowPartitions is for how many partitions of a node such a producer can wait for the object store.
const maxSlowPartitions = 10

// usesLibrdkafka reports whether the client is librdkafka, or one of its bindings.
func (c *Client) usesLibrdkafka() bool {
	return strings.Contains(c.Software, "rdkafka") || strings.HasPrefix(c.Software, "confluent-kafka")
}

// needsFastCommits is called for each batch to a partition in the mode all. It reports whether the producer writes to too many.
func (c *Client) needsFastCommits(h *batch.Header, group wal.GroupID) bool {
	if h.ProducerID < 0 || !c.usesLibrdkafka() {
		return false
	}
	if len(c.slowPartitions) <= maxSlowPartitions && !slices.Contains(c.slowPartitions, group) {
		c.slowPartitions = append(c.slowPartitions, group)
	}
	return len(c.slowPartitions) > maxSlowPartitions
}
