package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Bytes is a key or a value. In JSON it is null, a string if it is valid UTF-8, or else {"base64": "..."}.
type Bytes []byte

type binary struct {
	Base64 *[]byte `json:"base64"`
}

// MarshalJSON implements json.Marshaler.
func (b Bytes) MarshalJSON() ([]byte, error) {
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b):
		return json.Marshal(string(b))
	}
	return json.Marshal(binary{(*[]byte)(&b)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (b *Bytes) UnmarshalJSON(text []byte) error {
	var s *string
	if json.Unmarshal(text, &s) == nil {
		if *b = nil; s != nil {
			*b = append(Bytes{}, *s...)
		}
		return nil
	}
	var x binary
	if err := decodeStrictly(text, &x); err != nil || x.Base64 == nil {
		return errors.New(`a key or value must be a string, null or {"base64": "..."} with valid base64`)
	}
	*b = append(Bytes{}, *x.Base64...)
	return nil
}

func decodeStrictly[T any](text []byte, into *T) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("unexpected text after the object")
	}
	return nil
}

// Header is a header of a record. Keys may repeat.
type Header struct {
	Key   Bytes `json:"key"`
	Value Bytes `json:"value"`
}

// Record is a record that was read, or one to write. A Producer ignores Topic and Offset, and chooses the
// partition and the timestamp if they are nil.
type Record struct {
	Topic     string   `json:"topic"`
	Partition *int32   `json:"partition"`
	Offset    int64    `json:"offset"`
	Timestamp *int64   `json:"timestamp"` // milliseconds since 1970
	Key       Bytes    `json:"key"`
	Value     Bytes    `json:"value"`
	Headers   []Header `json:"headers"`
}

// ParseRecord reads the JSON form of a record. The value is required, so that a mistake cannot write a tombstone.
func ParseRecord(text []byte) (Record, error) {
	var x struct {
		Record
		Value json.RawMessage `json:"value"`
		// These are in the lines of `verify-log --json`.
		Transaction string `json:"transaction"`
		Unconfirmed bool   `json:"above_high_watermark"`
	}
	if !utf8.Valid(text) { // package json would replace the bytes
		return Record{}, fail(ErrInvalid, `invalid UTF-8; write binary data as {"base64": "..."}`)
	}
	err := decodeStrictly(text, &x)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("unexpected %s at byte %d", wrong.Value, wrong.Offset)
	}
	if err == nil && x.Value == nil {
		err = errors.New(`"value" is missing; use null for a tombstone`)
	}
	if err == nil && x.Transaction != "" && x.Transaction != "committed" {
		err = fmt.Errorf(`its transaction is %q; remove the line, or its "transaction" to write it anyway`,
			x.Transaction)
	}
	if err == nil {
		err = x.Record.Value.UnmarshalJSON(x.Value)
	}
	if err != nil {
		return Record{}, fail(ErrInvalid, "invalid record: %v", err)
	}
	return x.Record, nil
}

// Contains reports whether text occurs in the key, the value or a header.
func (r *Record) Contains(text []byte) bool {
	for _, h := range r.Headers {
		if bytes.Contains(h.Key, text) || bytes.Contains(h.Value, text) {
			return true
		}
	}
	return bytes.Contains(r.Key, text) || bytes.Contains(r.Value, text)
}

func recordOf(r *kgo.Record) Record {
	out := Record{r.Topic, new(r.Partition), r.Offset, new(r.Timestamp.UnixMilli()), r.Key, r.Value, []Header{}}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, Header{append(Bytes{}, h.Key...), h.Value})
	}
	return out
}

// maxTimestamp is the last millisecond that franz-go can write, in the year 2262.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

func (r *Record) kafka() (*kgo.Record, error) {
	out := &kgo.Record{Key: r.Key, Value: r.Value, Partition: -1}
	if r.Partition != nil {
		out.Partition = *r.Partition
	}
	if r.Timestamp != nil {
		if *r.Timestamp < -1 || *r.Timestamp > maxTimestamp {
			return nil, fail(ErrInvalid, "timestamp %d is out of range; use milliseconds since 1970", *r.Timestamp)
		}
		out.Timestamp = time.UnixMilli(*r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out, nil
}
