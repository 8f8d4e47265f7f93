package recordview

import (
	"context"
	"encoding/json"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// inputError is admin.ErrInvalid with a text of its own.
type inputError struct{ error }

func (e inputError) Unwrap() []error { return []error{e.error, admin.ErrInvalid} }

func invalid(format string, args ...any) error { return inputError{fmt.Errorf(format, args...)} }

// Encoder converts JSON to keys or values of one schema.
type Encoder struct {
	Schema   schemaapi.Schema
	Standard bool // see schema.Schema.EncodeStandard
	Lenient  bool // see schema.Schema.EncodeLenient

	parsed     *schema.Schema
	indexes    []int
	conditions []schemaCondition
}

// NewEncoder returns an Encoder for a version of a subject. message names a Protobuf message; "" means the first.
func NewEncoder(ctx context.Context, registry *schemaclient.Client, subject string, version int32, message string,
) (e *Encoder, err error) {
	e = &Encoder{}
	if e.Schema, err = registry.Version(ctx, subject, version, false); err != nil {
		return nil, err
	}
	if rules := e.Schema.RuleSet; rules != nil {
		for _, rule := range append(rules.DomainRules, rules.EncodingRules...) {
			if !rule.Disabled && rule.Kind != "CONDITION" && rule.Mode != "READ" { // skipping encryption would store plaintext
				return nil, invalid("rule %q of subject %q transforms records; use a serializer that runs rules", rule.Name, subject)
			}
		}
	}
	if e.parsed, err = registry.Parse(ctx, e.Schema); err != nil {
		return nil, err
	}
	if message != "" && e.Schema.Type != schema.Protobuf {
		return nil, invalid("subject %q has a schema of type %s; only Protobuf has messages", subject, e.Schema.Type)
	}
	if e.indexes, err = e.parsed.MessageIndexes(message); err != nil {
		return nil, invalid("subject %q: %w", subject, err)
	}
	return e, nil
}

// RecordName returns the full name of the schema's record or message, if it has one.
func (e *Encoder) RecordName() string { return e.parsed.RecordName(e.indexes) }

// Encode converts JSON to the registry's wire format: a prefix with the schema id, then the payload.
func (e *Encoder) Encode(text []byte) ([]byte, error) {
	encode := e.parsed.Encode
	if e.Lenient {
		encode = e.parsed.EncodeLenient
	} else if e.Standard {
		encode = e.parsed.EncodeStandard
	}
	payload, err := encode(e.indexes, text)
	if err != nil && !json.Valid(text) {
		return nil, invalid("has %w; write a string in double quotes, and a document on one line", err)
	}
	if err != nil {
		return nil, invalid("does not match version %d of subject %q: %w", e.Schema.Version, e.Schema.Subject, err)
	}
	if err := e.checkConditions(payload); err != nil {
		return nil, err
	}
	return append(schema.AppendPrefix(nil, e.Schema.Type, e.Schema.ID, e.indexes), payload...), nil
}

// EncodeRecord replaces JSON by its encoding, for each Encoder that is not nil. Null stays null.
func EncodeRecord(r *admin.Record, key, value *Encoder) (err error) {
	for _, h := range r.Headers {
		if (key != nil && string(h.Key) == schema.KeyHeader) || (value != nil && string(h.Key) == schema.ValueHeader) {
			return invalid("the header %s would override the schema; remove it", h.Key)
		}
	}
	if key != nil && r.Key != nil {
		if r.Key, err = key.Encode(r.Key); err != nil {
			return fmt.Errorf("the key %w", err)
		}
	}
	if value != nil && r.Value != nil {
		if r.Value, err = value.Encode(r.Value); err != nil {
			return fmt.Errorf("the value %w", err)
		}
	}
	return nil
}
