package restproxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// formatsV2 maps content types to formats.
var formatsV2 = map[string]string{
	"application/vnd.kafka.json.v2+json":       formatJSON,
	"application/vnd.kafka.binary.v2+json":     formatBinary,
	typeV2:                                     formatBinary,
	"application/vnd.kafka.avro.v2+json":       formatAvro,
	"application/vnd.kafka.jsonschema.v2+json": formatJSONSchema,
	"application/vnd.kafka.protobuf.v2+json":   formatProtobuf,
}

// requestV2 is a body of v2. Keys and values are JSON until they are encoded.
type requestV2 struct {
	key, value     schemaChoice
	records        []*record
	keyID, valueID int32 // of the schemas that encoding has used
}

// produceV2 serves a v2 produce request. It writes nothing if a record cannot be encoded, as Confluent's proxy does.
func (c *call) produceV2() *failure {
	format := formatsV2[c.contentType()]
	if format == "" {
		return fail(http.StatusUnsupportedMediaType, "Content-Type must be application/vnd.kafka.FORMAT.v2+json, "+
			"with the format json, binary, avro, jsonschema or protobuf")
	}
	body, f := c.readBody()
	if f != nil {
		return f
	}
	partition, f := c.pathPartition()
	if f != nil {
		return f
	}
	req := requestV2{key: schemaChoice{isKey: true, format: format}, value: schemaChoice{format: format}}
	if err := req.parse(body, c.countRecord); err != nil {
		return parseFailure(err, http.StatusUnprocessableEntity)
	}
	for i, r := range req.records {
		if partition != anyPartition {
			r.partition = partition
		}
		f = c.encodeV2(&req.key, &r.key, &req.keyID)
		if f == nil {
			f = c.encodeV2(&req.value, &r.value, &req.valueID)
		}
		if f != nil {
			return &failure{status: f.status, code: f.code, message: "record " + strconv.Itoa(i) + ": " + f.message}
		}
	}
	if f := c.produce(req.records); f != nil {
		return f
	}
	if strings.Contains(strings.ToLower(c.r.UserAgent()), "fluent-bit") {
		c.summarizeV2(req.records)
	} else {
		c.answerV2(&req)
	}
	return nil
}

// pathPartition returns the partition that the path names, or anyPartition.
func (c *call) pathPartition() (int32, *failure) {
	text := c.r.PathValue("partition")
	if text == "" {
		return anyPartition, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fail(codeNoPartition, "invalid partition %.20q; use a number", text)
	}
	return int32(n), nil
}

// countRecord enforces maxRecords, and reserves memory for one more record. before is the number of records so far.
func (c *call) countRecord(before int) error {
	if before >= maxRecords {
		return fail(http.StatusRequestEntityTooLarge, "the request has more than %d records; send fewer at a time", maxRecords)
	}
	if f := c.charge(recordMemory); f != nil {
		return f
	}
	return nil
}

func parseFailure(err error, code int) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	return fail(code, "invalid request: %v", err)
}

func (req *requestV2) parse(body []byte, count func(before int) error) error {
	var p parser
	var block []record // saves an allocation for each record
	var r *record
	field := func(name []byte) (err error) {
		switch string(name) {
		case "key":
			r.key, err = p.raw()
		case "value":
			r.value, err = p.raw()
		case "partition":
			err = p.readNumber(&r.partition)
		default:
			err = errUnknownField
		}
		return err
	}
	element := func() error {
		if err := count(len(req.records)); err != nil {
			return err
		}
		if len(block) == 0 {
			block = make([]record, min(len(req.records)+1, 64))
		}
		r, block = &block[0], block[1:]
		r.partition, r.timestamp = anyPartition, noTimestamp
		req.records = append(req.records, r)
		return p.object(field)
	}
	err := p.whole(body, func(name []byte) error {
		switch string(name) {
		case "records":
			return p.array(element)
		case "key_schema":
			return p.readString(&req.key.text)
		case "key_schema_id":
			return p.readNumber(&req.key.id)
		case "value_schema":
			return p.readString(&req.value.text)
		case "value_schema_id":
			return p.readNumber(&req.value.id)
		}
		return errUnknownField
	})
	if err != nil {
		return err
	}
	return req.check()
}

func (req *requestV2) check() error {
	missing := func(s *schemaChoice, used func(*record) bool) bool {
		return !s.plain() && s.id == 0 && s.text == "" && slices.ContainsFunc(req.records, used)
	}
	switch {
	case len(req.records) == 0:
		return errors.New(`"records" is missing or empty`)
	case missing(&req.key, func(r *record) bool { return r.key != nil }):
		return fail(codeKeySchemaMissing, "the records have keys; add key_schema or key_schema_id")
	case missing(&req.value, func(r *record) bool { return r.value != nil }):
		return fail(codeValueSchemaMissing, "the records have values; add value_schema or value_schema_id")
	}
	return nil
}

// encodeV2 replaces JSON by its encoding, and sets id if that has a schema. Null stays null.
func (c *call) encodeV2(s *schemaChoice, data *[]byte, id *int32) *failure {
	if *data == nil {
		return nil
	}
	out, used, f := c.encode(s, *data)
	*data = out
	if used != nil {
		*id = used.ID
	}
	return f
}

func (c *call) answerV2(req *requestV2) {
	records := req.records
	status, cause := statusOf(records)
	o := newResponse(c.w, c.r, status)
	o.buffer = make([]byte, 0, min(128+80*len(records), memoryStep))
	o.raw(`{"offsets":[`)
	for i, r := range records {
		if f := r.failure; f != nil {
			o.element(i).raw(`{"partition":null,"offset":null,"error_code":`).number(int64(f.code)).
				raw(`,"error":`).quoted(f.message).raw(`,"outcome":`).quoted(f.outcome()).raw("}")
			continue
		}
		o.element(i).raw(`{"partition":`).number(int64(r.partition)).raw(`,"offset":`).number(r.offset).
			raw(`,"error_code":null,"error":null}`)
	}
	o.raw(`],"key_schema_id":`).schemaID(req.keyID).raw(`,"value_schema_id":`).schemaID(req.valueID)
	if cause != nil {
		o.raw(",").problem(cause.code, cause.message)
	}
	o.raw("}").end()
}

// summarizeV2 answers with counts and one failure. Fluent Bit uses only the status, but sends all records again if the
// body is empty or the response exceeds 4,096 bytes.
func (c *call) summarizeV2(records []*record) {
	status, cause := statusOf(records)
	failed := 0
	for _, r := range records {
		if r.failure != nil {
			failed++
			cause = cmp.Or(cause, r.failure)
		}
	}
	o := newResponse(c.w, c.r, status)
	o.raw(`{"written":`).number(int64(len(records) - failed)).raw(`,"failed":`).number(int64(failed))
	if cause != nil {
		o.raw(",").problem(cause.code, fmt.Sprintf("%.300s", cause.message))
	}
	o.raw("}").end()
}
