package group

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/protocol/kafka"
)

// Versions of the record formats that are written here; Kafka 4.3 writes the same.
const (
	offsetKeyVersion          = 1
	groupKeyVersion           = 2
	groupValueVersion         = 3
	offsetValueVersion        = 4
	offsetValueVersionExpires = 1 // the only one with an expiry time (OffsetCommit 2-4)
	newestOffsetValueVersion  = 4
	newestGroupValueVersion   = 3
)

const noExpiry = -1

// committed is one committed offset. Times are in milliseconds since the Unix epoch. ExpireAt is noExpiry
// unless the client set a retention time. TopicID is the topic's StoredAs, or zero if its id was not known.
// at is the offset of the record in the log.
type committed struct {
	Offset      int64
	LeaderEpoch int32
	Accounted   int32 // the group has accounted for the added partitions below it; see added_partitions.go
	Copied      bool  // by a cluster link
	Metadata    string
	CommittedAt int64
	ExpireAt    int64
	TopicID     [16]byte
	at          kafka.Offset
}

// record is a record of __consumer_offsets as it is appended; a nil value is a tombstone.
type record struct{ key, value []byte }

func (r record) size() int { return len(r.key) + len(r.value) + 16 }

// fact is a decoded record: an offset (Topic is not empty), or the metadata of a group. A nil Offset or
// Stored is a tombstone. Other marks records of an unknown kind.
type fact struct {
	Group     string
	Topic     string
	Partition int32
	IsGroup   bool
	Other     bool
	Offset    *committed
	Stored    *kmsg.GroupMetadataValue
	Consumer  *consumer.Fact // of a group of the consumer protocol
	Share     *share.Fact    // of a share group
	Streams   *streams.Fact  // of a streams group
}

func offsetKey(group, topic string, partition int32) []byte {
	k := kmsg.OffsetCommitKey{Version: offsetKeyVersion, Group: group, Topic: topic, Partition: partition}
	return k.AppendTo(make([]byte, 0, 10+len(group)+len(topic)))
}

func offsetRecord(group, topic string, partition int32, c committed) record {
	v := kmsg.NewOffsetCommitValue()
	v.Version = offsetValueVersion
	if c.Accounted > 0 {
		v.UnknownTags.Set(accountedTag, encodeAccounted(c))
	} else if c.ExpireAt != noExpiry {
		v.Version = offsetValueVersionExpires
	}
	v.Offset, v.LeaderEpoch, v.Metadata = c.Offset, c.LeaderEpoch, c.Metadata
	v.CommitTimestamp, v.ExpireTimestamp, v.TopicID = c.CommittedAt, c.ExpireAt, c.TopicID
	if c.Copied {
		v.UnknownTags.Set(copiedTag, nil)
	}
	return record{key: offsetKey(group, topic, partition), value: v.AppendTo(make([]byte, 0, 44+len(c.Metadata)))}
}

func offsetTombstone(group, topic string, partition int32) record {
	return record{key: offsetKey(group, topic, partition)}
}

func groupKey(group string) []byte {
	k := kmsg.GroupMetadataKey{Version: groupKeyVersion, Group: group}
	return k.AppendTo(nil)
}

func groupRecord(group string, v *kmsg.GroupMetadataValue) record {
	return record{key: groupKey(group), value: v.AppendTo(nil)}
}

func groupTombstone(group string) record { return record{key: groupKey(group)} }

