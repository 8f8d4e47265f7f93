package datafile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

// maxPlanned bounds the total number of targets in a Writer's cached plans.
const maxPlanned = 16 * maxColumns

// Ref names a schema in one of three ways.
type Ref struct {
	ID     int32
	GUID   schema.GUID
	Latest bool // the latest version of the topic's subject
	OfKey  bool // ID is from a key, whose subject may be in another context than the value's
}

// Known is the registry's answer for a Ref.
type Known struct {
	ID        int32
	Schema    *schema.Schema // nil if the registry has proved that there is none
	Foreign   bool           // it is in none of the topic's subjects
	Ambiguous bool           // the id may stand for a schema of another context
	Conflict  bool           // the id may stand for another schema at a mirror's source
	Denied    bool           // Schema is nil because the ACLs hide it from a user of the topic
	Indexes   []int          // of the Protobuf message for values without a schema id
}

// Schemas looks up a Ref among the registry's answers that the caller has cached.
type Schemas func(Ref) (k Known, answered bool)

// UnresolvedError asks the caller to look up a schema, and to add the record again.
type UnresolvedError struct{ Ref Ref }

func (e *UnresolvedError) Error() string { return "the record's schema has not been looked up" }

// ColumnsError asks the caller to add the record to a Writer whose schema has evolved for Shape, or
// if it is upgraded, has grown for Outline.
type ColumnsError struct {
	Shape   *schema.Shape
	Outline *Outline
}

func (e *ColumnsError) Error() string { return "the table lacks columns for the record's schema" }

func (s Schemas) resolve(ref Ref) (Known, error) {
	k, answered := s(ref)
	if !answered {
		return Known{}, &UnresolvedError{ref}
	}
	return k, nil
}

func (s Schemas) ofFrame(f schema.Frame, ofKey bool) (Known, error) {
	switch {
	case f.HasGUID && f.GUID != (schema.GUID{}):
		return s.resolve(Ref{GUID: f.GUID})
	case f.ID > 0:
		return s.resolve(Ref{ID: f.ID, OfKey: ofKey})
	}
	return Known{}, nil // no registry assigns such an id
}

func lastHeader(r *batch.Record, key string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == key {
			return h.Value
		}
	}
	return nil
}

// deniedReason explains a key or value whose schema the ACLs hide.
const deniedReason = "a user of the topic lacks Describe on the schema's subject; see the node's log"

type decodedKey struct {
	json   []byte // nil if the key was not decoded
	denied bool   // the ACLs hide its schema
	doubt  string // why its schema may be the wrong one
}

// decodeKey returns the key as JSON. A key never makes a row bad: many binary keys look as if they had an id.
func (s Schemas) decodeKey(r *batch.Record) (decodedKey, error) {
	f, err := schema.ParseFrame(lastHeader(r, schema.KeyHeader), r.Key)
	if r.Key == nil || err != nil {
		return decodedKey{}, nil
	}
	k, err := s.ofFrame(f, true)
	if k.Schema == nil {
		return decodedKey{denied: k.Denied}, err
	}
	indexes, payload, err := f.Payload(k.Schema.Type())
	if err != nil {
		return decodedKey{doubt: k.doubt()}, nil
	}
	const maxKeyJSON = 1 << 20 // decoding takes a multiple of it
	text, err := k.Schema.Decode(indexes, payload, maxKeyJSON)
	if err != nil {
		return decodedKey{doubt: k.doubt()}, nil
	}
	return decodedKey{json: bytes.ToValidUTF8(text, []byte("\uFFFD")), doubt: k.doubt()}, nil
}

// valueWriter fills the typed columns.
type valueWriter struct {
	table    iceberg.Schema
	upgraded bool
	untyped  bool // no value has added a column yet
	format   config.ValueFormat
	schemas  Schemas
	shredder shredder
	plans    map[typeKey]*plan
	planned  int
	lastKey  typeKey // saves most values the lookup in plans
	lastPlan *plan
}

// typeKey identifies the type of a value. One of its fields is set.
type typeKey struct {
	shape   *schema.Shape
	outline Outline
}

// outcome says what became of a value.
type outcome struct {
	schemaID int32
	typeName []byte
	complete bool   // the typed columns have all of it
	json     []byte // the whole value, if the table has no room for some of its fields
	problem  error
	reason   string // the problem, or why a valid value was not decoded; contains no record data
}

