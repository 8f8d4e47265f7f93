package restproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"chronik/actors/node/budget"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// The formats of keys and values, as v3 names them.
const (
	formatBinary     = "BINARY"
	formatJSON       = "JSON"
	formatString     = "STRING"
	formatAvro       = "AVRO"
	formatJSONSchema = "JSONSCHEMA"
	formatProtobuf   = "PROTOBUF"
)

var (
	schemaTypes = map[string]schema.Type{formatAvro: schema.Avro, formatJSONSchema: schema.JSON, formatProtobuf: schema.Protobuf}
	formatOf    = map[schema.Type]string{schema.Avro: formatAvro, schema.JSON: formatJSONSchema, schema.Protobuf: formatProtobuf}
)

const (
	// maxSchemas is how many schemas a request may name.
	maxSchemas = 100
	// encodingCopies is the most memory that a byte of JSON takes while it is encoded: as a tree, and with defaults.
	encodingCopies = 64
)

// schemaChoice is the format and schema that a request specifies for a key or value.
type schemaChoice struct {
	isKey             bool
	format            string // "": that of the schema
	subject, strategy string
	text              string
	id, version       int32
}

// plain reports whether the format has no schema.
func (s *schemaChoice) plain() bool {
	return s.format == formatBinary || s.format == formatJSON || s.format == formatString
}

func (s *schemaChoice) side() string {
	if s.isKey {
		return "key"
	}
	return "value"
}

type foundSchema struct {
	encoder *recordview.Encoder
	failure *failure
}

// encode returns the bytes of a key or value that is not null, and its schema if it has one.
func (c *call) encode(s *schemaChoice, raw []byte) (out []byte, used *schemaapi.Schema, f *failure) {
	var err error
	switch s.format {
	case formatBinary:
		out, err = decodeBase64(raw)
	case formatJSON:
		out, err = compact(raw, s.isKey)
	case formatString:
		out, err = unquote(raw)
	default:
		return c.encodeWithSchema(s, raw)
	}
	if err != nil {
		return nil, nil, fail(c.byVersion(http.StatusUnprocessableEntity, http.StatusBadRequest), "invalid %s: %v", s.side(), err)
	}
	return out, nil, nil
}

func (c *call) byVersion(v2, v3 int) int {
	if c.v3 {
		return v3
	}
	return v2
}

func (c *call) encodeWithSchema(s *schemaChoice, raw []byte) ([]byte, *schemaapi.Schema, *failure) {
	if limit := max(c.memory.maxBody()/4, 1<<20); int64(len(raw)) > limit {
		return nil, nil, fail(http.StatusRequestEntityTooLarge, "the JSON of a %s with a schema exceeds %s", s.side(), budget.Size(limit))
	}
	e, f := c.encoder(s)
	if f != nil {
		return nil, nil, f
	}
	defer func(input int64) { _ = c.hold(input) }(c.input) // the next hold reports a lack of memory
	if f := c.hold(c.input + encodingCopies*int64(len(raw))); f != nil {
		return nil, nil, f
	}
	c.encoders <- struct{}{}
	out, err := func() ([]byte, error) {
		defer func() { <-c.encoders }()
		return encodeJSON(e, raw, s.isKey)
	}()
	if err != nil {
		return nil, nil, fail(c.byVersion(codeConversion, http.StatusBadRequest), "the %s %v", s.side(), err)
	}
	// Defaults can make the encoding longer than its JSON.
	if f := c.charge(bodyCopies * max(len(out)-len(raw), 0)); f != nil {
		return nil, nil, f
	}
	return out, &e.Schema, nil
}

// encodeJSON is e.Encode, with one spelling for the strings of a key. Its error names the option that would accept the input.
func encodeJSON(e *recordview.Encoder, raw []byte, isKey bool) (out []byte, err error) {
	if isKey && e.Schema.Type == schema.JSON {
		raw, err = compact(raw, true)
		if err != nil {
			return nil, err
		}
	}
	out, err = e.Encode(raw)
	if err == nil || e.Lenient || e.Schema.Type != schema.Avro {
		return out, err
	}
	lenient := *e
	lenient.Lenient = true
	if _, other := lenient.Encode(raw); other == nil {
		err = fmt.Errorf("%w; with --rest-proxy-confluent, a decimal's string is read as bytes and unknown fields are dropped", err)
	}
	return nil, err
}

// encoder looks a schema up once for each request, so that the caller's rights and the latest version are current.
func (c *call) encoder(s *schemaChoice) (*recordview.Encoder, *failure) {
	if found, ok := c.schemas[*s]; ok {
		return found.encoder, found.failure
	}
	if len(c.schemas) >= maxSchemas {
		return nil, retriable("the request names more than %d schemas; send fewer records at a time", maxSchemas)
	}
	if c.schemas == nil {
		c.schemas = map[schemaChoice]foundSchema{}
	}
	var found foundSchema
	e, err := c.findSchema(s)
	if err != nil {
		found.failure = c.schemaFailure(s, err)
	} else {
		e.Standard = true // as in Confluent's proxy
		found.encoder = e
	}
	c.schemas[*s] = found
	return found.encoder, found.failure
}

