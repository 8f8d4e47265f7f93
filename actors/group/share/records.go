package share

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"chronik/actors/group/consumer"
	"chronik/actors/group/records"
	"chronik/protocol/kafka"
)

// Kind is the type of a record: the number with which Kafka begins its key.
type Kind int16

// Kinds of records of a share group.
const (
	KindMember       Kind = 10
	KindGroup        Kind = 11
	KindTarget       Kind = 12
	KindTargetMember Kind = 13
	KindCurrent      Kind = 14
	KindState        Kind = 15
)

// Fact is the content of one record. Each kind uses some of the fields.
type Fact struct {
	Kind    Kind
	Key     string // member id, if the kind has one
	Gone    bool   // a tombstone
	Epoch   int32  // KindGroup, KindTarget
	Hash    int64  // KindGroup
	At      int64  // KindTarget
	Profile *Profile
	Target  consumer.Set
	Current *Current
	State   *State
}

// Known reports whether records of a kind belong to share groups.
func Known(kind int16) bool { return kind >= int16(KindMember) && kind <= int16(KindState) }

func (k Kind) keyed() bool { return k == KindMember || k == KindTargetMember || k == KindCurrent }

// Encode returns the key and value of the record. The value of a tombstone is nil.
func (f *Fact) Encode(group string) (key, value []byte) {
	key = records.Key(f.Kind, group, Kind.keyed, f.Key)
	if f.Gone {
		return key, nil
	}
	v := kbin.AppendInt16(nil, 0)
	switch f.Kind {
	case KindGroup:
		v = kbin.AppendInt64(kbin.AppendInt32(v, f.Epoch), f.Hash)
	case KindTarget:
		return key, records.AppendTaggedInt64(kbin.AppendInt32(v, f.Epoch), f.At)
	case KindTargetMember:
		v = consumer.AppendSet(v, f.Target)
	case KindMember:
		p := f.Profile
		v = kbin.AppendCompactNullableString(v, p.Rack)
		v = kbin.AppendCompactString(kbin.AppendCompactString(v, p.ClientID), p.ClientHost)
		v = records.AppendStrings(v, p.Topics)
	case KindCurrent:
		c := f.Current
		// 0 means stable, which the members of a share group always are.
		v = kbin.AppendInt8(kbin.AppendInt32(kbin.AppendInt32(v, c.Epoch), c.Previous), 0)
		v = consumer.AppendSet(v, c.Assigned)
	case KindState:
		v = appendTopics(appendTopics(v, f.State.Initializing), f.State.Initialized)
		v = kbin.AppendCompactArrayLen(v, len(f.State.Deleting))
		for _, t := range consumer.TopicsOf(f.State.Deleting) {
			v = append(kbin.AppendCompactString(kbin.AppendUuid(v, t), f.State.Deleting[t]), 0)
		}
	}
	return key, append(v, 0)
}

func appendTopics(v []byte, m map[kafka.TopicID]Topic) []byte {
	v = kbin.AppendCompactArrayLen(v, len(m))
	for _, t := range consumer.TopicsOf(m) {
		v = kbin.AppendCompactString(kbin.AppendUuid(v, t), m[t].Name)
		v = records.AppendInts(v, m[t].Partitions)
		if id := m[t].StorageID; id != (kafka.TopicID{}) {
			v = records.AppendTag(append(v, 1), records.StorageTag, id[:])
		} else {
			v = append(v, 0)
		}
	}
	return v
}

// Decode parses a record whose kind is Known. It keeps no reference to key or value.
func Decode(key, value []byte) (group string, f *Fact, err error) {
	f = &Fact{}
	group, err = records.Decode(key, value, Kind.keyed, func(kind Kind, name string, r *records.Reader) {
		if f.Kind, f.Key, f.Gone = kind, name, r == nil; r != nil {
			(&decoder{r}).fact(f)
		}
	})
	if err != nil {
		return "", nil, err
	}
	return group, f, nil
}

// decoder reads the parts of values. After an error, all reads return zero values.
type decoder struct{ *records.Reader }

func (d *decoder) fact(f *Fact) {
	switch f.Kind {
	case KindGroup:
		f.Epoch, f.Hash = d.Int32(), d.Int64()
	case KindTarget:
		f.Epoch = d.Int32()
		d.Tags(func(t *records.Reader) { f.At = t.Int64() })
		return
	case KindTargetMember:
		f.Target = consumer.ReadSet(d.Reader)
	case KindMember:
		p := &Profile{Rack: d.CompactNullableString(), ClientID: d.CompactString(), ClientHost: d.CompactString(), Topics: d.Strings()}
		slices.Sort(p.Topics)
		f.Profile = p
	case KindCurrent:
		c := &Current{Epoch: d.Int32(), Previous: d.Int32()}
		d.Int8()
		c.Assigned = consumer.ReadSet(d.Reader)
		f.Current = c
	case KindState:
		s := newState()
		d.topics(s.Initializing)
		d.topics(s.Initialized)
		for range d.Count(18) {
			id := kafka.TopicID(d.Uuid())
			s.Deleting[id] = d.CompactString()
			d.Tags()
		}
		f.State = s
	}
	d.Tags()
}

func (d *decoder) topics(into map[kafka.TopicID]Topic) {
	for range d.Count(19) {
		id := kafka.TopicID(d.Uuid())
		t := Topic{Name: d.CompactString(), Partitions: d.Ints()}
		slices.Sort(t.Partitions)
		t.StorageID = d.TagsWithStorageID()
		into[id] = t
	}
}
