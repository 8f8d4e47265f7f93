package admin

import (
	"bytes"
	"encoding/json"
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
func (b *Bytes) UnmarshalJSON(text []byte) (err error) {
	err = checkSyntax(text)
	if err == nil {
		*b, err = parseData(bytes.TrimSpace(text))
	}
	return err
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

// Contains reports whether text occurs in the key, the value or a header.
func (r *Record) Contains(text []byte) bool {
	for _, h := range r.Headers {
		if bytes.Contains(h.Key, text) || ContainsText(h.Value, text) {
			return true
		}
	}
	return ContainsText(r.Key, text) || ContainsText(r.Value, text)
}

func recordOf(r *kgo.Record) Record {
	out := Record{r.Topic, new(r.Partition), r.Offset, new(r.Timestamp.UnixMilli()), r.Key, r.Value, []Header{}}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, Header{append(Bytes{}, h.Key...), h.Value})
	}
	return out
}

// kafka converts a record whose timestamp does not overflow.
func (r *Record) kafka() *kgo.Record {
	out := &kgo.Record{Key: r.Key, Value: r.Value, Partition: -1}
	if r.Partition != nil {
		out.Partition = *r.Partition
	}
	if r.Timestamp != nil {
		out.Timestamp = time.UnixMilli(*r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}