func failed(id int32, problem error, reason string) outcome {
	return outcome{schemaID: id, problem: problem, reason: reason}
}

func undecodable(id int32, problem error) outcome {
	if errors.Is(problem, schema.ErrTooLarge) || errors.Is(problem, errExpansion) {
		return failed(id, problem, "the decoded value is too large")
	}
	return failed(id, problem, fmt.Sprintf("the value does not match schema id %d", id))
}

// add decodes the record's value into the typed columns. On an error, the columns are unchanged.
func (w *valueWriter) add(r *batch.Record) (outcome, error) {
	if r.Value == nil || w.format == config.RawValues {
		return outcome{}, nil
	}
	header := lastHeader(r, schema.ValueHeader)
	f, err := schema.ParseFrame(header, r.Value)
	switch {
	case err != nil && header != nil:
		const reason = "invalid header " + schema.ValueHeader
		return failed(0, fmt.Errorf("%s: %w", reason, err), reason), nil
	case header == nil && w.format == config.LatestValues:
		k, lookUpErr := w.schemas.resolve(Ref{Latest: true})
		if k.Schema == nil {
			return outcome{}, lookUpErr
		}
		// Protobuf and JSON never begin with byte 0, so some producers may send an id.
		if k.Schema.Type() == schema.Avro || err != nil {
			return w.addByLatest(k, r.Value)
		}
	case err != nil && w.format == config.SchemaIDValues:
		return failed(0, err, "no schema id"), nil
	case err != nil:
		return w.addUnframed(r.Value)
	}
	return w.addFramed(f, len(r.Value), header == nil && w.format == config.AutoValues)
}

const maybeNumber = "not decoded: 8 bytes may be a number, or have the id of another topic's schema; set " +
	config.TableFormat + " to raw or schema-id"

const ambiguousID = "ambiguous schema id: several contexts have it, so the columns may be wrong and the raw bytes are kept; set " +
	config.ValidationContext

const conflictingID = "also kept raw: the link cannot import some schemas, so the columns may be wrong; see `link status`"

// doubt returns why the schema may not be the producer's, or "".
func (k Known) doubt() string {
	switch {
	case k.Conflict:
		return conflictingID
	case k.Ambiguous:
		return ambiguousID
	}
	return ""
}

// addFramed adds a value with a schema id. guess means that the framing was auto-detected, so the value may really be
// binary data that begins with byte 0.
func (w *valueWriter) addFramed(f schema.Frame, size int, guess bool) (outcome, error) {
	// A number or a short key can be a valid record by chance, and so can anything if the type has no fields.
	const numberSize, shortSize = 8, 32
	k, err := w.schemas.ofFrame(f, false)
	switch {
	case err != nil:
		return outcome{}, err
	case k.Schema != nil:
	case k.Denied && (!guess || !w.untyped || size != numberSize):
		return failed(f.ID, errors.New(deniedReason), deniedReason), nil
	case f.HasGUID:
		return failed(0, fmt.Errorf("unknown schema GUID %s", f.GUID), "unknown schema GUID"), nil
	case guess && w.untyped && !w.upgraded:
		return outcome{}, nil
	case guess && w.untyped:
		if latest, err := w.schemas.resolve(Ref{Latest: true}); latest.Schema == nil {
			return outcome{}, err
		}
		fallthrough // a topic with a subject is not binary data
	default:
		return failed(f.ID, fmt.Errorf("unknown schema id %d", f.ID), "unknown schema id"), nil
	}
	maybeBinary := guess && k.Foreign
	var p *plan
	indexes, payload, err := f.Payload(k.Schema.Type())
	if err == nil {
		p, err = w.plan(k, indexes, payload)
	}
	if maybeBinary && w.untyped {
		invalid := err != nil || k.Schema.Validate(indexes, payload) != nil
		if size == numberSize || invalid {
			switch latest, err := w.schemas.resolve(Ref{Latest: true}); {
			case latest.Schema != nil:
			case invalid:
				return outcome{}, err
			default:
				return outcome{reason: maybeNumber}, err
			}
		}
	}
	if err != nil {
		return undecodable(k.ID, err), nil
	}
	v, err := w.fill(k, p, indexes, payload)
	if doubt := k.doubt(); doubt != "" {
		v.complete = false
		v.reason = cmp.Or(v.reason, doubt)
	}
	if maybeBinary && (size <= shortSize || !p.isStruct) {
		v.complete = false
	}
	return v, err
}

