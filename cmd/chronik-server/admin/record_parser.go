package admin

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"chronik/protocol/textfile"
)

// ParseRecord reads the JSON form of a record, or a line of `kcat -J`. A key or value is a string, null, {"base64": "..."},
// or any other JSON, which stands for its compact text. The value is required, so that a mistake cannot write a tombstone.
// If key or value is true, that part stays JSON, for a schema to encode. Errors are ErrInvalid.
func ParseRecord(text []byte, key, value bool) (Record, error) {
	return (&recordParser{data: parseData, jsonKey: key, jsonValue: value}).parse(text)
}

// ParseAPIRecord is ParseRecord for the HTTP API, in which an object must be {"text": "..."} or {"base64": "..."}.
func ParseAPIRecord(text []byte, key, value bool) (Record, error) {
	return (&recordParser{data: parseAPIData, jsonKey: key, jsonValue: value}).parse(textfile.Decode(text))
}

// recordParser reads one record.
type recordParser struct {
	data     func(value []byte) (Bytes, error) // reads a key or a value
	record   Record
	hasValue bool
	kcat     bool // the line is from kcat, which prints binary data unescaped

	jsonKey, jsonValue bool
}

func (p *recordParser) part(value []byte, asJSON bool) (Bytes, error) {
	if asJSON && value[0] != 'n' {
		return value, nil
	}
	return p.data(value)
}

func (p *recordParser) parse(text []byte) (Record, error) {
	text = bytes.TrimLeft(text, textfile.Mark)
	err := checkSyntax(text)
	if err == nil {
		err = fields(text, p.field)
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the JSON is incomplete; write each record on one line, as `jq -c` does")
	case err != nil && bytes.Contains(text, []byte("}\r{")):
		err = errors.New("the lines end with a bare carriage return; convert the line ends to LF")
	case err != nil:
	case !p.kcat && !utf8.Valid(text):
		err = errEncoding
	case !p.hasValue:
		err = errors.New(`"value" is missing; use null for a tombstone`)
	default:
		return p.record, nil
	}
	return Record{}, fail(ErrInvalid, "invalid record: %v", err)
}

func (p *recordParser) field(name string, value []byte) (err error) {
	switch r := &p.record; name {
	case "key":
		r.Key, err = p.part(value, p.jsonKey)
	case "value", "payload":
		if p.hasValue {
			return errors.New(`give either "value" or "payload"`)
		}
		p.hasValue = true
		r.Value, err = p.part(value, p.jsonValue)
	case "headers":
		err = p.headers(value)
	case "topic":
		err = json.Unmarshal(value, &r.Topic)
	case "partition":
		err = json.Unmarshal(value, &r.Partition)
	case "offset":
		err = json.Unmarshal(value, &r.Offset)
	case "timestamp", "ts":
		if r.Timestamp != nil {
			return errors.New(`give either "timestamp" or "ts"`)
		}
		if json.Unmarshal(value, &r.Timestamp) != nil {
			err = errors.New("expected whole milliseconds since 1970")
		}
	case "decoded": // of `consume --decode`
		if p.jsonKey || p.jsonValue {
			return errors.New("it is encoded already; to encode it anew, read it with `consume --columns key,value -o json`")
		}
	case "tstype", "broker":
		p.kcat = true
	case "above_high_watermark": // this and the next are in the lines of `verify-log --json`
	case "transaction":
		var outcome string
		err = json.Unmarshal(value, &outcome)
		if outcome != "" && outcome != "committed" {
			return fmt.Errorf(`its transaction is %q; remove the line, or its "transaction" to write it anyway`, outcome)
		}
	default:
		return fmt.Errorf("unknown field %.60q; a record has value, key, headers, partition and timestamp", name)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("unexpected %.60s", wrong.Value)
	}
	if err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	return nil
}

// headers reads [{"key": K, "value": V}], kcat's [K, V] or {K: V}.
func (p *recordParser) headers(text []byte) error {
	add := func(key Bytes, value []byte) error {
		data, err := p.data(value)
		p.record.Headers = append(p.record.Headers, Header{key, data})
		return err
	}
	if text[0] == '{' {
		return members(text, add)
	}
	var items []json.RawMessage
	err := json.Unmarshal(text, &items)
	if items != nil {
		p.record.Headers = []Header{}
	}
	for ; len(items) > 0 && err == nil; items = items[1:] {
		var key Bytes
		value := []byte("null")
		if items[0][0] == '"' && len(items) > 1 {
			key, err = parseData(items[0])
			value, items = items[1], items[1:]
		} else {
			err = fields(items[0], func(name string, field []byte) (err error) {
				switch name {
				case "key":
					key, err = p.data(field)
				case "value":
					value = field
				default:
					err = fmt.Errorf("unknown field %.60q; a header has key and value", name)
				}
				return err
			})
		}
		err = cmp.Or(err, add(key, value))
	}
	return err
}

// parseData reads a key or a value from valid JSON.
func parseData(value []byte) (Bytes, error) {
	switch value[0] {
	case 'n':
		return nil, nil
	case '"':
		return unescape(value[1 : len(value)-1])
	case '{':
		other := members(value, func(name Bytes, _ []byte) error {
			if !bytes.EqualFold(name, []byte("base64")) {
				return errWrapper
			}
			return nil
		})
		if other == nil && bytes.ContainsRune(value, ':') {
			return unwrap(value)
		}
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, value)
	return compact.Bytes(), err
}

func parseAPIData(value []byte) (Bytes, error) {
	if value[0] == '{' {
		return unwrap(value)
	}
	return parseData(value)
}

var errWrapper = errors.New(`give a whole key or value as either {"text": "..."} or {"base64": "..."}, or null`)

// unwrap reads {"text": "..."} or {"base64": "..."}, with the further fields that the HTTP API lists.
func unwrap(object []byte) (data Bytes, err error) {
	err = fields(object, func(name string, value []byte) (err error) {
		content := name == "text" || name == "base64"
		switch {
		case name == "size", name == "truncated" && string(value) != "true", content && value[0] == 'n':
			return nil
		case !content || data != nil || value[0] != '"':
			return errWrapper
		}
		data, err = unescape(value[1 : len(value)-1])
		if err != nil || name == "text" {
			return err
		}
		data, err = base64.StdEncoding.AppendDecode(Bytes{}, data)
		if err != nil {
			return fmt.Errorf("invalid base64: %w", err)
		}
		return nil
	})
	if err == nil && data == nil {
		err = errWrapper
	}
	return data, err
}
