package recordview

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/schema"
)

// Decoded is a key or value that names a schema. It has either JSON or an Error.
type Decoded struct {
	ID    int32           `json:"schema_id,omitempty"`
	GUID  string          `json:"schema_guid,omitempty"`
	Type  schema.Type     `json:"type,omitempty"`
	Name  string          `json:"name,omitempty"`
	JSON  json.RawMessage `json:"data,omitempty"`
	Error string          `json:"error,omitempty"`
	// Cause is Error as an error value, for checks such as schemaclient.Unavailable.
	Cause error `json:"-"`

	times []schema.Time
}

// Part is the key or the value of a record.
type Part int

// The parts.
const (
	KeyPart Part = iota
	ValuePart
)

func (p Part) String() string { return [...]string{"key", "value"}[p] }

// Of returns the part's bytes.
func (p Part) Of(r *admin.Record) admin.Bytes { return [...]admin.Bytes{r.Key, r.Value}[p] }

// View decodes each part of a record when it is first needed.
type View struct {
	Record *admin.Record

	ctx     context.Context
	decoder *Decoder
	parts   [2]struct {
		done    bool
		decoded *Decoded
		operand operand
	}
}

// View returns the view of a record. ctx bounds its look-ups. A nil Decoder decodes nothing.
func (d *Decoder) View(ctx context.Context, r *admin.Record) *View {
	return &View{Record: r, ctx: ctx, decoder: d}
}

func (v *View) budget() int {
	if v.decoder == nil {
		return budget
	}
	return cmp.Or(v.decoder.options.Budget, budget)
}

// Key is Decode for the key.
func (v *View) Key() *Decoded { return v.Decode(KeyPart) }

// Value is Decode for the value.
func (v *View) Value() *Decoded { return v.Decode(ValuePart) }

// Decode returns the decoded key or value, or nil if it is null or names no schema.
func (v *View) Decode(p Part) *Decoded {
	if part := &v.parts[p]; !part.done && v.decoder != nil && p.Of(v.Record) != nil {
		part.done, part.decoded = true, v.decode(p)
	}
	return v.parts[p].decoded
}

// Readable returns a part as JSON if it can be decoded, and otherwise its bytes.
func (v *View) Readable(p Part) []byte {
	if d := v.Decode(p); d != nil && d.Cause == nil {
		return d.JSON
	}
	return p.Of(v.Record)
}

// Failure returns why a part was not decoded, if that was tried.
func (v *View) Failure(p Part) error {
	if d := v.parts[p].decoded; d != nil && d.Cause != nil {
		return fmt.Errorf("cannot decode the %v: %w", p, d.Cause)
	}
	return nil
}

func (v *View) decode(p Part) *Decoded {
	w, err := v.Payload(p)
	if errors.Is(err, schema.ErrNotFramed) {
		return nil
	}
	d := &Decoded{ID: w.key.id}
	if w.key.guid != (schema.GUID{}) {
		d.GUID = w.key.guid.String()
	}
	if err == nil {
		d.Type, d.Name = w.Schema.Type(), w.Schema.PayloadName(w.Indexes, w.Data)
		if d.JSON, d.times, err = w.Schema.DecodeTimes(w.Indexes, w.Data, v.decoder.options.MaxBytes); err != nil {
			err = fmt.Errorf("%v: %w", w.key, err)
		}
	}
	if err != nil {
		d.JSON = nil
		d.Error = err.Error()
		d.Cause = err
	}
	return d
}

// Payload is encoded data with its writer's schema.
type Payload struct {
	Schema  *schema.Schema
	Indexes []int
	Data    []byte

	key schemaKey
}

// Name returns "schema" and its id or GUID.
func (w Payload) Name() string { return w.key.String() }

// Payload finds the schema of a part, or returns schema.ErrNotFramed if it names none.
func (v *View) Payload(p Part) (w Payload, err error) {
	name := [...]string{schema.KeyHeader, schema.ValueHeader}[p]
	var header []byte
	for _, h := range v.Record.Headers {
		if string(h.Key) == name {
			header = h.Value
		}
	}
	frame, err := schema.ParseFrame(header, p.Of(v.Record))
	switch {
	case err != nil && header != nil:
		return w, fmt.Errorf("invalid header %s: expected byte 1 and a 16-byte GUID", name)
	case err != nil || (!frame.HasGUID && frame.ID <= 0): // such as a small big-endian number
		return w, schema.ErrNotFramed
	}
	w.key = schemaKey{frame.ID, frame.GUID, v.Record.Topic, p}
	w.Schema, err = v.decoder.lookUp(v.ctx, w.key)
	if err == nil {
		w.Indexes, w.Data, err = frame.Payload(w.Schema.Type())
	}
	return w, err
}
