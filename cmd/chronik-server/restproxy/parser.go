package restproxy

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

const byteOrderMark = "\ufeff"

// lenient allows duplicate names and invalid UTF-8, which log shippers send. The proxy does not police a record's JSON.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// parser walks a JSON text without copying it.
type parser struct {
	text    []byte
	decoder jsontext.Decoder
}

func (p *parser) reset(text []byte) {
	p.text = text
	p.decoder.Reset(bytes.NewBuffer(text), lenient...)
}

// whole parses a text that is one object.
func (p *parser) whole(text []byte, field func(name []byte) error) error {
	p.reset(text)
	if err := p.object(field); err != nil {
		return err
	}
	if _, err := p.decoder.ReadToken(); err != io.EOF {
		return errors.New("unexpected text after the object")
	}
	return nil
}

// raw returns the next value as it is written, or nil for null.
func (p *parser) raw() ([]byte, error) {
	v, err := p.decoder.ReadValue()
	if err != nil || v[0] == 'n' {
		return nil, err
	}
	end := int(p.decoder.InputOffset())
	return p.text[end-len(v) : end : end], nil
}

// skipNull consumes the next value if it is null, and reports whether it was.
func (p *parser) skipNull() bool {
	if p.decoder.PeekKind() != 'n' {
		return false
	}
	_, err := p.decoder.ReadToken()
	return err == nil
}

func (p *parser) sequence(open, end jsontext.Kind, what string, item func() error) error {
	token, err := p.decoder.ReadToken()
	if err != nil && err != io.EOF {
		return err
	}
	if token.Kind() != open {
		return errors.New("expected " + what)
	}
	for p.decoder.PeekKind() != end {
		if err := item(); err != nil {
			return err
		}
	}
	_, err = p.decoder.ReadToken()
	return err
}

// errUnknownField is an error because a misspelled "value" would otherwise delete its key from a compacted topic.
var errUnknownField = errors.New("unknown field")

// object calls field for each member; field must read the value.
func (p *parser) object(field func(name []byte) error) error {
	return p.sequence('{', '}', "an object", func() error {
		name, err := p.raw()
		if err == nil {
			name, err = unquote(name)
		}
		if err != nil {
			return err
		}
		if err := field(name); err != nil {
			return fmt.Errorf("%.50s: %w", name, err)
		}
		return nil
	})
}

// array calls item for each element; item must read it. Null has no elements.
func (p *parser) array(item func() error) error {
	if p.skipNull() {
		return nil
	}
	n := 0
	return p.sequence('[', ']', "an array", func() error {
		if err := item(); err != nil {
			return fmt.Errorf("element %d: %w", n, err)
		}
		n++
		return nil
	})
}

// readString reads a string into s. It leaves s unchanged for null.
func (p *parser) readString(s *string) error {
	raw, err := p.raw()
	if raw == nil {
		return err
	}
	text, err := unquote(raw)
	*s = string(text)
	return err
}

// readNumber reads an integer that is not negative, which may be in quotes. It leaves n as it is for null.
func (p *parser) readNumber(n *int32) error {
	raw, err := p.raw()
	if raw == nil {
		return err
	}
	v, err := strconv.ParseUint(string(bytes.Trim(raw, `"`)), 10, 31)
	if err != nil {
		return errors.New("expected an integer from 0 to 2147483647")
	}
	*n = int32(v)
	return nil
}

// readPositive is readNumber for a field in which 0 would be taken for an absent value.
func (p *parser) readPositive(n *int32) error {
	if p.skipNull() {
		return nil
	}
	err := p.readNumber(n)
	if err == nil && *n == 0 {
		return errors.New("expected an integer from 1 to 2147483647")
	}
	return err
}

func unquote(raw []byte) ([]byte, error) {
	switch {
	case len(raw) == 0 || raw[0] != '"':
		return nil, errors.New("expected a string")
	case bytes.IndexByte(raw, '\\') < 0 && utf8.Valid(raw):
		return raw[1 : len(raw)-1], nil
	}
	return jsontext.AppendUnquote(make([]byte, 0, len(raw)), raw)
}

func decodeBase64(raw []byte) ([]byte, error) {
	text, err := unquote(raw)
	if err != nil {
		return nil, errors.New("expected a string in base64")
	}
	text = bytes.TrimRight(text, "=\r\n")
	out := make([]byte, base64.RawStdEncoding.DecodedLen(len(text)))
	n, err := base64.RawStdEncoding.Decode(out, text)
	return out[:n], err
}

// compact removes the white space between tokens, in place. Numbers keep their digits. A value also keeps its escapes,
// while a key loses those that are not needed, so that it has the same partition whichever library wrote it.
func compact(raw []byte, isKey bool) ([]byte, error) {
	v := jsontext.Value(raw)
	if isKey && bytes.IndexByte(raw, '\\') >= 0 {
		_ = v.Format(jsontext.AllowDuplicateNames(true)) // a key that is not valid Unicode keeps its escapes
	}
	if v[0] == '"' || !bytes.ContainsAny(v, " \n\t\r") {
		return v, nil
	}
	err := v.Compact()
	return v, err
}
