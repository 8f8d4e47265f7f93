package message

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/quota"
	"chronik/wal"
)

// GroupCall passes a Kafka request about one group to the group manager. Only ListGroups is about all groups
// of the node. The connection has decoded the request, whose version is Request.GetVersion().
type GroupCall struct {
	ReplyTo
	Group      string
	ClientID   string
	ClientHost string
	Request    kmsg.Request
	// MayUseTopic reports whether the client may describe or create a topic that the request does not name. It
	// may be called from any actor. It is nil if everything is allowed.
	MayUseTopic func(op acl.Operation, topic string) bool
	// User is whose share of the node's memory the request uses; see budget.Pool.
	User string
	// Mutations is charged for the topics that the request makes the coordinator create.
	Mutations quota.Account
	// Copy marks an OffsetCommit or AlterShareGroupOffsets as a cluster link's.
	Copy *OffsetCopy
}

// GroupReply answers GroupCall with the response of the same key and version.
type GroupReply struct {
	Answered
	Response kmsg.Response
}

// CoordinatorElected tells the manager of groups, transactions or share groups whether this node leads a
// partition of its internal topic.
type CoordinatorElected struct {
	Partition kafka.PartitionIndex
	Group     wal.GroupID
	Epoch     kafka.LeaderEpoch
	Leading   bool
}

// TopicsDeleted tells the group manager to drop committed offsets of deleted topics. IDs has their stored ids by
// name: there may be a new topic of the same name.
type TopicsDeleted struct{ IDs map[string]kafka.TopicID }
