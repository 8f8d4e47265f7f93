package registry

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// kind is the first byte of a record's key.
type kind byte

const (
	kindSchema  kind = 'S' // context, id
	kindVersion kind = 'V' // subject, version
	kindCounter kind = 'N' // context
	kindConfig  kind = 'C' // scope
	kindMode    kind = 'M' // scope
)

// key identifies a row. A scope is a subject, a context, or "" for the whole registry.
type key struct {
	kind   kind
	number int32
	name   string
}

// row is the newest record of a key. It is immutable.
type row struct {
	key
	owner    string // the user against whose share of memory it counts
	id       int32  // for a version, its schema's id; for a counter, the highest id used
	deleted  bool   // a soft-deleted version, or a permanently deleted schema of which only the fingerprint remains
	losses   int64  // of a counter: see lossCount
	text     string // a schema's packed text or fingerprint, a deletionTime, a JSON config, a mode, or a counter's skippedAt and lineage
	*details        // set only for a schema that is not deleted
}

type details struct {
	length int // of the unpacked text
	format schema.Type
	guid   schema.GUID
	// identity is the GUID of the canonical form. It differs from guid only for imports.
	identity schema.GUID
	// extras are the references, metadata and rules as JSON, or "".
	extras     string
	references []schema.Reference
}

// rowBytes estimates a row with its index entries, and referenceBytes a reference.
const rowBytes, referenceBytes = 360, 160

func (r *row) size() int64 {
	if r.isDeletedID() {
		return deletedIDBytes
	}
	n := rowBytes + len(r.name) + len(r.owner) + len(r.text)
	if r.kind == kindVersion {
		n -= len(r.text) // a soft deletion must not take room
	}
	if r.details != nil {
		n += 2*len(r.extras) + len(r.references)*(referenceBytes+len(r.name))
	}
	return int64(n)
}

func schemaRow(k key, d schema.Definition, guid, identity schema.GUID) *row {
	r := &row{key: k, text: pack([]byte(d.Text)),
		details: &details{length: len(d.Text), format: d.Type, guid: guid, identity: identity, references: d.References}}
	if len(d.References) > 0 || d.Metadata != nil || d.RuleSet != nil {
		d.Type, d.Text = "", ""
		r.extras = string(must.JSON(d))
	}
	return r
}

func (r *row) unpacked() string {
	if r.details == nil {
		return r.text
	}
	return string(unpack(r.text))
}

func (r *row) definition() (d schema.Definition) {
	if r.extras != "" {
		_ = json.Unmarshal([]byte(r.extras), &d) // checked by decodeRow
	}
	d.Type, d.Text = r.format, r.unpacked()
	return d
}

// fingerprint identifies a schema after its text has been deleted.
func (r *row) fingerprint() string {
	if r.deleted {
		return r.text
	}
	sum := sha256.Sum256(appendStrings(nil, string(r.format), r.unpacked(), r.extras))
	return string(sum[:])
}

func fingerprint(d schema.Definition) string {
	return schemaRow(key{}, d, schema.GUID{}, schema.GUID{}).fingerprint()
}

// schemaKey returns the key of a version's schema.
func (r *row) schemaKey() key { return key{kindSchema, r.id, contextOf(r.name)} }

func contextOf(subject string) string {
	context, _ := schemaapi.SplitSubject(subject)
	return context
}

func (k key) encode() []byte {
	return append(binary.BigEndian.AppendUint32([]byte{byte(k.kind)}, uint32(k.number)), k.name...)
}

const keyHead, valueHead = 5, 14

// encode returns a record's value, or nil for a nil row: the format version 0, deleted (1 byte), id (4), losses (8),
// and then strings with varint lengths. JSON would take several times as long to load.
func (r *row) encode() []byte {
	if r == nil {
		return nil
	}
	b := []byte{0, 0}
	if r.deleted {
		b[1] = 1
	}
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, uint32(r.id)), uint64(r.losses))
	b = appendStrings(b, r.owner, r.unpacked())
	if r.details != nil {
		b = appendStrings(b, string(r.format), string(r.guid[:]), string(r.identity[:]), r.extras)
	}
	return b
}

func appendStrings(b []byte, all ...string) []byte {
	for _, s := range all {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return b
}

var errMalformed = errors.New("malformed schema registry record")

// decodeRow returns a nil row for a tombstone. The results share no memory with the record.
func decodeRow(rawKey, value []byte) (k key, r *row, err error) {
	if len(rawKey) < keyHead {
		return k, nil, errMalformed
	}
	k = key{kind(rawKey[0]), int32(binary.BigEndian.Uint32(rawKey[1:])), string(rawKey[keyHead:])}
	if value == nil {
		return k, nil, nil
	}
	if len(value) < valueHead || value[0] != 0 {
		return k, nil, errMalformed
	}
	rest := value[valueHead:]
	next := func() (field []byte) {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			err = errMalformed
			return nil
		}
		field, rest = rest[n:n+int(size)], rest[n+int(size):]
		return field
	}
	r = &row{key: k, deleted: value[1] == 1, id: int32(binary.BigEndian.Uint32(value[2:])),
		losses: int64(binary.BigEndian.Uint64(value[6:])), owner: string(next())}
	text := next()
	if k.kind != kindSchema || r.deleted {
		r.text = string(text)
	}
	switch k.kind {
	case kindSchema:
		if r.deleted {
			break
		}
		r.text, r.details = pack(text), &details{length: len(text), format: schema.Type(next())}
		copy(r.guid[:], next())
		copy(r.identity[:], next())
		if extras := next(); len(extras) > 0 {
			var d schema.Definition
			err = errors.Join(err, json.Unmarshal(extras, &d))
			r.extras, r.references = string(extras), d.References
		}
	case kindConfig:
		err = errors.Join(err, json.Unmarshal(text, &schemaapi.Config{}))
	case kindVersion, kindCounter, kindMode:
	default:
		err = fmt.Errorf("%w: unknown kind %q", errMalformed, k.kind)
	}
	return k, r, err
}