// decode parses a record. It keeps no reference to key or value. An error means that the record is damaged
// or has a later format, so that the group's state cannot be determined.
func decode(key, value []byte) (fact, error) {
	if len(key) < 2 {
		return fact{}, fmt.Errorf("invalid record key of %d bytes", len(key))
	}
	switch version := int16(binary.BigEndian.Uint16(key)); version {
	case 0, 1:
		return decodeOffset(key, value)
	case groupKeyVersion:
		return decodeGroup(key, value)
	default:
		if version < 0 {
			return fact{}, fmt.Errorf("unsupported record key version %d", version)
		}
		if consumer.Known(version) {
			return decodeConsumer(key, value)
		}
		if share.Known(version) {
			group, f, err := share.Decode(key, value)
			return fact{Group: group, Share: f}, err
		}
		if streams.Known(version) {
			group, f, err := streams.Decode(key, value)
			return fact{Group: group, Streams: f}, err
		}
		return fact{Other: true}, nil
	}
}

// decodeOwn decodes a record that this process has encoded.
func (r record) decodeOwn() fact {
	f, err := decode(r.key, r.value)
	if err != nil {
		panic("BUG: our own record cannot be read: " + err.Error())
	}
	return f
}

func decodeConsumer(key, value []byte) (fact, error) {
	group, f, err := consumer.Decode(key, value)
	if err != nil {
		return fact{}, err
	}
	return fact{Group: group, Consumer: f}, nil
}

// encoded returns the records for facts about a consumer, share or streams group.
func encoded[F interface {
	Encode(group string) (key, value []byte)
}](group string, facts []F) (out []record) {
	for _, f := range facts {
		key, value := f.Encode(group)
		out = append(out, record{key, value})
	}
	return out
}

func valueVersion(value []byte, newest int16) error {
	if len(value) < 2 {
		return fmt.Errorf("invalid record value of %d bytes", len(value))
	}
	if v := int16(binary.BigEndian.Uint16(value)); v < 0 || v > newest {
		return fmt.Errorf("unsupported record value version %d (supported: up to %d)", v, newest)
	}
	return nil
}

func decodeOffset(key, value []byte) (fact, error) {
	var k kmsg.OffsetCommitKey
	if err := k.ReadFrom(key); err != nil {
		return fact{}, fmt.Errorf("offset key: %w", err)
	}
	f := fact{Group: k.Group, Topic: k.Topic, Partition: k.Partition}
	if value == nil {
		return f, nil
	}
	if err := valueVersion(value, newestOffsetValueVersion); err != nil {
		return fact{}, err
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(value); err != nil {
		return fact{}, fmt.Errorf("offset value: %w", err)
	}
	f.Offset = &committed{Offset: v.Offset, LeaderEpoch: -1, Metadata: v.Metadata, CommittedAt: v.CommitTimestamp, ExpireAt: noExpiry, TopicID: v.TopicID}
	valid := true
	v.UnknownTags.Each(func(tag uint32, value []byte) {
		switch tag {
		case copiedTag:
			f.Offset.Copied = true
		case accountedTag:
			valid = f.Offset.decodeAccounted(value)
		}
	})
	if !valid {
		return fact{}, fmt.Errorf("offset value: invalid tagged field %#x", accountedTag)
	}
	if v.Version >= 3 {
		f.Offset.LeaderEpoch = v.LeaderEpoch
	}
	if v.Version == offsetValueVersionExpires {
		f.Offset.ExpireAt = v.ExpireTimestamp
	}
	return f, nil
}

func decodeGroup(key, value []byte) (fact, error) {
	var k kmsg.GroupMetadataKey
	if err := k.ReadFrom(key); err != nil {
		return fact{}, fmt.Errorf("group key: %w", err)
	}
	f := fact{Group: k.Group, IsGroup: true}
	if value == nil {
		return f, nil
	}
	if err := valueVersion(value, newestGroupValueVersion); err != nil {
		return fact{}, err
	}
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return fact{}, fmt.Errorf("group value: %w", err)
	}
	for i := range v.Members { // the decoded slices point into value, which may be a pooled buffer
		v.Members[i].Subscription = bytes.Clone(v.Members[i].Subscription)
		v.Members[i].Assignment = bytes.Clone(v.Members[i].Assignment)
	}
	v.Version = groupValueVersion
	f.Stored = &v
	return f, nil
}
