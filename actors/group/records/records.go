package records

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Key returns the key of a record. If its kind is keyed, the key includes a name, such as a member's id.
func Key[K ~int16](kind K, group string, keyed func(K) bool, name string) []byte {
	key := kbin.AppendString(kbin.AppendInt16(nil, int16(kind)), group)
	if keyed(kind) {
		key = kbin.AppendString(key, name)
	}
	return key
}

// Decode parses a record of a kind that the group's package knows. It calls read with the name in the key
// and a reader for the value, or nil for a tombstone. It keeps no reference to key or value.
func Decode[K ~int16](key, value []byte, keyed func(K) bool, read func(kind K, key string, value *Reader)) (group string, err error) {
	r := kbin.Reader{Src: key}
	kind, group, name := K(r.Int16()), r.String(), ""
	if keyed(kind) {
		name = r.String()
	}
	if err := r.Complete(); err != nil || len(r.Src) > 0 {
		return "", fmt.Errorf("record key of type %d is corrupt: %v, %d trailing bytes", kind, err, len(r.Src))
	}
	if value == nil {
		read(kind, name, nil)
		return group, nil
	}
	if len(value) < 2 || binary.BigEndian.Uint16(value) != 0 {
		return "", fmt.Errorf("record value of type %d has an unsupported version", kind)
	}
	v := &Reader{kbin.Reader{Src: value[2:]}}
	read(kind, name, v)
	if err := v.Complete(); err != nil || len(v.Src) > 0 {
		return "", fmt.Errorf("record value of type %d is corrupt: %v, %d trailing bytes", kind, err, len(v.Src))
	}
	return group, nil
}

// Reader reads the parts of a value. After an error, all reads return zero values.
type Reader struct{ kbin.Reader }

// Damaged makes all further reads fail.
func (r *Reader) Damaged() { r.Span(len(r.Src) + 1) }

// Count reads the length of an array whose elements have at least so many bytes. It fails if the rest of
// the value has no room for them.
func (r *Reader) Count(least int) int {
	n := int(r.CompactArrayLen())
	if n < 0 || n > len(r.Src)/least {
		r.Damaged()
		return 0
	}
	return n
}

// Strings reads an array of strings.
func (r *Reader) Strings() []string {
	out := make([]string, r.Count(1))
	for i := range out {
		out[i] = r.CompactString()
	}
	return out
}

// Ints reads an array of int32.
func (r *Reader) Ints() []int32 {
	out := make([]int32, r.Count(4))
	for i := range out {
		out[i] = r.Int32()
	}
	return out
}

// Epochs reads partitions and, from the tagged field behind them, the epochs in which they were assigned.
// epochs is nil if the field is missing.
func (r *Reader) Epochs() (partitions, epochs []int32) {
	partitions = r.Ints()
	r.Tags(func(t *Reader) { epochs = t.Ints() })
	return partitions, epochs
}

// Tags reads the tagged fields of a structure. known[i] reads the field with tag i; all others are skipped.
func (r *Reader) Tags(known ...func(*Reader)) { r.TagsWithStorageID(known...) }

// StorageTag is the tagged field for a topic's StorageID, far above Kafka's tags. It needs feature level 4.
const StorageTag = 0x4348

// KeepTag is an empty tagged field of InitializeShareGroupState: a state with the request's epoch stays as it is.
const KeepTag = 0x434c

// TagsWithStorageID is Tags, and returns the field StorageTag, or zero.
func (r *Reader) TagsWithStorageID(known ...func(*Reader)) (id [16]byte) {
	for range r.Uvarint() {
		if !r.Ok() {
			return id
		}
		tag, data := r.Uvarint(), r.Span(int(r.Uvarint()))
		if tag == StorageTag && len(data) == len(id) {
			id = [16]byte(data)
		}
		if uint64(tag) < uint64(len(known)) {
			inner := &Reader{kbin.Reader{Src: data}}
			if known[tag](inner); !inner.Ok() || len(inner.Src) > 0 {
				r.Damaged()
			}
		}
	}
	return id
}

// AppendStrings appends an array of strings.
func AppendStrings(v []byte, list []string) []byte {
	v = kbin.AppendCompactArrayLen(v, len(list))
	for _, s := range list {
		v = kbin.AppendCompactString(v, s)
	}
	return v
}

// AppendInts appends an array of int32.
func AppendInts(v []byte, list []int32) []byte {
	v = kbin.AppendCompactArrayLen(v, len(list))
	for _, n := range list {
		v = kbin.AppendInt32(v, n)
	}
	return v
}

// AppendTag appends a tagged field.
func AppendTag(v []byte, tag uint32, data []byte) []byte {
	return append(kbin.AppendUvarint(kbin.AppendUvarint(v, tag), uint32(len(data))), data...)
}

// AppendTaggedInt64 appends the only tagged field of a structure, or no field if n is 0, its default.
func AppendTaggedInt64(v []byte, n int64) []byte {
	if n == 0 {
		return append(v, 0)
	}
	return AppendTag(append(v, 1), 0, kbin.AppendInt64(nil, n))
}

// AppendEpochs appends what Epochs reads. epochOf has the epoch of each partition.
func AppendEpochs(v []byte, epochOf map[int32]int32) []byte {
	partitions := slices.Sorted(maps.Keys(epochOf))
	epochs := make([]int32, len(partitions))
	for i, p := range partitions {
		epochs[i] = epochOf[p]
	}
	return AppendTag(append(AppendInts(v, partitions), 1), 0, AppendInts(nil, epochs))
}
