package table

import (
	"bytes"
	"encoding/json"
	"hash/crc32"

	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/schema"
)

// keySchemas detects whether a table's keys differ in schema or fields. One key may then have several forms, such as
// with and without an added field. An erasure only warns of that, since the other form could also be another key.
type keySchemas struct {
	first   keySchema
	seen    bool
	several bool
}

// keySchema identifies a key's form: its schema id, and a checksum of its field names. The names count if the key's bytes
// have no id, or if the key is JSON, since one JSON schema allows several sets of fields.
type keySchema struct {
	decoded bool
	id      int32
	fields  uint32
}

// add notes a row's key. asText is true if the erasure compares keys by their text.
func (k *keySchemas) add(row *datafile.Row, asText bool) {
	if k.several || row.Key == nil {
		return
	}
	s := schemaOfKey(row, asText)
	if !k.seen {
		k.first, k.seen = s, true
	}
	k.several = s != k.first
}

func schemaOfKey(row *datafile.Row, asText bool) keySchema {
	hasFields := bytes.HasPrefix(row.Key, []byte("{"))
	if asText && !hasFields { // a string or number has the same text with any schema
		return keySchema{}
	}
	s := keySchema{decoded: hasDecodedKey(row)}
	if frame, err := schema.ParseFrame(nil, row.KeyBytes); err == nil {
		s.id = frame.ID
		_, payload, _ := frame.Payload(schema.JSON)
		hasFields = bytes.HasPrefix(payload, []byte("{")) && json.Valid(payload)
	}
	if hasFields {
		s.fields = sumOfNames(row.Key)
	}
	return s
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
