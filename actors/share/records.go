package share

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"chronik/actors/group/records"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/kafka"
)

// Kinds of records of __share_group_state: the numbers with which their keys begin.
const (
	kindSnapshot = 0
	kindUpdate   = 1
)

// unknownCount means that the number of completed records is unknown.
const unknownCount = -1

// facts is what is stored of a share-partition. It is immutable: a change makes a new one.
type facts struct {
	snapshot    int32 // number of the snapshot
	stateEpoch  int32
	leaderEpoch int32
	start       int64 // uninitialized if not determined yet
	complete    int32 // number of completed records from start on, or unknownCount
	created     int64 // Unix time in ms, like written
	written     int64
	batches     []window.Batch
	storageID   kafka.TopicID // the topic's; see cluster.Image.Replaced
}

func keyOf(k message.ShareKey) []byte {
	b := kbin.AppendString(kbin.AppendInt16(nil, kindSnapshot), k.Group)
	return kbin.AppendInt32(kbin.AppendUuid(b, k.Topic), k.Index)
}

// encode returns the value of a ShareSnapshot.
func (f *facts) encode() []byte {
	v := kbin.AppendInt16(nil, 0)
	v = kbin.AppendInt32(kbin.AppendInt32(kbin.AppendInt32(v, f.snapshot), f.stateEpoch), f.leaderEpoch)
	v = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(v, f.start), f.created), f.written)
	v = kbin.AppendCompactArrayLen(v, len(f.batches))
	for _, b := range f.batches {
		v = kbin.AppendInt64(kbin.AppendInt64(v, b.First), b.Last)
		v = append(kbin.AppendInt16(kbin.AppendInt8(v, int8(b.State)), b.Deliveries), 0)
	}
	tags := len(v)
	v = append(v, 0)
	if f.complete != unknownCount {
		v = kbin.AppendInt32(append(v, 0, 4), f.complete)
		v[tags]++
	}
	if f.storageID != (kafka.TopicID{}) {
		v = records.AppendTag(v, records.StorageTag, f.storageID[:])
		v[tags]++
	}
	return v
}

// decode parses a record. old returns the state before it, nil if there was none. f is the state after it,
// nil if there is none, as after a tombstone.
func decode(key, value []byte, old func(message.ShareKey) *facts) (k message.ShareKey, f *facts, err error) {
	if len(key) < 2 {
		return k, nil, fmt.Errorf("invalid record key of %d bytes", len(key))
	}
	kind := binary.BigEndian.Uint16(key)
	r := kbin.Reader{Src: bytes.Clone(key[2:])}
	k.Group, k.Topic, k.Index = r.String(), r.Uuid(), r.Int32()
	if err := r.Complete(); kind > kindUpdate || err != nil || len(r.Src) > 0 {
		return k, nil, fmt.Errorf("record key of type %d is corrupt or has an unsupported version", kind)
	}
	if value == nil {
		if kind == kindUpdate {
			return k, old(k), nil
		}
		return k, nil, nil
	}
	if len(value) < 2 || binary.BigEndian.Uint16(value) != 0 {
		return k, nil, fmt.Errorf("record value of type %d has an unsupported version", kind)
	}
	v := records.Reader{Reader: kbin.Reader{Src: value[2:]}}
	f = &facts{complete: unknownCount, snapshot: v.Int32()}
	if kind == kindSnapshot {
		f.stateEpoch = v.Int32()
	}
	f.leaderEpoch, f.start = v.Int32(), v.Int64()
	if kind == kindSnapshot {
		f.created, f.written = v.Int64(), v.Int64()
	}
	for range v.Count(20) {
		f.batches = append(f.batches, window.Batch{First: v.Int64(), Last: v.Int64(), State: window.State(v.Int8()), Deliveries: v.Int16()})
		v.Tags()
	}
	f.storageID = v.TagsWithStorageID(func(t *records.Reader) { f.complete = t.Int32() })
	if err := v.Complete(); err != nil || len(v.Src) > 0 {
		return k, nil, fmt.Errorf("record value of type %d is corrupt", kind)
	}
	if kind == kindUpdate {
		was := old(k)
		if was == nil || was.snapshot != f.snapshot {
			return k, was, nil // it belongs to a snapshot that was replaced
		}
		f = was.with(f.leaderEpoch, f.start, f.complete, f.batches, was.written)
		f.snapshot = was.snapshot
	}
	return k, f, nil
}
