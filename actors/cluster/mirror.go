package cluster

import (
	"chronik/protocol/kafka"
	"chronik/wal"
)

// MirrorState is a topic's step on the way from a mirror to a writable topic, or back.
type MirrorState string

// The states. Within a generation, a topic never leaves Promoting and Promoted for an earlier one.
const (
	// Fenced is a formerly writable topic that takes no more records, only the markers of its open transactions.
	Fenced MirrorState = "fenced"
	// Mirroring copies, and refuses writes.
	Mirroring MirrorState = "mirroring"
	// Forwarding copies, and passes writes on to the source.
	Forwarding MirrorState = "forwarding"
	// Draining copies, and delays writes.
	Draining MirrorState = "draining"
	// Promoting has each leader log the promotion, after which its partition is writable.
	Promoting MirrorState = "promoting"
	// Promoted means that all partitions have done so.
	Promoted MirrorState = "promoted"
)

// Mirror describes a topic that is or was the copy of one in another cluster. It needs feature level 4.
type Mirror struct {
	// Link is the name of the ClusterLink; "" if there is none.
	Link  string      `json:"Link,omitempty"`
	State MirrorState `json:"State"`
	// Generation begins at 1, and grows when a writable topic is fenced. Fences and promotions in a partition's log carry
	// it, so a leader with stale metadata undoes neither.
	Generation uint32 `json:"Generation"`
	// SourceID is the topic's id at the source; zero if the source has no topic ids.
	SourceID kafka.TopicID `json:"SourceID"`
	// Term is the lowest term in which the partitions lead: far above the source's leader epochs. It only grows.
	Term wal.Term `json:"Term"`
	// Forced marks a promotion that did not wait for the source.
	Forced bool `json:"Forced,omitempty"`
}

// Copying reports whether the topic takes batches from the source. m may be nil.
func (m *Mirror) Copying() bool {
	return m != nil && (m.State == Mirroring || m.State == Forwarding || m.State == Draining)
}

// ReadOnly reports whether the topic belongs to another cluster. m may be nil.
func (m *Mirror) ReadOnly() bool { return m.Copying() || m != nil && m.State == Fenced }

// StoredAs returns the id of the topic's replicas and objects. It never changes, and is never used again.
func (t *Topic) StoredAs() kafka.TopicID {
	if t.StorageID != (kafka.TopicID{}) {
		return t.StorageID
	}
	return t.ID
}

// Stored returns the topic that is stored under an id, or nil.
func (im *Image) Stored(id kafka.TopicID) *Topic {
	if t := im.ByID[id]; t != nil && t.StoredAs() == id {
		return t
	}
	return im.ByStorageID[id]
}