func (c *call) schemaFailure(s *schemaChoice, err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	code := c.byVersion(codeSchemaLookup, codeSerialization)
	switch {
	case schemaclient.Unavailable(err):
		return retriable("the %s's schema: %v", s.side(), err)
	case schemaclient.Is(err, http.StatusForbidden):
		code = codeForbidden
	case schemaclient.Is(err, schemaapi.InvalidSchema), errors.Is(err, schema.ErrInvalid):
		code = codeInvalidSchema
	}
	return fail(code, "the %s's schema: %v", s.side(), err)
}

func (c *call) findSchema(s *schemaChoice) (*recordview.Encoder, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), deliveryTimeout)
	defer cancel()
	registry := schemaclient.New(func(ctx context.Context, r schemaapi.Request) (schemaapi.Response, error) {
		if err := ctx.Err(); err != nil {
			return schemaapi.Response{}, err
		}
		response := c.registry.Do(c.caller.Subject, r)
		const parsedSize = 16 // memory per byte of schema text, once parsed
		if f := c.charge(parsedSize * len(response.Body)); f != nil {
			return schemaapi.Response{}, f
		}
		return response, nil
	})
	v, err := c.findVersion(ctx, registry, s)
	if err != nil {
		return nil, err
	}
	e, err := recordview.NewEncoder(ctx, registry, v.Subject, v.Version, "")
	if err == nil && s.format != "" && schemaTypes[s.format] != e.Schema.Type {
		return nil, fail(codeInvalidSchema, "the %s's schema has the type %s, not %s", s.side(), formatOf[e.Schema.Type], s.format)
	}
	if err != nil || !c.Confluent {
		return e, err
	}
	e.Lenient = true
	memory, err := e.EnforceConditions()
	if f := c.charge(memory); f != nil {
		return nil, f
	}
	return e, err
}

// findVersion resolves s to a subject and version, and registers the schema if it is given as text. Version 0 means the
// latest.
func (c *call) findVersion(ctx context.Context, registry *schemaclient.Client, s *schemaChoice) (v schemaapi.SubjectVersion, err error) {
	v = schemaapi.SubjectVersion{Subject: cmp.Or(s.subject, c.topic+"-"+s.side()), Version: s.version}
	byRecordName := s.strategy == "RECORD_NAME" || s.strategy == "TOPIC_RECORD_NAME"
	switch {
	case s.id != 0:
		uses, err := registry.Uses(ctx, "", s.id)
		if err != nil {
			return v, err
		}
		if c.Confluent && byRecordName && len(uses) > 0 {
			v.Subject, err = c.subjectOfVersion(ctx, registry, s, uses[0])
			if err != nil {
				return v, err
			}
		}
		anySubject := s.subject == "" && !c.Confluent
		i := slices.IndexFunc(uses, func(use schemaapi.SubjectVersion) bool { return use.Subject == v.Subject })
		if len(uses) == 0 || (i < 0 && !anySubject) {
			return v, schemaapi.Errorf(schemaapi.SchemaNotFound, "subject %q has no schema with id %d", v.Subject, s.id)
		}
		return uses[max(i, 0)], nil
	case s.text != "":
		d := schema.Definition{Type: schemaTypes[s.format], Text: s.text}
		if byRecordName {
			if v.Subject, err = c.subjectByRecordName(s, d); err != nil {
				return v, err
			}
		}
		registered, err := registry.Register(ctx, v.Subject, d, false)
		v.Version = registered.Version
		return v, err
	case byRecordName:
		return v, fail(http.StatusBadRequest, "subject_name_strategy %s needs schema or schema_id", s.strategy)
	}
	return v, nil
}

func (c *call) subjectByRecordName(s *schemaChoice, d schema.Definition) (string, error) {
	parsed, err := schema.Parse(d, nil)
	if err != nil {
		return "", err
	}
	return c.subjectOfRecord(s, parsed.RecordName(nil))
}

// subjectOfVersion is subjectByRecordName for a registered schema, which may have references.
func (c *call) subjectOfVersion(ctx context.Context, registry *schemaclient.Client, s *schemaChoice, v schemaapi.SubjectVersion,
) (string, error) {
	e, err := recordview.NewEncoder(ctx, registry, v.Subject, v.Version, "")
	if err != nil {
		return "", err
	}
	return c.subjectOfRecord(s, e.RecordName())
}

func (c *call) subjectOfRecord(s *schemaChoice, name string) (string, error) {
	switch {
	case name == "":
		return "", fail(codeInvalidSchema, "subject_name_strategy %s needs a schema with a name or title", s.strategy)
	case s.strategy == "TOPIC_RECORD_NAME":
		return c.topic + "-" + name, nil
	}
	return name, nil
}
