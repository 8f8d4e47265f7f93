package message

import (
	"encoding/json"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// CommandKind names a metadata command. The types of the bodies are below.
type CommandKind string

// The metadata commands. Each is decided by the leader of __meta. On other nodes, the metadata actor
// forwards it there over the peer link.
const (
	CmdCreateTopics     CommandKind = "create-topics"
	CmdDeleteTopics     CommandKind = "delete-topics"
	CmdCreatePartitions CommandKind = "create-partitions"
	CmdAlterConfigs     CommandKind = "alter-configs"
	CmdAllocateProducer CommandKind = "allocate-producers"
	CmdUpdateNode       CommandKind = "update-node"
	CmdRegister         CommandKind = "register"
	CmdUnregister       CommandKind = "unregister"
	CmdSetVoter         CommandKind = "set-voter"
	CmdReassign         CommandKind = "reassign"
	CmdReached          CommandKind = "reached"
	CmdUpdateFeatures   CommandKind = "update-features"
	CmdAlterSessions    CommandKind = "alter-sessions"  // its body is a cluster.SessionChange
	CmdRecordFile       CommandKind = "record-file"     // its body is a cluster.AppliedFile, its reply a FileRecorded
	CmdRecordReset      CommandKind = "record-reset"    // its body is a cluster.OffsetReset
	CmdUpdateExpired    CommandKind = "update-expired"  // its body is a cluster.UnreadChange
	CmdDescribeQuorum   CommandKind = "describe-quorum" // changes nothing: the leader describes the replicas
	CmdBarrier          CommandKind = "barrier"         // changes nothing: see MetaCommandReply.Caught
)

// MetaCommand asks for a change of the cluster's metadata. Body is the command in JSON, so that it can be
// sent to another node. With ValidateOnly nothing is proposed. The reply comes once the change is applied on
// the node of the sender.
type MetaCommand struct {
	ReplyTo
	Kind         CommandKind
	Body         json.RawMessage
	ValidateOnly bool
	Deadline     time.Time
}

// SharedBarrier asks for a CmdBarrier that is shared with all who ask in the same tick. The reply is a MetaCommandReply.
// It is for partition replicas, of which thousands ask at once when a node is replaced.
type SharedBarrier struct{ ReplyTo }

// MetaCommandReply answers MetaCommand. Reason is the error of the command as a whole (NOT_CONTROLLER,
// REQUEST_TIMED_OUT, …). The results of its parts are in Body.
type MetaCommandReply struct {
	Answered
	Reason  kerror.Code
	Message string
	Body    json.RawMessage
}

// Caught reports whether a reply to CmdBarrier shows that this node has caught up, which means that it has
// applied everything that was committed when it asked. What its image lacks was then deleted, and is not
// just unknown here yet. A leader of an older release refuses the command as unknown, which counts as well.
func (r *MetaCommandReply) Caught() bool {
	return r.Reason == kerror.None || r.Reason == kerror.InvalidRequest
}

// The bodies of commands and replies.
type (
	// FileRecorded describes a file before CmdRecordFile. If neither field is set, the cluster cannot tell.
	FileRecorded struct {
		Applied bool `json:"Applied,omitempty"`
		New     bool `json:"New,omitempty"`
	}
	// CreateTopics creates topics; each succeeds or fails by itself.
	CreateTopics struct {
		Topics []CreateTopic `json:"Topics"`
	}
	// CreateTopic is one topic. Partitions and ReplicationFactor may be -1 for the defaults. Assignments
	// are by partition index.
	CreateTopic struct {
		Name              string            `json:"Name"`
		Partitions        int32             `json:"Partitions"`
		ReplicationFactor int16             `json:"ReplicationFactor"`
		Assignments       map[int32][]int32 `json:"Assignments"`
		Configs           map[string]string `json:"Configs"`
		Internal          bool              `json:"Internal"`
		// Seed makes it a copy of a topic in a restore point. It needs feature level 3.
		Seed *cluster.Seed `json:"Seed,omitempty"`
		// Table is that topic's table in the point. It needs feature level 6.
		Table *cluster.TableSeed `json:"Table,omitempty"`
		// TableAt is the time of the restore. It dates the table's gaps.
		TableAt kafka.Timestamp `json:"TableAt,omitempty"`
		// Creator becomes cluster.Topic.Creator. It is ignored below feature level 4.
		Creator string `json:"Creator,omitempty"`
		// Mirror is set only within CmdAlterLink.
		Mirror *cluster.Mirror `json:"-"`
	}
	// TopicResult is the outcome for one topic.
	TopicResult struct {
		Name              string      `json:"Name"`
		ID                [16]byte    `json:"ID"`
		Code              kerror.Code `json:"Code"`
		Message           string      `json:"Message"`
		Partitions        int32       `json:"Partitions"`
		ReplicationFactor int16       `json:"ReplicationFactor"`
	}
	// TopicResults answers CreateTopics, DeleteTopics and CreatePartitions.
	TopicResults struct {
		Topics []TopicResult `json:"Topics"`
	}
	// DeleteTopics deletes by name or, when Name is empty, by id. With both, the topic must have that id.
	DeleteTopics struct {
		Topics []TopicName `json:"Topics"`
		// Drained describes those that fill a table. It needs feature level 6.
		Drained []TopicLogs `json:"Drained,omitempty"`
	}
	// TopicName names a topic by name or id.
	TopicName struct {
		Name string   `json:"Name"`
		ID   [16]byte `json:"ID"`
	}
	// CreatePartitions grows topics.
	CreatePartitions struct {
		Topics []GrowTopic `json:"Topics"`
	}
	// GrowTopic is one topic's new partition count; Assignments are for the new partitions only.
	GrowTopic struct {
		Name        string    `json:"Name"`
		Count       int32     `json:"Count"`
		Assignments [][]int32 `json:"Assignments"`
		// ReadFromStart adds the new partitions to the topic's ReadFromStart. It needs feature level 8.
		ReadFromStart bool `json:"ReadFromStart,omitempty"`
	}
	// AlterConfigs changes configs incrementally.
	AlterConfigs struct {
		Resources []AlterResource `json:"Resources"`
	}
	// AlterResource changes one resource. Type is Kafka's number: 2 topic, 4 broker, 16 client metrics, 32
	// group. With Replace, all configs that are not set here are removed.
	AlterResource struct {
		Type    int8          `json:"Type"`
		Name    string        `json:"Name"`
		Replace bool          `json:"Replace"`
		Ops     []AlterConfig `json:"Ops"`
		// User goes to cluster.Image.ConfigCreators. It is ignored below feature level 4.
		User string `json:"User,omitempty"`
	}
	// AlterConfig is one change: Op 0 set, 1 delete, 2 append, 3 subtract (Kafka's numbers).
	AlterConfig struct {
		Key   string  `json:"Key"`
		Value *string `json:"Value"`
		Op    int8    `json:"Op"`
	}
	// AlterResult is the outcome for one resource.
	AlterResult struct {
		Type    int8        `json:"Type"`
		Name    string      `json:"Name"`
		Code    kerror.Code `json:"Code"`
		Message string      `json:"Message"`
		Old     string      `json:"Old,omitempty"` // the replaced values, for the audit log; needs feature level 7
	}
	// AlterResults answers AlterConfigs.
	AlterResults struct {
		Resources []AlterResult `json:"Resources"`
	}
	// UpdateFeatures changes the finalized levels of features, all or none. The reply names the one that
	// failed.
	UpdateFeatures struct {
		Features []UpdateFeature `json:"Features"`
	}
	// UpdateFeature is one of them. Type is Kafka's number: 1 upgrade, 2 safe downgrade, 3 unsafe downgrade.
	UpdateFeature struct {
		Name  string `json:"Name"`
		Level int16  `json:"Level"`
		Type  int8   `json:"Type"`
	}
	// Register makes a directory a member. Lost names the node's previous one if an operator has declared it
	// lost.
	Register struct {
		cluster.Node
		Lost string `json:"Lost,omitempty"`
	}
	// Unregister removes a node from the cluster.
	Unregister struct {
		Node kafka.NodeID `json:"Node"`
	}
	// SetVoter decides whether a node votes in the metadata log.
	SetVoter struct {
		Node      kafka.NodeID    `json:"Node"`
		Directory wal.DirectoryID `json:"Directory"`
		Votes     bool            `json:"Votes"`
	}
	// Reassign moves partitions to other nodes. If Replicas is nil, it cancels a reassignment.
	Reassign struct {
		Topics      []ReassignTopic `json:"Topics"`
		KeepFactors bool            `json:"KeepFactors"` // refuse changes of the replication factor
		// Automatic leaves the partitions unpinned.
		Automatic bool `json:"Automatic,omitempty"`
	}
	// ReassignTopic is the part of one topic.
	ReassignTopic struct {
		Name       string              `json:"Name"`
		Partitions []ReassignPartition `json:"Partitions"`
	}
	// ReassignPartition is one partition's new assignment, preferred leader first.
	//
	// Lost names a replica that cannot start since its data are damaged. A new one on the same node takes its
	// place. Replicas is then the assignment as it is, with which older releases change nothing.
	ReassignPartition struct {
		Index    int32         `json:"Index"`
		Replicas []int32       `json:"Replicas"`
		Lost     wal.ReplicaID `json:"Lost,omitempty"`
	}
	// ReassignResults answers Reassign, in the same order.
	ReassignResults struct {
		Partitions []ReassignResult `json:"Partitions"`
	}
	// ReassignResult is the outcome for one partition.
	ReassignResult struct {
		Code    kerror.Code `json:"Code"`
		Message string      `json:"Message"`
	}
	// Reached is sent by a group's leader to its node's metadata replica when the group's configuration is the
	// target. Generation is that of the assignment with this target, so that a late message about an earlier
	// one is ignored; older releases send 0. As the body of CmdReached, it has the reports of other groups
	// in More. Older releases ignore these, and get them again.
	Reached struct {
		Group      wal.GroupID     `json:"Group"`
		Voters     []wal.ReplicaID `json:"Voters"`
		Generation uint32          `json:"Generation,omitempty"`
		More       []Reached       `json:"More,omitempty"`
	}
	// QuorumState answers CmdDescribeQuorum. HighWatermark is the applied index + 1.
	QuorumState struct {
		Leader        kafka.NodeID      `json:"Leader"`
		Epoch         kafka.LeaderEpoch `json:"Epoch"`
		HighWatermark int64             `json:"HighWatermark"`
		Voters        []VoterState      `json:"Voters"`
		// The two sets of voters in a joint configuration; otherwise empty.
		Incoming []wal.ReplicaID `json:"Incoming,omitempty"`
		Outgoing []wal.ReplicaID `json:"Outgoing,omitempty"`
	}
	// AllocateProducers asks for a block of producer ids.
	AllocateProducers struct {
		Count int32 `json:"Count"`
	}
	// ProducerBlock answers AllocateProducers.
	ProducerBlock struct {
		First int64 `json:"First"`
		Count int32 `json:"Count"`
	}
)

// TakeSnapshot asks the metadata replica for a snapshot of its present image.
type TakeSnapshot struct{ ReplyTo }

// TakeSnapshotReply answers TakeSnapshot.
type TakeSnapshotReply struct {
	Answered
	Snapshot []byte
}

// ForwardMeta carries a MetaCommand to the node that leads __meta.
type ForwardMeta struct {
	From         wal.ReplicaID   `json:"From"`
	ID           uint64          `json:"ID"`
	Kind         CommandKind     `json:"Kind"`
	Body         json.RawMessage `json:"Body"`
	ValidateOnly bool            `json:"ValidateOnly"`
}

// ForwardMetaReply answers ForwardMeta. The node that forwarded the command replies to its sender once
// it has applied Index. With ID 0, it is a notice of an outdated leader.
type ForwardMetaReply struct {
	ID      uint64          `json:"ID"`
	Reason  kerror.Code     `json:"Reason"`
	Message string          `json:"Message"`
	Body    json.RawMessage `json:"Body"`
	Index   wal.Index       `json:"Index"`
}
