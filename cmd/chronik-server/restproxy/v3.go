package restproxy

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// entry is a record of v3.
type entry struct {
	record
	id                 string // in a batch
	keyData, valueData data
}

// data is the key or the value of an entry.
type data struct {
	schemaChoice
	given bool
	raw   []byte            // nil for null
	used  *schemaapi.Schema // set by encoding
}

var (
	errTypeV3   = fail(http.StatusUnsupportedMediaType, "Content-Type must be "+typeV3)
	errNoRecord = fail(http.StatusBadRequest, "the body has no record")
)

// produceV3 serves a v3 produce request: a body of concatenated JSON records, answered with one delivery report for each.
func (c *call) produceV3() *failure {
	if c.contentType() != typeV3 {
		return errTypeV3
	}
	if c.r.ContentLength < 0 && c.encoding() == "" {
		return c.stream()
	}
	body, f := c.readBody()
	if f != nil {
		return f
	}
	var entries []*entry
	var all, p parser
	all.reset(body)
	for {
		text, err := all.raw()
		if err == io.EOF {
			break
		}
		if err == nil {
			err = c.countRecord(len(entries))
		}
		if err != nil {
			return parseFailure(err, http.StatusBadRequest)
		}
		entries = append(entries, parseEntry(&p, text))
	}
	if len(entries) == 0 {
		return errNoRecord
	}
	records := c.encodeEntries(entries)
	if f := c.produce(records); f != nil {
		return f
	}
	status, _ := statusOf(records)
	o := newResponse(c.w, c.r, status)
	c.reportAll(o, entries)
	o.end()
	return nil
}

func (c *call) produceBatchV3() *failure {
	if c.contentType() != typeV3 {
		return errTypeV3
	}
	body, f := c.readBody()
	if f != nil {
		return f
	}
	entries, err := parseBatch(body, c.countRecord)
	if err != nil {
		return parseFailure(err, http.StatusBadRequest)
	}
	if f := c.produce(c.encodeEntries(entries)); f != nil {
		return f
	}
	o := newResponse(c.w, c.r, http.StatusMultiStatus)
	list := func(start string, omit func(*entry) bool) {
		o.raw(start)
		for i, e := range slices.DeleteFunc(slices.Clone(entries), omit) {
			c.report(o.element(i).raw(`{"id":`).quoted(e.id).raw(","), e)
		}
	}
	list(`{"successes":[`, func(e *entry) bool { return e.failure != nil })
	list(`],"failures":[`, func(e *entry) bool { return e.failure == nil })
	o.raw("]}").end()
	return nil
}

func newEntry() *entry {
	e := &entry{record: record{partition: anyPartition, timestamp: noTimestamp}}
	e.keyData.isKey = true
	return e
}

// parseEntry parses a record into an entry that aliases text. If text is invalid, it sets the entry's failure.
func parseEntry(p *parser, text []byte) *entry {
	e := newEntry()
	if err := p.whole(text, func(name []byte) error { return e.parseField(p, name) }); err != nil {
		e.failure = parseFailure(err, http.StatusBadRequest)
	}
	return e
}

func parseBatch(body []byte, count func(before int) error) (entries []*entry, err error) {
	const longestID = 80
	var p parser
	ids := map[string]bool{}
	element := func() error {
		if err := count(len(entries)); err != nil {
			return err
		}
		e := newEntry()
		entries = append(entries, e)
		err := p.object(func(name []byte) error {
			if string(name) == "id" {
				return p.readString(&e.id)
			}
			return e.parseField(&p, name)
		})
		if err == nil && (e.id == "" || len(e.id) > longestID || ids[e.id]) {
			return fail(codeInvalidBatch, "entry %d needs an id of 1 to %d bytes that no other entry has", len(entries)-1, longestID)
		}
		ids[e.id] = true
		return err
	}
	err = p.whole(body, func(name []byte) error {
		if string(name) != "entries" {
			return errUnknownField
		}
		return p.array(element)
	})
	if err == nil && len(entries) == 0 {
		return nil, fail(codeInvalidBatch, `"entries" is missing or empty`)
	}
	return entries, err
}

func (e *entry) parseField(p *parser, name []byte) error {
	switch string(name) {
	case "partition_id":
		return p.readNumber(&e.partition)
	case "key":
		return e.keyData.parse(p)
	case "value":
		return e.valueData.parse(p)
	case "headers":
		return p.array(func() error { return e.parseHeader(p) })
	case "timestamp":
		var text string
		if err := p.readString(&text); err != nil || text == "" {
			return err
		}
		t, err := time.Parse(time.RFC3339, text)
		if err != nil || t.UnixMilli() < 0 {
			return errors.New("expected a time since 1970, like 2025-01-31T12:00:00Z")
		}
		e.timestamp = kafka.Timestamp(t.UnixMilli())
		return nil
	}
	return errUnknownField
}

