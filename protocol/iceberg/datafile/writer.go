package datafile

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
)

const (
	maxTimestamp = 253402300799999 // the last millisecond of the year 9999, beyond which readers fail
	maxProblem   = 1024            // bytes of a kafka_error
	maxReasons   = 16              // distinct reasons that a Writer counts
	// minGroupMemory keeps a small limit from causing row groups that are mostly metadata.
	minGroupMemory = 256 << 10
)

// Writer builds one file in memory.
type Writer struct {
	// Diverged is the kafka_diverged of the next rows, or -1 for null.
	Diverged int64

	file   *builder
	values valueWriter
	limit  int64
	open   int64 // the bytes in open pages

	diverged, typeName *column // nil unless the table is upgraded
	reasons            map[string]int64
}

// NewWriter returns a Writer for a schema that is BaseSchema or has evolved from it.
// It takes about twice limit bytes of memory if it is closed as soon as it is Full.
func NewWriter(s iceberg.Schema, schemas Schemas, limit int64) *Writer {
	w := &Writer{file: newBuilder(s), limit: limit, values: valueWriter{table: s, schemas: schemas}}
	w.values.upgraded, w.values.untyped = Upgraded(s), true
	w.values.shredder.root = node{children: w.file.root.children[baseFields:], columns: w.file.columns[baseLeaves:]}
	for _, n := range w.values.shredder.root.children {
		switch n.Doc {
		case divergedDoc:
			w.diverged = n.columns[0]
		case typeDoc:
			w.typeName = n.columns[0]
		default:
			w.values.untyped = false
		}
	}
	return w
}

// SetFormat says how the next values are decoded.
func (w *Writer) SetFormat(f config.ValueFormat) { w.values.format = f }

// Reasons counts, by reason, the bad rows and the rows left undecoded because of a guess or an ACL. Only the first few
// distinct reasons are counted. They name columns and schemas, but contain no record data.
func (w *Writer) Reasons() map[string]int64 { return w.reasons }

// Add adds one row, even for a bad record, and does not retain r. If it returns an error, which is an *UnresolvedError
// or a *ColumnsError, no row was added.
func (w *Writer) Add(partition int32, r *batch.Record) error {
	key, err := w.values.schemas.decodeKey(r)
	if err != nil {
		return err
	}
	v, err := w.values.add(r)
	if err != nil {
		return err
	}
	columns := w.file.columns
	w.addIdentity(partition, r, key)
	if len(v.typeName) > 0 {
		w.typeName.addBytes(0, v.typeName)
	}
	if v.json != nil {
		columns[colValue].addBytes(0, bytes.ToValidUTF8(v.json, []byte("\uFFFD")))
		columns[colValueBytes].addBytes(0, r.Value)
	} else if !v.complete {
		addRaw(columns[colValue], columns[colValueBytes], r.Value)
	}
	addHeaders(columns[colHeaderKey], columns[colHeaderValue], r.Headers)
	if v.schemaID > 0 {
		columns[colSchemaID].addInteger(0, fromInt64(int64(v.schemaID)))
	}
	if v.problem != nil {
		w.addProblem(v.problem.Error(), v.reason)
	} else if v.reason != "" {
		w.countReason(v.reason)
	}
	w.endRow()
	return nil
}

// AddUnreadable adds a row with only a position, a key and a kafka_error. Like Add, it may need the key's schema.
func (w *Writer) AddUnreadable(partition int32, r *batch.Record, problem string) error {
	key, err := w.values.schemas.decodeKey(r)
	if err != nil {
		return err
	}
	w.addIdentity(partition, r, key)
	w.addProblem(problem, "the record is too large, or its batch is invalid")
	w.endRow()
	return nil
}

func (w *Writer) addIdentity(partition int32, r *batch.Record, key decodedKey) {
	columns := w.file.columns
	w.addPosition(partition, int64(r.Offset), int64(r.Timestamp))
	if key.denied {
		w.countReason("key not decoded: " + deniedReason)
	}
	if key.doubt != "" {
		w.countReason("key " + key.doubt)
	}
	if key.json == nil {
		addRaw(columns[colKey], columns[colKeyBytes], r.Key)
		return
	}
	// The bytes stay, since a binary key can decode by chance, and JSON omits unknown fields.
	columns[colKey].addBytes(0, key.json)
	columns[colKeyBytes].addBytes(0, r.Key)
}

// Rows returns the number of rows added.
func (w *Writer) Rows() int64 { return w.file.rows + w.file.group.rows }

// Full reports whether the file has reached about the limit. A Writer without rows is not full.
func (w *Writer) Full() bool {
	return w.Rows() > 0 && w.file.size+w.file.groupsSize+w.file.group.size+w.open >= w.limit
}

// Close returns the file. The Writer must not be used afterwards.
func (w *Writer) Close() (File, error) { return w.file.finish(), nil }

func (w *Writer) addPosition(partition int32, offset, timestamp int64) {
	w.file.columns[colPartition].addInteger(0, fromInt64(int64(partition)))
	w.file.columns[colOffset].addInteger(0, fromInt64(offset))
	if w.diverged != nil && w.Diverged >= 0 {
		w.diverged.addInteger(0, fromInt64(w.Diverged))
	}
	if RowTime(timestamp) != NoTime {
		w.file.columns[colTimestamp].addInteger(0, fromInt64(timestamp*1000))
	}
}

func (w *Writer) countReason(reason string) {
	if w.reasons == nil {
		w.reasons = map[string]int64{}
	}
	if len(w.reasons) < maxReasons || w.reasons[reason] > 0 {
		w.reasons[reason]++
	}
}

func (w *Writer) addProblem(problem, reason string) {
	w.countReason(reason)
	if len(problem) > maxProblem {
		problem = problem[:maxProblem] + "..."
	}
	w.file.columns[colError].addBytes(0, validUTF8(problem))
}

func validUTF8(s string) []byte { return []byte(strings.ToValidUTF8(s, "\uFFFD")) }

// addRaw adds data to the text column if it is UTF-8 without NUL bytes, and otherwise to the binary column. NUL is
// excluded because small binary numbers are valid UTF-8 too.
func addRaw(text, binary *column, data []byte) {
	switch {
	case data == nil:
	case bytes.IndexByte(data, 0) < 0 && utf8.Valid(data):
		text.addBytes(0, data)
	default:
		binary.addBytes(0, data)
	}
}

func addHeaders(keys, values *column, headers []batch.RecordHeader) {
	const emptyList = 1
	if len(headers) == 0 {
		keys.level(0, emptyList)
		values.level(0, emptyList)
	}
	for i, h := range headers {
		rep := uint8(min(i, 1))
		keys.addBytes(rep, validUTF8(h.Key))
		if h.Value == nil {
			values.level(rep, values.maxDef-1)
		} else {
			values.addBytes(rep, h.Value)
		}
	}
}

// endRow adds a null to each column that the row has omitted, and finishes the pages and the row group if they are full.
func (w *Writer) endRow() {
	b := w.file
	b.group.rows++
	open, memory := 0, 0
	for _, c := range b.columns {
		if len(c.defs) == c.rowLevels {
			c.level(0, 0)
		}
		if c.size() >= pageSize {
			b.endPage(c)
		}
		c.rowLevels, c.rowValues = len(c.defs), len(c.values)
		open += c.size()
		memory += cap(c.reps) + cap(c.defs) + cap(c.values)
	}
	w.open = int64(open)
	allowed := min(max(w.limit/4, minGroupMemory), maxGroupSize)
	if b.group.full() || int64(memory)+b.group.size >= allowed {
		b.endGroup()
		w.open = 0
	}
}
