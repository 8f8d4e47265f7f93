package metadata

import (
	"encoding/json"
	"fmt"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
)

// entryVersion is the first byte of every entry of __meta. The rest is JSON.
const entryVersion = 1

// entry holds the records of one command.
type entry struct {
	Records []record `json:"Records"`
	// Nonce is drawn by the leader's process; see cluster.Change. It needs feature level 5.
	Nonce uint64 `json:"Nonce,omitempty"`
}

// record changes one thing; exactly one field is set.
type record struct {
	Node       *nodeRecord       `json:"Node,omitempty"`
	NodeGone   *kafka.NodeID     `json:"NodeGone,omitempty"`
	Topic      *topicRecord      `json:"Topic,omitempty"`
	Deleted    *kafka.TopicID    `json:"Deleted,omitempty"`
	Renamed    *renameRecord     `json:"Renamed,omitempty"`
	Partitions *partitionsRecord `json:"Partitions,omitempty"`
	Assigned   *partitionsRecord `json:"Assigned,omitempty"` // replaces the partitions of these indexes
	Configs    *configsRecord    `json:"Configs,omitempty"`
	Producers  *producersRecord  `json:"Producers,omitempty"`
	Feature    *featureRecord    `json:"Feature,omitempty"`
	Users      usersRecord       `json:"Users,omitempty"`
	Security   *cluster.Security `json:"Security,omitempty"`
	Access     *accessRecord     `json:"Access,omitempty"`

	ObjectStore *cluster.ObjectStore `json:"ObjectStore,omitempty"`
	Sessions    cluster.Sessions     `json:"Sessions,omitempty"`
	Link        *linkRecord          `json:"Link,omitempty"`
	Mirror      *mirrorRecord        `json:"Mirror,omitempty"`

	ConfigsChecked bool `json:"ConfigsChecked,omitempty"` // needs feature level 5

	Tables  *tablesRecord  `json:"Tables,omitempty"`
	Outside *outsideRecord `json:"Outside,omitempty"`

	AppliedFile *cluster.AppliedFile  `json:"AppliedFile,omitempty"` // needs feature level 6
	Revocations cluster.Revocations   `json:"Revocations,omitempty"` // needs feature level 6
	OffsetReset *cluster.OffsetReset  `json:"OffsetReset,omitempty"` // needs feature level 7
	Unread      *cluster.UnreadChange `json:"Unread,omitempty"`      // needs feature level 8
	Evicted     *cluster.Eviction     `json:"Evicted,omitempty"`     // needs feature level 7
}

type nodeRecord = cluster.Node

type topicRecord struct {
	Name       string               `json:"Name"`
	ID         kafka.TopicID        `json:"ID"`
	Internal   bool                 `json:"Internal"`
	Partitions []*cluster.Partition `json:"Partitions"`
	Configs    map[string]string    `json:"Configs"`
	Creator    string               `json:"Creator,omitempty"`
	Mirror     *cluster.Mirror      `json:"Mirror,omitempty"`
	StorageID  kafka.TopicID        `json:"StorageID,omitzero"`
}

type partitionsRecord struct {
	Topic      kafka.TopicID        `json:"Topic"`
	Partitions []*cluster.Partition `json:"Partitions"`
	// ReadFromStart is appended to the topic's. It needs feature level 8.
	ReadFromStart []int32 `json:"ReadFromStart,omitempty"`
}

// configsRecord replaces all configs of a resource. Type is Kafka's number: 2 topic, 4 broker, 16
// subscription to client metrics, 32 group. The name of a broker is its node id, or "" for all brokers.
type configsRecord struct {
	Type    int8              `json:"Type"`
	Name    string            `json:"Name"`
	Configs map[string]string `json:"Configs"`
	Creator string            `json:"Creator,omitempty"`
}

type producersRecord struct {
	Next kafka.ProducerID `json:"Next"`
	Skip bool             `json:"Skip,omitempty"` // sets Image.ProducerSkip
}

// featureRecord finalizes a feature at a level. It is written only if all nodes of the cluster know such
// records.
type featureRecord struct {
	Name  string `json:"Name"`
	Level int16  `json:"Level"`
}

func (e *entry) encode() []byte { return append([]byte{entryVersion}, must.JSON(e)...) }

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
