package console

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaclient"
)

const (
	// maxValue, maxKey and maxHeaders bound what a list shows of a record. Header keys and values count as keys.
	maxValue   = 16 << 10
	maxKey     = 1 << 10
	maxHeaders = 32
	// maxBrowsed is how many partitions one cursor can hold.
	maxBrowsed = 256
	// unknownEnd is a cursor's placeholder for the end offset of a partition that was unavailable.
	unknownEnd = math.MaxInt64
	// A search stops reading after scanBytes or scanTime. An unfiltered page may use browseFactor times as much.
	browseFactor = 4
	scanBytes    = 32 << 20
	scanTime     = time.Second
	// decodeTime bounds the time that one read spends decoding and evaluating records, since size does not predict that cost.
	decodeTime = scanTime / 4
)

// blob is a key or value for display: Text if it is printable UTF-8, otherwise Base64. Size is the untruncated length.
type blob struct {
	Text      *string `json:"text,omitempty"`
	Base64    *string `json:"base64,omitempty"`
	Size      int     `json:"size,omitempty"`
	Truncated bool    `json:"truncated,omitempty"`
}

func blobOf(b []byte, limit int) *blob {
	if b == nil {
		return nil
	}
	out := &blob{Size: len(b), Truncated: len(b) > limit}
	shown := b[:min(len(b), limit)]
	for back := 1; back < utf8.UTFMax && out.Truncated && !utf8.RuneStart(b[len(shown)]); back++ {
		shown = shown[:len(shown)-1]
	}
	text := string(shown)
	unprintable := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' && r != '\r' }
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unprintable) {
		out.Text = &text
	} else {
		out.Base64 = new(base64.StdEncoding.EncodeToString(shown))
	}
	return out
}

type header struct {
	Key   string `json:"key"`
	Value *blob  `json:"value"`
}

type recordView struct {
	Partition   int32 `json:"partition"`
	Offset      int64 `json:"offset"`
	TimestampMs int64 `json:"timestamp_ms"`
	Key         *blob `json:"key"`
	// Value is nil for a tombstone.
	Value       *blob    `json:"value"`
	Headers     []header `json:"headers"`
	HeaderCount int      `json:"header_count"`
	Transaction string   `json:"transaction,omitempty"`
	// HeaderKeys holds the base64 names of all Headers if any name is not UTF-8.
	HeaderKeys []string `json:"header_keys_base64,omitempty"`

	DecodedKey   *decoded `json:"decoded_key,omitempty"`
	DecodedValue *decoded `json:"decoded_value,omitempty"`
	Cells        []cell   `json:"cells,omitempty"`
}

func viewOf(r *record) recordView {
	v := recordView{Partition: r.partition, Offset: int64(r.Offset), TimestampMs: int64(r.Timestamp),
		Key: blobOf(r.Key, maxKey), Value: blobOf(r.Value, maxValue), Headers: []header{},
		HeaderCount: len(r.Headers), Transaction: r.transaction}
	binary := false
	for _, h := range r.Headers[:min(len(r.Headers), maxHeaders)] {
		name := strings.Clone(h.Key[:min(len(h.Key), maxKey)])
		if utf8.ValidString(h.Key) {
			name = strings.ToValidUTF8(name, "") // the cut may have split a character
		} else {
			binary = true
		}
		v.Headers = append(v.Headers, header{name, blobOf(h.Value, maxKey)})
	}
	if binary {
		for _, h := range v.Headers {
			v.HeaderKeys = append(v.HeaderKeys, base64.StdEncoding.EncodeToString([]byte(h.Key)))
		}
	}
	return v
}

// size estimates the memory of a view.
func (v *recordView) size() int {
	n := v.Key.shown() + v.Value.shown() + v.DecodedKey.shown() + v.DecodedValue.shown()
	for _, c := range v.Cells {
		n += c.Value.shown() + len(c.Error)
	}
	for _, h := range v.Headers {
		n += len(h.Key) + h.Value.shown()
	}
	for _, name := range v.HeaderKeys {
		n += len(name)
	}
	return n
}

func (b *blob) shown() int {
	const overhead = 64
	if b == nil {
		return overhead
	}
	return overhead + len(*cmp.Or(b.Text, b.Base64))
}

type recordPage struct {
	Records []recordView `json:"records"`
	// Cursor continues after this page. Remaining is how many offsets are left from there.
	Cursor    string `json:"cursor"`
	Remaining int64  `json:"remaining"`
	// Before and Earlier are the same toward the start.
	Before  string `json:"before"`
	Earlier int64  `json:"earlier"`
	Scanned int64  `json:"scanned"`
	// Columns names the cells of each record.
	Columns []string `json:"columns,omitempty"`
	// Unevaluated counts the scanned records for which the filter failed. FilterError is an example.
	Unevaluated int    `json:"unevaluated,omitempty"`
	FilterError string `json:"filter_error,omitempty"`
	partial
}

func (c *call) listRecords() (out recordPage, err error) {
	from := cmp.Or(c.query("from"), "newest")
	cursor := c.query("cursor")
	before := c.query("before")
	if cursor != "" && before != "" {
		return out, invalid("cursor excludes before; pass one of them")
	}
	q, err := c.newRecordQuery()
	if err != nil {
		return out, err
	}
	s, err := c.newScan(c.query("partition"))
	if err == nil {
		err = s.seek(from, cmp.Or(cursor, before))
	}
	if err != nil {
		return out, err
	}
	return s.page(q, before != "" || (cursor == "" && from == "newest"))
}

func (s *scan) page(q *recordQuery, backward bool) (out recordPage, err error) {
	effort, width := browseFactor, int64(browseWindow)
	if q.searches() {
		effort, width = 1, int64(searchWindow/min(len(s.parts), 32))
	}
	p := &pager{backward: backward, firstWindow: width, show: q.show,
		source: &scanSource{s, effort * scanBytes, time.Now().Add(time.Duration(effort) * scanTime), q}}
	logs := map[int32]position{}
	for _, index := range slices.Sorted(maps.Keys(s.parts)) {
		logs[index] = *s.parts[index]
		p.add(index, logs[index])
	}
	out.Records, out.Scanned = p.page()
	out.setCursors(p, logs, q.unevaluated)
	if out.Unevaluated > 0 {
		out.FilterError = q.example
	}
	for _, column := range q.columns {
		out.Columns = append(out.Columns, column.Name)
	}
	out.partial = s.c.partial()
	return out, cmp.Or(s.denied, q.err)
}

// setCursors sets both cursors and the number of offsets beyond each. Failed partitions, which Missing lists, are not
// counted, so that a client's paging loop ends.
func (out *recordPage) setCursors(p *pager, logs map[int32]position, unevaluated offsetSet) {
	if !slices.ContainsFunc(p.lanes, func(l *lane) bool { return l.origin != unknownEnd }) {
		return // the next request starts anew
	}
	var before, after []string
	for _, l := range p.lanes {
		low, high := min(l.origin, p.cursor(l)), max(l.origin, p.cursor(l))
		out.Unevaluated += unevaluated.count(l.partition, low, high)
		before = append(before, fmt.Sprintf("%d:%d", l.partition, low))
		after = append(after, fmt.Sprintf("%d:%d", l.partition, high))
		if !l.failed || len(l.ahead) > 0 {
			out.Earlier += low - logs[l.partition].start
			out.Remaining += logs[l.partition].end - high
		}
	}
	out.Before, out.Cursor = strings.Join(before, ","), strings.Join(after, ",")
}

// seek sets where each partition is read from. A partition that a cursor lacks was added since, so all its
// records come after the cursor.
func (s *scan) seek(from, cursor string) error {
	place := func(at func(index int32, p *position) int64) {
		for index, p := range s.parts {
			p.next = at(index, p)
			if !p.failed {
				p.next = min(max(p.next, p.start), p.end)
			}
		}
	}
	known := func(p *position, offset int64) int64 {
		if p.failed {
			return unknownEnd
		}
		return offset
	}
	switch {
	case cursor != "":
		given, err := parseCursor(cursor)
		place(func(index int32, _ *position) int64 { return given[index] })
		return err
	case from == "start":
		place(func(int32, *position) int64 { return 0 })
	case from == "end" || from == "newest":
		place(func(_ int32, p *position) int64 { return known(p, p.end) })
	case strings.Contains(from, "T"):
		at, err := time.Parse(time.RFC3339, from)
		if err != nil {
			return invalid("invalid time %q; write it like 2030-01-31T12:00:00Z", from)
		}
		found := s.offsets(max(0, at.UnixMilli()))
		place(func(index int32, p *position) int64 {
			if offset := found[index]; offset >= 0 {
				return known(p, offset)
			}
			return known(p, p.end)
		})
	default:
		offset, err := number("from", from, 64)
		if err != nil {
			return invalid("invalid from %q; use newest, start, end, an offset or a time", from)
		}
		place(func(int32, *position) int64 { return offset })
	}
	return nil
}

func parseCursor(text string) (map[int32]int64, error) {
	out := map[int32]int64{}
	for entry := range strings.SplitSeq(text, ",") {
		left, right, _ := strings.Cut(entry, ":")
		index, err := number("partition", left, 32)
		offset, err2 := number("offset", right, 64)
		if err != nil || err2 != nil {
			return nil, invalid("invalid cursor; pass that of the previous response unchanged")
		}
		out[int32(index)] = offset
	}
	return out, nil
}

// download is a response that is a file.
type download struct {
	name string
	data []byte
}

func (c *call) downloadRecord() (out download, err error) {
	field := c.r.PathValue("field")
	if field != "key" && field != "value" {
		return out, invalid("invalid field %q; use key or value", field)
	}
	decode, err := c.decodes()
	if err != nil {
		return out, err
	}
	err = c.withRecord(func(r *admin.Record) (err error) {
		out, err = c.fileOf(r, partNamed(field), decode)
		return err
	})
	return out, err
}

// withRecord calls use with the record that the path names.
func (c *call) withRecord(use func(*admin.Record) error) error {
	offset, err := number("offset", c.r.PathValue("offset"), 64)
	if err != nil {
		return err
	}
	s, err := c.newScan(c.r.PathValue("partition"))
	if err != nil {
		return err
	}
	for _, p := range s.parts {
		p.next = max(offset, p.start)
	}
	found := false
	s.fetch(s.behind(), func(r *record) bool {
		if int64(r.Offset) == offset && !found {
			found, err = true, use(r.inTopic(s.topic.Topic))
		}
		return false
	})
	switch gaps := c.partial().Missing; {
	case found || s.denied != nil:
		return cmp.Or(s.denied, err)
	case len(gaps) > 0:
		return refuse(http.StatusServiceUnavailable, "%s", gaps[0])
	}
	return refuse(http.StatusNotFound, "no record at offset %d", offset)
}

func partNamed(field string) recordview.Part {
	if field == "key" {
		return recordview.KeyPart
	}
	return recordview.ValuePart
}

func (c *call) fileOf(r *admin.Record, part recordview.Part, decode bool) (download, error) {
	name := fmt.Sprintf("%s-%d-%d-%v", r.Topic, *r.Partition, r.Offset, part)
	if !decode {
		return download{name + ".bin", part.Of(r)}, nil
	}
	switch d := c.newDecoder().View(c.ctx, r).Decode(part); {
	case d == nil:
		return download{}, invalid("the %v names no schema; download it without decode", part)
	case d.Cause != nil && !schemaclient.Unavailable(d.Cause):
		return download{}, invalid("cannot decode the %v: %v", part, d.Cause)
	default:
		return download{name + ".json", d.JSON}, d.Cause
	}
}

// newRecord describes the usual input of admin.ParseAPIRecord for the OpenAPI file.
type newRecord struct {
	// Partition is chosen by the key if it is nil.
	Partition *int32   `json:"partition,omitempty"`
	Key       *blob    `json:"key,omitempty"`
	Value     *blob    `json:"value"`
	Headers   []header `json:"headers,omitempty"`
}

type produced struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func (c *call) produce() (out produced, err error) {
	data, err := c.body()
	if err != nil {
		return out, err
	}
	key, err := c.encoder(recordview.KeyPart)
	if err != nil {
		return out, err
	}
	value, err := c.encoder(recordview.ValuePart)
	if err != nil {
		return out, err
	}
	in, err := admin.ParseAPIRecord(data, key != nil, value != nil)
	if err == nil {
		err = recordview.EncodeRecord(&in, key, value)
	}
	c.release()
	if err != nil {
		return out, err
	}
	return c.write(c.r.PathValue("topic"), in)
}

func (c *call) write(topic string, in admin.Record) (out produced, err error) {
	t, err := c.topicNamed(topic)
	if err != nil {
		return out, err
	}
	if in.Partition != nil {
		if err := hasPartition(t, *in.Partition); err != nil {
			return out, err
		}
	}
	out.Partition, out.Offset, err = c.admin.Records.ProduceParsed(c.ctx, t.Topic, in)
	if err != nil && c.ctx.Err() != nil {
		err = refuse(http.StatusServiceUnavailable, "timed out; the record may or may not have been written")
	}
	return out, err
}

func hasPartition(t kadm.TopicDetail, index int32) error {
	if _, ok := t.Partitions[index]; !ok {
		return explained(kerr.UnknownTopicOrPartition, fmt.Sprintf("topic %s has no partition %d", t.Topic, index))
	}
	return nil
}
