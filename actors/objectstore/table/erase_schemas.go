package table

import (
	"bytes"
	"hash/crc32"

	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/schema"
)

// keySchemas notices that a table's decoded keys have more than one schema. One key may then have several forms, such as
// with and without an added field. An erasure only warns of that, since the other form could also be another key.
type keySchemas struct {
	first   keySchema
	seen    bool
	several bool
}

// keySchema identifies a key's schema. If the id is in a header, which an erasure does not read, the key's fields stand in.
type keySchema struct {
	id     int32
	fields uint32
}

// add notes a row's key. asText says that the erasure compares keys by their text.
func (k *keySchemas) add(row *datafile.Row, asText bool) {
	if k.several || !hasDecodedKey(row) {
		return
	}
	if asText && !bytes.HasPrefix(row.Key, []byte("{")) { // a string or number has the same text with any schema
		return
	}
	var s keySchema
	if frame, err := schema.ParseFrame(nil, row.KeyBytes); err == nil {
		s.id = frame.ID
	} else {
		s.fields = sumOfNames(row.Key)
	}
	if !k.seen {
		k.first, k.seen = s, true
	}
	k.several = s != k.first
}

// sumOfNames returns a checksum of the field names in a JSON text, whatever their order.
func sumOfNames(text []byte) (sum uint32) {
	var last []byte // the last string
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case ':':
			sum += crc32.ChecksumIEEE(last)
		case '"':
			start := i
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			last = text[start:min(i, len(text))]
		}
	}
	return sum
}
