package message

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// Transaction is the transaction of a batch, so that the leader can have the coordinator verify it
// (KIP-890).
type Transaction struct {
	ID string
	// Add says that this append adds the partition to the transaction (Produce 12, TxnOffsetCommit 5).
	Add bool
	// Abortable says that the client understands the error TRANSACTION_ABORTABLE.
	Abortable bool
}

// TxnCall passes a Kafka request about one transactional id to the node's transaction manager. Only
// ListTransactions is about all ids that the node coordinates. Answered by TxnReply.
type TxnCall struct {
	ReplyTo
	ID      string
	Request kmsg.Request
	User    string // as in GroupCall
}

// TxnReply answers TxnCall with the response of the same key and version.
type TxnReply struct {
	Answered
	Response kmsg.Response
}

// VerifyTransaction asks the coordinator of a transactional id, on whichever node, whether a partition is
// part of the open transaction. With Add, the coordinator adds the partition.
type VerifyTransaction struct {
	ReplyTo  `json:"-"`
	ID       string               `json:"ID"`
	Producer kafka.ProducerID     `json:"Producer"`
	Epoch    kafka.ProducerEpoch  `json:"Epoch"`
	Topic    string               `json:"Topic"`
	Index    kafka.PartitionIndex `json:"Index"`
	Add      bool                 `json:"Add"`
}

// VerifyTransactionReply answers VerifyTransaction.
type VerifyTransactionReply struct {
	Answered
	Reason kerror.Code
}

// WriteMarker asks for a marker at the end of a partition, whichever node leads it. With Local, only
// this node may lead it.
type WriteMarker struct {
	ReplyTo          `json:"-"`
	Group            wal.GroupID         `json:"Group"`
	Producer         kafka.ProducerID    `json:"Producer"`
	Epoch            kafka.ProducerEpoch `json:"Epoch"`
	CoordinatorEpoch int32               `json:"CoordinatorEpoch"`
	Version          int8                `json:"Version"` // of the transaction: with 2, the marker has an epoch of its own (KIP-890)
	Commit           bool                `json:"Commit"`
	Local            bool                `json:"-"`

	// Before version 2, Time is the marker's timestamp, and Repeats is set if the coordinator may have lost what
	// followed its decision. Earlier releases ignore both.
	Time    kafka.Timestamp `json:"Time,omitempty"`
	Repeats *DecisionID     `json:"Repeats,omitempty"`
}

// DecisionID orders the commits and aborts of a producer: by the epoch of the coordinator that has decided, and then by
// a time that rises with each of its decisions.
type DecisionID struct {
	Epoch kafka.LeaderEpoch `json:"Epoch"`
	Time  kafka.Timestamp   `json:"Time"`
}

// WriteMarkerReply answers WriteMarker once the marker is committed, or says why it is not.
type WriteMarkerReply struct {
	Answered
	Reason kerror.Code
}

// TransactionEnded tells the group manager that a marker is committed in a partition of __consumer_offsets.
type TransactionEnded struct {
	Partition kafka.PartitionIndex
	Producer  kafka.ProducerID
	Commit    bool
	Offset    kafka.Offset // of the marker
}

// TransactionWait is how long a node waits for another node's reply about a transaction.
const TransactionWait = 3 * time.Second
