package cluster

import (
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
)

// Promotion is an operator's request to make mirrors writable, and what is left to do for it.
type Promotion struct {
	// Fence stops writes at the source. Switchover also makes the source the standby.
	Fence      bool `json:"Fence,omitempty"`
	Switchover bool `json:"Switchover,omitempty"`
	// KeepReadable permits Mirror.AllowsReads.
	KeepReadable bool `json:"KeepReadable,omitempty"`
	// All makes the link passive.
	All bool `json:"All,omitempty"`
	// Topics is the operator's pattern, and Accepted names the checklist items that the operator has waived. Only one
	// topic of an attempt stores them. They need no feature level: a release that ignores them has no checklist.
	Topics   string   `json:"Topics,omitempty"`
	Accepted []string `json:"Accepted,omitempty"`
	// QuietMs is how long the source's end offsets must stay unchanged; 0 for the default.
	QuietMs int64 `json:"QuietMs,omitempty"`
	// Resume is the state to fall back to.
	Resume MirrorState `json:"Resume,omitempty"`
	// Retries is how often a drain may begin again.
	Retries int `json:"Retries,omitempty"`
	// Abandoned says why this attempt falls back. The source's fence is released only after it is set.
	Abandoned string `json:"Abandoned,omitempty"`
}

// Cutover records the end offsets of a topic's partitions when it was promoted.
type Cutover struct {
	Partitions []PartitionCutover `json:"Partitions"`
}

// PartitionCutover is the end of a partition's mirrored records, and the source's last known end; -1 means unknown.
type PartitionCutover struct {
	End       kafka.Offset         `json:"End"`
	SourceEnd kafka.Offset         `json:"SourceEnd"`
	Contact   kafka.Timestamp      `json:"Contact"`
	Aborted   []AbortedTransaction `json:"Aborted,omitempty"`
	// Epoch is the leader epoch of the last mirrored batch. It is set only if the topic is Discardable.
	Epoch kafka.LeaderEpoch `json:"Epoch,omitempty"`
}

// AbortedTransaction was open at a forced promotion.
type AbortedTransaction struct {
	Producer kafka.ProducerID `json:"producer"`
	First    kafka.Offset     `json:"first_offset"`
}

// FenceACLs returns the ACLs with which the link fences a topic on Kafka, in the order of their creation. m may be nil.
func (m *Mirror) FenceACLs(topic string) (acls []acl.ACL) {
	add := func(p acl.Permission, op acl.Operation) {
		acls = append(acls, acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: topic, Principal: "User:*", Host: "*",
			Operation: op, Permission: p})
	}
	if m != nil && m.AllowsReads {
		add(acl.Allow, acl.Read)
		add(acl.Allow, acl.DescribeConfigs)
	}
	if m != nil && m.DeniesWrites {
		add(acl.Deny, acl.Write)
	}
	return acls
}
