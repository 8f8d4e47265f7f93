package datafile

import (
	"bytes"
	"fmt"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

// maxPlanned bounds the routes that a Writer remembers.
const maxPlanned = 16 * maxColumns

// Ref names a schema in one of three ways.
type Ref struct {
	ID     int32
	GUID   schema.GUID
	Latest bool // the latest version of the subject TOPIC-value
}

// Known is the registry's answer for a Ref.
type Known struct {
	ID     int32
	Schema *schema.Schema // nil if the registry has proved that there is none
}

// Schemas returns the answers that the caller already has.
type Schemas func(Ref) (k Known, answered bool)

// UnresolvedError asks the caller to look up a schema, and to add the record again.
type UnresolvedError struct{ Ref Ref }

func (e *UnresolvedError) Error() string { return "the record's schema has not been looked up" }

// ColumnsError asks the caller to add the record to a Writer whose schema has evolved for Shape.
type ColumnsError struct{ Shape *schema.Shape }

func (e *ColumnsError) Error() string { return "the table lacks columns for the record's schema" }

func (s Schemas) resolve(ref Ref) (Known, error) {
	k, answered := s(ref)
	if !answered {
		return Known{}, &UnresolvedError{ref}
	}
	return k, nil
}

func (s Schemas) ofFrame(f schema.Frame) (Known, error) {
	switch {
	case f.HasGUID && f.GUID != (schema.GUID{}):
		return s.resolve(Ref{GUID: f.GUID})
	case f.ID > 0:
		return s.resolve(Ref{ID: f.ID})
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

// decodeKey returns the key as JSON, or nil. A key never makes a row bad: many binary keys look as if they had an id.
func (s Schemas) decodeKey(r *batch.Record) ([]byte, error) {
	f, err := schema.ParseFrame(lastHeader(r, schema.KeyHeader), r.Key)
	if r.Key == nil || err != nil {
		return nil, nil
	}
	k, err := s.ofFrame(f)
	if k.Schema == nil {
		return nil, err
	}
	indexes, payload, err := f.Payload(k.Schema.Type())
	if err != nil {
		return nil, nil
	}
	const maxKeyJSON = 1 << 20 // decoding takes a multiple of it
	text, err := k.Schema.Decode(indexes, payload, maxKeyJSON)
	if err != nil {
		return nil, nil
	}
	return bytes.ToValidUTF8(text, []byte("\uFFFD")), nil
}

// valueWriter fills the typed columns.
type valueWriter struct {
	table    iceberg.Schema
	schemas  Schemas
	shredder shredder
	plans    map[*schema.Shape]plan
	planned  int
}

// plan is the result of match for a shape.
type plan struct {
	routes  []route
	lacking bool
	problem error
}

// outcome says what became of a value.
type outcome struct {
	schemaID   int32
	typed      bool // it is in the typed columns
	undeclared bool // it has fields that they lack
	problem    error
}

// add leaves the columns as they were unless the outcome is typed.
func (w *valueWriter) add(r *batch.Record) (outcome, error) {
	if r.Value == nil {
		return outcome{}, nil
	}
	header := lastHeader(r, schema.ValueHeader)
	f, err := schema.ParseFrame(header, r.Value)
	switch {
	case err != nil && header != nil:
		return outcome{problem: fmt.Errorf("invalid header %s: %w", schema.ValueHeader, err)}, nil
	case err != nil:
		return w.addUnframed(r.Value)
	}
	k, err := w.schemas.ofFrame(f)
	switch {
	case err != nil:
		return outcome{}, err
	case k.Schema != nil:
	case f.HasGUID:
		return outcome{problem: fmt.Errorf("unknown schema GUID %s", f.GUID)}, nil
	case header == nil && len(w.table.Fields) == baseFields:
		// No value of this topic has had a schema, so this is probably binary data that begins with byte 0.
		return outcome{}, nil
	default:
		return outcome{schemaID: f.ID, problem: fmt.Errorf("unknown schema id %d", f.ID)}, nil
	}
	indexes, payload, err := f.Payload(k.Schema.Type())
	if err != nil {
		return outcome{schemaID: k.ID, problem: err}, nil
	}
	return w.addPayload(k, indexes, payload)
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
	return w.addPayload(k, nil, value)
}

func (w *valueWriter) addPayload(k Known, indexes []int, payload []byte) (outcome, error) {
	bad := func(problem error) (outcome, error) { return outcome{schemaID: k.ID, problem: problem}, nil }
	shape, err := k.Schema.Shape(indexes, payload)
	if err != nil {
		return bad(err)
	}
	p := w.plan(shape)
	if p.problem != nil {
		return bad(p.problem)
	}
	if p.lacking {
		// Columns are never dropped, so an invalid value must not add any.
		if err := k.Schema.Validate(indexes, payload); err != nil {
			return bad(err)
		}
		return outcome{}, &ColumnsError{shape}
	}
	w.shredder.start(p.routes, shape.Kind != schema.KindStruct, len(payload))
	undeclared, err := k.Schema.Walk(indexes, payload, &w.shredder)
	if err := w.shredder.finish(err); err != nil {
		return bad(err)
	}
	return outcome{schemaID: k.ID, typed: true, undeclared: undeclared}, nil
}

func (w *valueWriter) plan(shape *schema.Shape) plan {
	p, ok := w.plans[shape]
	if ok {
		return p
	}
	if w.plans == nil || w.planned > maxPlanned {
		w.plans, w.planned = map[*schema.Shape]plan{}, 0
	}
	_, p.routes, p.lacking, p.problem = match(w.table, shape)
	w.plans[shape] = p
	w.planned += 1 + countRoutes(p.routes)
	return p
}

func countRoutes(routes []route) int {
	n := len(routes)
	for _, r := range routes {
		n += countRoutes(r.parts)
	}
	return n
}
