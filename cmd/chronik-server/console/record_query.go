package console

import (
	"context"
	"fmt"
	"math/bits"
	"net/http"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaclient"
)

const (
	// Size limits for a request's schema cache, and for the JSON of one key or value.
	schemaCacheBytes = 2 << 20
	decodedBytes     = 2 << 20
	// expressionBudget keeps the strings and lists that an expression builds within readBytes.
	expressionBudget = 32 << 20
	// lookupTimeout is below partTimeout, so that a registry that hangs does not fail the fetches around it.
	lookupTimeout = 3 * time.Second
	// maxEvaluation is the hard limit on a request's time in expressions. A request that can advance its cursor returns sooner.
	maxEvaluation = 8 * time.Second
)

// schemaName identifies the schema that a record names. Type and Name are set if it was found.
type schemaName struct {
	ID   int32  `json:"schema_id,omitempty"`
	GUID string `json:"schema_guid,omitempty"`
	Type string `json:"type,omitempty"`
	Name string `json:"name,omitempty"`
}

// decoded is a key or value that names a schema. JSON is text, since browsers would round its numbers.
type decoded struct {
	schemaName
	JSON  *blob  `json:"json,omitempty"`
	Error string `json:"error,omitempty"`
}

func decodedOf(d *recordview.Decoded, limit int) *decoded {
	if d == nil {
		return nil
	}
	out := &decoded{schemaName{d.ID, d.GUID, string(d.Type), d.Name}, nil, fmt.Sprintf("%.500s", d.Error)}
	if d.JSON != nil {
		text := strings.ToValidUTF8(string(d.JSON[:min(len(d.JSON), limit)]), "")
		out.JSON = &blob{Text: &text, Size: len(d.JSON), Truncated: len(d.JSON) > limit}
	}
	return out
}

func (d *decoded) shown() int {
	if d == nil {
		return 0
	}
	return d.JSON.shown() + len(d.Name) + len(d.Error)
}

// cell is a column's result for a record.
type cell struct {
	Value *blob  `json:"value,omitempty"`
	Error string `json:"error,omitempty"`
}

// recordQuery chooses the records of one request, and what is shown of them.
type recordQuery struct {
	ctx     context.Context
	topic   string
	needle  []byte
	decoder *recordview.Decoder // nil: only bytes, and no expressions
	where   *recordview.Expr
	columns []recordview.Column

	evaluating  time.Duration
	unevaluated offsetSet // records on which the filter returned an error
	example     string    // the first such error
	err         error     // fails the request
}

func (s *Console) topicContext(_ context.Context, topic string) (string, error) {
	return s.topicConfig(topic).Validation.Context, nil
}

func (c *call) newDecoder() *recordview.Decoder {
	return recordview.NewDecoder(c.registry(), recordview.Options{Context: c.query("context"), TopicContext: c.console.topicContext,
		CacheBytes: schemaCacheBytes, MaxBytes: decodedBytes, Budget: expressionBudget, Timeout: lookupTimeout})
}

func (c *call) decodes() (bool, error) {
	text := c.query("decode")
	if text != "" && text != "true" && text != "false" {
		return false, invalid("invalid decode %q; use true or false", text)
	}
	return text == "true", nil
}

func (c *call) newRecordQuery() (*recordQuery, error) {
	if query := c.r.URL.Query(); len(query["where"]) > 1 || len(query["columns"]) > 1 {
		return nil, invalid(`where or columns is repeated; join filters with "and", and columns with commas`)
	}
	q := &recordQuery{ctx: c.ctx, topic: c.r.PathValue("topic"), needle: []byte(c.query("q")), unevaluated: offsetSet{}}
	decode, err := c.decodes()
	if text := strings.TrimSpace(c.query("where")); text != "" && err == nil {
		q.where, err = recordview.Compile(text)
	}
	if text := strings.TrimSpace(c.query("columns")); text != "" && err == nil {
		q.columns, err = recordview.ParseColumns(text)
	}
	if decode || q.where != nil || q.columns != nil {
		q.decoder = c.newDecoder()
	}
	return q, err
}

func (q *recordQuery) searches() bool { return len(q.needle) > 0 || q.where != nil }

func (r *record) inTopic(topic string) *admin.Record {
	out := &admin.Record{Topic: topic, Partition: &r.partition, Offset: int64(r.Offset),
		Timestamp: new(int64(r.Timestamp)), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, admin.Header{Key: admin.Bytes(h.Key), Value: h.Value})
	}
	return out
}

// show renders a record, or returns nil if it does not match.
func (q *recordQuery) show(r *record) *recordView {
	found := r.contains(q.needle)
	switch {
	case q.err != nil, q.decoder == nil && !found:
		return nil
	case q.decoder == nil:
		return new(viewOf(r))
	}
	v := q.decoder.View(q.ctx, r.inTopic(q.topic))
	if (!found && !q.contains(v.Key()) && !q.contains(v.Value())) || !q.matches(r, v) {
		return nil
	}
	out := viewOf(r)
	out.DecodedKey, out.DecodedValue = decodedOf(v.Key(), maxKey), decodedOf(v.Value(), maxValue)
	for _, column := range q.columns {
		began := time.Now()
		if text, err := column.Text(v); err != nil {
			out.Cells = append(out.Cells, cell{Error: fmt.Sprintf("%.300s", err)})
		} else {
			out.Cells = append(out.Cells, cell{Value: blobOf([]byte(text), maxKey)})
		}
		if !q.charge(began) {
			return nil
		}
	}
	return &out
}

func (q *recordQuery) contains(d *recordview.Decoded) bool {
	if d == nil {
		return false
	}
	q.checkRegistry(d.Cause)
	return admin.ContainsText(d.JSON, q.needle)
}

func (q *recordQuery) matches(r *record, v *recordview.View) bool {
	if q.where == nil {
		return true
	}
	began := time.Now()
	ok, err := q.where.Match(v)
	if err != nil {
		q.checkRegistry(err)
		q.unevaluated.add(r.partition, int64(r.Offset))
		if q.example == "" {
			q.example = fmt.Sprintf("partition %d, offset %d: %.500s", r.partition, r.Offset, err)
		}
	}
	return q.charge(began) && ok
}

// checkRegistry fails the request on a registry outage, so that a search does not skip records that it could not decode.
func (q *recordQuery) checkRegistry(err error) {
	if err != nil && schemaclient.Unavailable(err) {
		q.err = refuse(http.StatusServiceUnavailable, "%v; try again, or search the bytes without decoding", err)
	}
}

// charge adds an expression's run time to the total, and reports whether the request may continue.
func (q *recordQuery) charge(began time.Time) bool {
	q.evaluating += time.Since(began)
	switch {
	case q.err != nil:
	case q.evaluating > maxEvaluation:
		q.err = invalid("the filter and the columns need more than %v for a page; simplify them, or choose one partition",
			maxEvaluation)
	default:
		q.err = q.ctx.Err()
	}
	return q.err == nil
}

// offsetSet is a sparse bitmap. The pager reads ahead and may read a record twice, so a counter would count too many.
type offsetSet map[int32]map[int64]uint64

func (s offsetSet) add(partition int32, offset int64) {
	if s[partition] == nil {
		s[partition] = map[int64]uint64{}
	}
	s[partition][offset&^63] |= 1 << (offset & 63)
}

// count returns how many offsets are in [low, high).
func (s offsetSet) count(partition int32, low, high int64) (n int) {
	for base, word := range s[partition] {
		n += bits.OnesCount64(word>>max(0, low-base)) - bits.OnesCount64(word>>max(0, high-base))
	}
	return n
}
