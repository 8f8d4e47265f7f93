package metadata

import (
	"encoding/json"
	"fmt"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// entryVersion is the first byte of every entry of __meta. The rest is JSON.
const entryVersion = 1

// entry holds the records of one command.
type entry struct {
	Records []record
}

// record changes one thing; exactly one field is set.
type record struct {
	Node       *nodeRecord       `json:",omitempty"`
	NodeGone   *kafka.NodeID     `json:",omitempty"`
	Topic      *topicRecord      `json:",omitempty"`
	Deleted    *kafka.TopicID    `json:",omitempty"`
	Partitions *partitionsRecord `json:",omitempty"`
	Assigned   *partitionsRecord `json:",omitempty"` // replaces the partitions of these indexes
	Configs    *configsRecord    `json:",omitempty"`
	Producers  *producersRecord  `json:",omitempty"`
	Feature    *featureRecord    `json:",omitempty"`
}

type nodeRecord = cluster.Node

type topicRecord struct {
	Name       string
	ID         kafka.TopicID
	Internal   bool
	Partitions []*cluster.Partition
	Configs    map[string]string
}

type partitionsRecord struct {
	Topic      kafka.TopicID
	Partitions []*cluster.Partition
}

// configsRecord replaces all configs of a resource. Type is Kafka's number: 2 topic, 4 broker, 16
// subscription to client metrics, 32 group. The name of a broker is its node id, or "" for all brokers.
type configsRecord struct {
	Type    int8
	Name    string
	Configs map[string]string
}

type producersRecord struct{ Next kafka.ProducerID }

// featureRecord finalizes a feature at a level. It is written only if all nodes of the cluster know such
// records.
type featureRecord struct {
	Name  string
	Level int16
}

func (e *entry) encode() []byte { return append([]byte{entryVersion}, mustMarshal(e)...) }

// mustMarshal returns the JSON of a record, a command or a reply.
func mustMarshal(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("BUG: %T does not encode: %v", v, err))
	}
	return b
}

func decodeEntry(b []byte) (*entry, error) {
	if len(b) == 0 || b[0] != entryVersion {
		return nil, fmt.Errorf("metadata entry: %w", wal.ErrUnknownVersion)
	}
	e := &entry{}
	if err := json.Unmarshal(b[1:], e); err != nil {
		return nil, fmt.Errorf("metadata entry: %w", err)
	}
	return e, nil
}