func (e *entry) parseHeader(p *parser) error {
	var h batch.RecordHeader
	err := p.object(func(name []byte) error {
		switch string(name) {
		case "name":
			return p.readString(&h.Key)
		case "value":
			raw, err := p.raw()
			if raw != nil {
				h.Value, err = decodeBase64(raw)
			}
			return err
		}
		return errUnknownField
	})
	if err == nil && h.Key == "" {
		return errors.New("a header needs a name")
	}
	e.headers = append(e.headers, h)
	return err
}

func (d *data) parse(p *parser) error {
	if p.skipNull() {
		return nil
	}
	d.given = true
	return p.object(func(name []byte) (err error) {
		switch string(name) {
		case "data":
			d.raw, err = p.raw()
			return err
		case "type":
			err = p.readString(&d.format)
			d.format = strings.ToUpper(d.format)
			return err
		case "subject":
			return p.readString(&d.subject)
		case "subject_name_strategy":
			return p.readString(&d.strategy)
		case "schema":
			return p.readString(&d.text)
		case "schema_id":
			return p.readPositive(&d.id)
		case "schema_version":
			return p.readPositive(&d.version)
		}
		return errUnknownField
	})
}

// problem returns what is contradictory about the format, or "".
func (d *data) problem() string {
	switch {
	case d.plain() && d.schemaChoice != (schemaChoice{isKey: d.isKey, format: d.format}):
		return "the type " + d.format + " takes no subject or schema"
	case !d.plain() && d.format != "" && schemaTypes[d.format] == "":
		return "unknown type; use BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF"
	case !slices.Contains([]string{"", "TOPIC_NAME", "RECORD_NAME", "TOPIC_RECORD_NAME"}, d.strategy):
		return "unknown subject_name_strategy; use TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME"
	case d.subject != "" && d.strategy != "":
		return "give either subject or subject_name_strategy"
	case d.id != 0 && d.version != 0, d.text != "" && cmp.Or(d.id, d.version) != 0:
		return "give only one of schema, schema_id and schema_version"
	case d.text != "" && d.format == "":
		return "schema needs a type"
	}
	return ""
}

func (c *call) encodeData(e *entry, d *data, schemaHeader string) (out []byte) {
	if e.failure != nil || !d.given {
		return nil
	}
	overridden := slices.ContainsFunc(e.headers, func(h batch.RecordHeader) bool { return h.Key == schemaHeader })
	switch problem := d.problem(); {
	case problem != "":
		e.failure = fail(http.StatusBadRequest, "invalid %s: %s", d.side(), problem)
	case overridden && !d.plain():
		e.failure = fail(http.StatusBadRequest, "the header %s would override the schema; remove it", schemaHeader)
	case d.raw != nil:
		out, d.used, e.failure = c.encode(&d.schemaChoice, d.raw)
	}
	return out
}

func (c *call) encodeEntries(entries []*entry) []*record {
	records := make([]*record, len(entries))
	for i, e := range entries {
		e.key = c.encodeData(e, &e.keyData, schema.KeyHeader)
		e.value = c.encodeData(e, &e.valueData, schema.ValueHeader)
		records[i] = &e.record
	}
	return records
}

func (c *call) reportAll(o *response, entries []*entry) {
	for _, e := range entries {
		o.raw("{")
		if e.failure == nil {
			o.raw(`"error_code":200,`)
		}
		c.report(o, e)
		o.raw("\r\n").spill()
	}
}

// report writes an entry's result into a JSON object that the caller has opened, and closes the object.
func (c *call) report(o *response, e *entry) {
	if f := e.failure; f != nil {
		o.problem(f.code, f.message).raw(`,"outcome":`).quoted(f.outcome()).raw("}")
		return
	}
	o.raw(`"cluster_id":`).quoted(c.node.View.Image().ClusterID).raw(`,"topic_name":`).quoted(c.topic).
		raw(`,"partition_id":`).number(int64(e.partition)).raw(`,"offset":`).number(e.offset).raw(`,"timestamp":"`)
	o.buffer = time.UnixMilli(int64(e.timestamp)).UTC().AppendFormat(o.buffer, "2006-01-02T15:04:05.000Z")
	o.raw(`"`)
	e.keyData.report(o, len(e.key))
	e.valueData.report(o, len(e.value))
	o.raw("}")
}

func (d *data) report(o *response, size int) {
	format := d.format
	if d.used != nil {
		format = formatOf[d.used.Type]
	}
	if format == "" {
		return
	}
	o.raw(",").quoted(d.side()).raw(`:{"type":`).quoted(format)
	if s := d.used; s != nil {
		o.raw(`,"subject":`).quoted(s.Subject).raw(`,"schema_id":`).number(int64(s.ID)).
			raw(`,"schema_version":`).number(int64(s.Version))
	}
	o.raw(`,"size":`).number(int64(size)).raw("}")
}
