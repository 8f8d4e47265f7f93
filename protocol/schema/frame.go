package schema

import (
	"encoding/binary"
	"errors"

	"chronik/protocol/schema/internal/verdict"
)

// The record headers that can carry the schema's id or GUID, in place of a prefix in the key or value.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

const (
	magicID   = 0
	magicGUID = 1
)

// ErrNotFramed means that a key or value does not name a schema.
var ErrNotFramed = errors.New("no schema id: expected byte 0 and a 4-byte id, or a header with byte 1 and a 16-byte GUID")

// Frame is a key or value in Confluent's wire format, which identifies its schema by id or GUID.
type Frame struct {
	ID      int32 // unless HasGUID
	GUID    GUID
	HasGUID bool

	inHeader bool
	rest     []byte // what follows the id or GUID
	data     []byte
}

// ParseFrame finds the schema of a key or value. The header is the value of the record's last KeyHeader or
// ValueHeader, or nil; it takes precedence over a prefix.
func ParseFrame(header, data []byte) (Frame, error) {
	f := Frame{inHeader: header != nil, data: data}
	if f.inHeader {
		data = header
	}
	switch {
	case len(data) >= 5 && data[0] == magicID:
		f.ID, f.rest = int32(binary.BigEndian.Uint32(data[1:])), data[5:]
	case len(data) >= 17 && data[0] == magicGUID && f.inHeader:
		f.GUID = GUID(data[1:17])
		f.HasGUID = true
		f.rest = data[17:]
	default:
		return Frame{}, ErrNotFramed
	}
	return f, nil
}

// Payload returns the encoded value and, for Protobuf, the path of its message. Nil indexes mean the first message.
func (f Frame) Payload(t Type) (indexes []int, payload []byte, err error) {
	payload = f.rest
	if t == Protobuf {
		if indexes, payload, err = readIndexes(payload); err != nil {
			return nil, nil, err
		}
	}
	if f.inHeader {
		payload = f.data
	}
	return indexes, payload, nil
}

func readIndexes(b []byte) (indexes []int, rest []byte, err error) {
	count, n := binary.Varint(b)
	if n <= 0 || count < 0 || count > MaxDepth {
		return nil, nil, verdict.Errorf("missing or invalid Protobuf message indexes after the schema id")
	}
	b = b[n:]
	for range count {
		i, n := binary.Varint(b)
		if n <= 0 || i < 0 || i > MaxSize {
			return nil, nil, verdict.Errorf("invalid Protobuf message index after the schema id")
		}
		indexes, b = append(indexes, int(i)), b[n:]
	}
	return indexes, b, nil
}

// AppendPrefix appends the prefix of a key or value: the magic byte, the schema id and, for Protobuf, the message indexes.
func AppendPrefix(dst []byte, t Type, id int32, indexes []int) []byte {
	return appendIndexes(binary.BigEndian.AppendUint32(append(dst, magicID), uint32(id)), t, indexes)
}

// AppendHeader appends the value of a KeyHeader or ValueHeader.
func AppendHeader(dst []byte, t Type, g GUID, indexes []int) []byte {
	return appendIndexes(append(append(dst, magicGUID), g[:]...), t, indexes)
}

func appendIndexes(dst []byte, t Type, indexes []int) []byte {
	if t != Protobuf {
		return dst
	}
	if len(indexes) == 1 && indexes[0] == 0 {
		indexes = nil
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, i := range indexes {
		dst = binary.AppendVarint(dst, int64(i))
	}
	return dst
}