func (w *valueWriter) addUnframed(value []byte) (outcome, error) {
	text := bytes.TrimLeft(value, " \t\r\n")
	if len(text) == 0 || (text[0] != '{' && text[0] != '[') {
		return outcome{}, nil
	}
	k, err := w.schemas.resolve(Ref{Latest: true})
	if k.Schema == nil || k.Schema.Type() != schema.JSON {
		return outcome{}, err
	}
	return w.addByLatest(k, value)
}

// addByLatest adds a value without a schema id.
func (w *valueWriter) addByLatest(k Known, value []byte) (outcome, error) {
	p, err := w.plan(k, k.Indexes, value)
	if err != nil {
		return undecodable(k.ID, err), nil
	}
	v, err := w.fill(k, p, k.Indexes, value)
	if k.Schema.Type() == schema.Avro { // data of another version can decode to wrong values
		v.complete = false
	}
	return v, err
}

// fill runs the passes of p over the payload, writing the typed columns.
func (w *valueWriter) fill(k Known, p *plan, indexes []int, payload []byte) (outcome, error) {
	if p.problem != nil {
		return failed(k.ID, p.problem, fmt.Sprintf("schema id %d needs too many columns; set %s=true", k.ID, config.TableUpgrade)), nil
	}
	// JSON is readable even if it breaks its schema, so its other fields fill their columns.
	lenient := w.upgraded && !k.Foreign && k.Schema.Type() == schema.JSON
	if len(p.passes) == 0 {
		// Columns are never dropped, so an unreadable value must not add any.
		readable := lenient && json.Valid(payload)
		if err := k.Schema.Validate(indexes, payload); err != nil && !readable {
			return undecodable(k.ID, err), nil
		}
	}
	if p.lacking != nil {
		return outcome{}, p.lacking
	}
	v := outcome{schemaID: k.ID, typeName: p.typeName, complete: !p.partial}
	w.shredder.start(len(payload))
	var invalid error
	for _, pass := range p.passes {
		w.shredder.startPass(pass.column)
		loss, err := k.Schema.Walk(indexes, payload, pass.target, &w.shredder)
		if loss.Invalid && lenient {
			invalid, err = err, nil
		}
		if err := w.shredder.finish(err); err != nil {
			return undecodable(k.ID, err), nil
		}
		if loss.Branch != "" && w.upgraded {
			v.typeName = []byte(source(loss.Branch))
		}
		if loss.Undeclared || (loss.Rounded && w.upgraded) {
			v.complete = false
		}
	}
	if unfit := w.shredder.unfit; unfit != nil {
		v.complete = false
		v.problem, v.reason = unfit, unfit.Error()
	}
	if invalid != nil {
		v.complete = false
		v.problem, v.reason = invalid, undecodable(k.ID, invalid).reason
	}
	if p.partial {
		v.json, _ = k.Schema.Decode(indexes, payload, w.shredder.room) // the raw value is kept in any case
	}
	return v, nil
}

func (w *valueWriter) plan(k Known, indexes []int, payload []byte) (_ *plan, err error) {
	var key typeKey
	if w.upgraded {
		key.outline.SchemaID = k.ID
		key.outline.Root, err = k.Schema.Outline(indexes, payload)
	} else {
		key.shape, err = k.Schema.Shape(indexes, payload)
	}
	switch {
	case errors.Is(err, schema.ErrTooLarge):
		return &plan{isStruct: true, problem: err}, nil
	case err != nil:
		return nil, err
	case key != w.lastKey:
		w.lastKey, w.lastPlan = key, w.planFor(key)
	}
	return w.lastPlan, nil
}

func (w *valueWriter) planFor(key typeKey) *plan {
	p := w.plans[key]
	if p != nil {
		return p
	}
	if w.plans == nil || w.planned > maxPlanned {
		w.plans, w.planned = map[typeKey]*plan{}, 0
	}
	if w.upgraded {
		p = planOutline(w.table, key.outline)
	} else {
		p = planShape(w.table, key.shape)
	}
	w.plans[key] = p
	w.planned += 1 + p.targets
	return p
}
