package kafka

import (
	"encoding/base64"
	"fmt"
)

// Offset is the position of a record in a partition's log, counted from 0. Each record, control records
// included, takes exactly one offset.
type Offset int64

// NoOffset stands for "no such offset" on the wire.
const NoOffset Offset = -1

// LeaderEpoch is the term of the partition's Raft group in which a batch was proposed. It never decreases
// along the log.
type LeaderEpoch int32

// NoLeaderEpoch is sent by clients that do not know the epoch.
const NoLeaderEpoch LeaderEpoch = -1

// NodeID is the id of a broker, as clients see it (--node-id).
type NodeID int32

// NoNode stands for "no broker" on the wire.
const NoNode NodeID = -1

// PartitionIndex numbers a topic's partitions from 0.
type PartitionIndex int32

// ProducerID identifies an idempotent producer.
type ProducerID int64

// NoProducer is the producer id of batches that are not idempotent.
const NoProducer ProducerID = -1

// ProducerEpoch fences older instances of a producer with the same id.
type ProducerEpoch int16

// Sequence numbers the records of one producer id and epoch in one partition. It wraps from 2^31-1 to 0.
type Sequence int32

// Generation counts the rebalances of a consumer group.
type Generation int32

// Timestamp is in milliseconds since the Unix epoch.
type Timestamp int64

// NoTimestamp marks a batch or a response without a timestamp.
const NoTimestamp Timestamp = -1

// TopicID is the id that a topic keeps as long as it exists (KIP-516). The zero value means "none".
type TopicID [16]byte

// String returns the id as Kafka prints it: in URL-safe base64 without padding.
func (t TopicID) String() string { return base64.RawURLEncoding.EncodeToString(t[:]) }

// IsZero reports whether there is no id.
func (t TopicID) IsZero() bool { return t == TopicID{} }

// Undashed makes random bytes fit to be the id of a topic, a cluster or a directory: their text does not begin with
// a dash, which Kafka's tools would take for an option.
func Undashed(id [16]byte) [16]byte {
	if TopicID(id).String()[0] == '-' {
		id[0] = ^id[0]
	}
	return id
}

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition PartitionIndex
}

// String returns the usual TOPIC-P.
func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }
