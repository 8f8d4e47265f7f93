package transaction

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
)

// state is the state of a transactional id, numbered as in Kafka's records.
type state int8

const (
	empty state = iota
	ongoing
	prepareCommit
	prepareAbort
	completeCommit
	completeAbort
	dead
	prepareEpochFence
)

var stateNames = [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"}

func (s state) String() string { return stateNames[s] }

func (s state) prepared() bool { return s == prepareCommit || s == prepareAbort }

// maxEpoch is the highest epoch. A producer id whose epoch has reached maxEpoch-1 is replaced.
const maxEpoch = 1<<15 - 1

// part is a partition that a transaction writes to.
type part struct {
	topic string
	index int32
}

func byName(a, b part) int {
	switch {
	case a.topic < b.topic:
		return -1
	case a.topic > b.topic:
		return 1
	}
	return int(a.index - b.index)
}

// facts is what is stored of a transactional id. Stored values are never changed: each transition creates
// a new one.
type facts struct {
	// previous is the producer id before the last write. next is the producer id of the next transaction
	// if the epochs of this one are used up, otherwise -1.
	producer, previous, next kafka.ProducerID
	epoch                    kafka.ProducerEpoch
	// lastEpoch is the epoch before the last increase, by which retries are recognized. As in Apache Kafka,
	// it is not stored.
	lastEpoch        kafka.ProducerEpoch
	timeout          int32 // milliseconds
	state            state
	parts            map[part]bool
	started, updated int64 // Unix time in milliseconds; started is -1 before the first transaction
	version          int16 // transaction version that the last writing client used
}

func (f *facts) clone() *facts {
	c := *f
	c.parts = maps.Clone(f.parts)
	return &c
}

func (f *facts) sorted() []part { return slices.SortedFunc(maps.Keys(f.parts), byName) }

// Versions of the record formats, as in Kafka 4.3.
const (
	keyVersion   = 0
	valueVersion = 1
)

func keyOf(id string) []byte {
	k := kmsg.TxnMetadataKey{Version: keyVersion, TransactionalID: id}
	return k.AppendTo(nil)
}

func (f *facts) encode() []byte {
	v := kmsg.NewTxnMetadataValue()
	v.Version = valueVersion
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, v.State = int64(f.producer), int16(f.epoch), f.timeout, kmsg.TransactionState(f.state)
	v.LastUpdateTimestamp, v.StartTimestamp = f.updated, f.started
	v.PreviousProducerID, v.NextProducerID, v.ClientTransactionVersion = int64(f.previous), int64(f.next), f.version
	for _, p := range f.sorted() {
		if n := len(v.Topics); n > 0 && v.Topics[n-1].Topic == p.topic {
			v.Topics[n-1].Partitions = append(v.Topics[n-1].Partitions, p.index)
			continue
		}
		t := kmsg.NewTxnMetadataValueTopic()
		t.Topic, t.Partitions = p.topic, []int32{p.index}
		v.Topics = append(v.Topics, t)
	}
	return v.AppendTo(nil)
}

// decode decodes a record. f is nil for a tombstone, and id is empty for a record of another kind.
func decode(key, value []byte) (id string, f *facts, err error) {
	if len(key) < 2 {
		return "", nil, fmt.Errorf("invalid record key of %d bytes", len(key))
	}
	if binary.BigEndian.Uint16(key) != keyVersion {
		return "", nil, nil
	}
	var k kmsg.TxnMetadataKey
	if err := k.ReadFrom(key); err != nil {
		return "", nil, fmt.Errorf("transaction key: %w", err)
	}
	if value == nil {
		return k.TransactionalID, nil, nil
	}
	if len(value) < 2 || int16(binary.BigEndian.Uint16(value)) > valueVersion {
		return "", nil, fmt.Errorf("unsupported transaction value version")
	}
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return "", nil, fmt.Errorf("transaction value: %w", err)
	}
	if v.State < 0 || state(v.State) > prepareEpochFence {
		return "", nil, fmt.Errorf("unknown transaction state %d", v.State)
	}
	f = &facts{producer: kafka.ProducerID(v.ProducerID), previous: kafka.ProducerID(v.PreviousProducerID), next: kafka.ProducerID(v.NextProducerID),
		epoch: kafka.ProducerEpoch(v.ProducerEpoch), lastEpoch: -1, timeout: v.TimeoutMillis, state: state(v.State), parts: map[part]bool{},
		started: v.StartTimestamp, updated: v.LastUpdateTimestamp, version: v.ClientTransactionVersion}
	for _, t := range v.Topics {
		for _, p := range t.Partitions {
			f.parts[part{t.Topic, p}] = true
		}
	}
	return k.TransactionalID, f, nil
}
