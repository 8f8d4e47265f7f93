package iceberg

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"chronik/protocol/must"
)

// DayField is the name of the partition field. Engines refuse a table that has a column of this name.
const DayField = "kafka_timestamp_day"

// The ids of a table's two partition specs.
const (
	emptySpec = 0
	daySpec   = 1
)

const (
	dayFieldID   = 1000
	microsPerDay = 24 * 60 * 60 * 1_000_000
)

type partitionSpec struct {
	ID     int              `json:"spec-id"`
	Fields []partitionField `json:"fields"`
}

type partitionField struct {
	Name      string `json:"name"`
	Transform string `json:"transform"`
	SourceID  int    `json:"source-id"`
	FieldID   int    `json:"field-id"`
}

var specs = []partitionSpec{
	{ID: emptySpec, Fields: []partitionField{}},
	{ID: daySpec, Fields: []partitionField{{Name: DayField, Transform: "day", SourceID: TimestampField, FieldID: dayFieldID}}},
}

// entrySchemas has the Avro schema of a manifest for each spec.
var entrySchemas = [...]string{emptySpec: entrySchema(), daySpec: entrySchema(optional(dayFieldID, DayField, avroDate))}

func entrySchema(partition ...string) string {
	return avroRecord("manifest_entry",
		required(0, "status", avroInt),
		optional(1, "snapshot_id", avroLong),
		optional(3, "sequence_number", avroLong),
		optional(4, "file_sequence_number", avroLong),
		required(2, "data_file", avroRecord("r2",
			required(134, "content", avroInt),
			required(100, "file_path", avroString),
			required(101, "file_format", avroString),
			required(102, "partition", avroRecord("r102", partition...)),
			required(103, "record_count", avroLong),
			required(104, "file_size_in_bytes", avroLong),
			columnMap(108, "column_sizes", 117, avroLong),
			columnMap(109, "value_counts", 119, avroLong),
			columnMap(110, "null_value_counts", 121, avroLong),
			columnMap(137, "nan_value_counts", 138, avroLong),
			columnMap(125, "lower_bounds", 126, avroBytes),
			columnMap(128, "upper_bounds", 129, avroBytes))))
}

// status says what the snapshot that wrote a manifest did with a file.
type status int64

const (
	existing status = iota
	added
	deleted
)

// entry is a row of a manifest.
type entry struct {
	DataFile
	status   status
	snapshot int64 // that added or deleted the file
	// sequence is Iceberg's data sequence number, which a merged file inherits from its newest input. fileSequence is
	// the sequence number of the snapshot that added the file.
	sequence, fileSequence int64
}

// span is a range of days since 1970.
type span struct{ first, last int64 }

// anyDay is the span of a file that has rows of unknown days.
var anyDay = span{math.MinInt32, math.MaxInt32}

func (f *DataFile) timestamps() ColumnStats {
	for i := range f.Columns {
		if f.Columns[i].ID == TimestampField {
			return f.Columns[i]
		}
	}
	return ColumnStats{}
}

// newest returns the upper bound of the file's timestamps in microseconds, or noBound.
func (f *DataFile) newest() int64 {
	if upper := f.timestamps().Upper; len(upper) == 8 {
		return int64(binary.LittleEndian.Uint64(upper))
	}
	return noBound
}

const noBound = math.MaxInt64

func (f *DataFile) days() span {
	c := f.timestamps()
	if c.Nulls > 0 || len(c.Lower) != 8 || len(c.Upper) != 8 {
		return anyDay
	}
	return span{dayOf(int64(binary.LittleEndian.Uint64(c.Lower))), dayOf(f.newest())}
}

func dayOf(micros int64) int64 {
	if micros < 0 {
		return (micros+1)/microsPerDay - 1
	}
	return micros / microsPerDay
}

func (f *DataFile) spec() int {
	if days := f.days(); days.first == days.last {
		return daySpec
	}
	return emptySpec
}

// weight estimates the size of the file's entry in a manifest.
func (f *DataFile) weight() int64 {
	n := 200
	for i := range f.Columns {
		n += 20 + len(f.Columns[i].Lower) + len(f.Columns[i].Upper)
	}
	return int64(n)
}

func encodeManifest(location string, schema Schema, spec int, entries []entry) []byte {
	kinds := map[int]Kind{}
	addKinds(kinds, schema.Fields)
	var e encoder
	for _, f := range entries {
		e.long(int64(f.status))
		// These ids are explicit rather than inherited from the manifest list, since a commit is never retried with the
		// same manifest.
		e.present(f.snapshot)
		e.present(f.sequence)
		e.present(f.fileSequence)
		e.long(0) // data, not deletes
		e.string(joinPath(location, f.Name))
		e.string("PARQUET")
		if spec == daySpec {
			e.present(f.days().first)
		}
		e.long(f.Rows, f.Size)
		e.columns(f.Columns, kinds)
	}
	return container(entrySchemas[spec], []string{
		"schema", string(must.JSON(schema)),
		"schema-id", strconv.Itoa(schema.ID),
		"partition-spec", string(must.JSON(specs[spec].Fields)),
		"partition-spec-id", strconv.Itoa(spec),
		"format-version", "2",
		"content", "data",
	}, len(entries), e)
}

func addKinds(kinds map[int]Kind, fields []Field) {
	for _, f := range fields {
		kinds[f.ID] = f.Type.Kind
		addKinds(kinds, f.Type.Fields)
	}
}

func (e *encoder) columns(columns []ColumnStats, kinds map[int]Kind) {
	type column = *ColumnStats
	write := func(has func(column) bool, value func(column)) {
		n := int64(0)
		for i := range columns {
			if has(&columns[i]) {
				n++
			}
		}
		e.present(n)
		for i := range columns {
			if c := &columns[i]; has(c) {
				e.long(int64(c.ID))
				value(c)
			}
		}
		if n > 0 {
			e.long(0)
		}
	}
	all := func(column) bool { return true }
	write(all, func(c column) { e.long(c.Size) })
	write(all, func(c column) { e.long(c.Values) })
	write(all, func(c column) { e.long(c.Nulls) })
	write(func(c column) bool { return c.NaNs != nil }, func(c column) { e.long(*c.NaNs) })
	write(func(c column) bool { return c.Lower != nil }, func(c column) { e.bytes(widen(c.Lower, kinds[c.ID])) })
	write(func(c column) bool { return c.Upper != nil }, func(c column) { e.bytes(widen(c.Upper, kinds[c.ID])) })
}

// widen converts a bound from before its column was widened, so that it fits the schema in the manifest's header.
// A decimal's bound does not depend on the precision.
func widen(bound []byte, kind Kind) []byte {
	if len(bound) != 4 {
		return bound
	}
	bits := binary.LittleEndian.Uint32(bound)
	switch kind {
	case Long:
		return binary.LittleEndian.AppendUint64(nil, uint64(int32(bits)))
	case Double:
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(float64(math.Float32frombits(bits))))
	}
	return bound
}

// decodeManifest returns the entries of live files.
func decodeManifest(data []byte, spec int) ([]entry, error) {
	var entries []entry
	_, err := readContainer(data, entrySchemas[spec], "", func(d *decoder) {
		f := entry{status: status(d.natural()), snapshot: d.present(), sequence: d.present(), fileSequence: d.present()}
		d.check(f.status <= deleted, "unknown status")
		d.expect(0)
		f.Name = d.name(dataExt)
		d.bytes() // the format
		if spec == daySpec {
			d.present() // follows from the bounds
		}
		f.Rows = d.natural()
		f.Size = d.natural()
		f.Columns = d.columns()
		d.check(f.spec() == spec, "file is listed under the wrong partition spec")
		if f.status != deleted {
			entries = append(entries, f)
		}
	})
	return entries, err
}

func (d *decoder) columns() []ColumnStats {
	d.expect(1)
	columns := make([]ColumnStats, d.count(6))
	for i := range columns {
		columns[i] = ColumnStats{ID: int(d.long()), Size: d.long()}
	}
	if len(columns) > 0 {
		d.expect(0)
	}
	// The other maps have the same columns in the same order, or some of them.
	read := func(value func(*ColumnStats)) {
		d.expect(1)
		n, rest := d.count(2), columns
		for range n {
			id := int(d.long())
			i := slices.IndexFunc(rest, func(c ColumnStats) bool { return c.ID == id })
			d.check(i >= 0, "statistics of an unknown column")
			if d.err != nil {
				return
			}
			value(&rest[i])
			rest = rest[i+1:]
		}
		if n > 0 {
			d.expect(0)
		}
	}
	read(func(c *ColumnStats) { c.Values = d.long() })
	read(func(c *ColumnStats) { c.Nulls = d.long() })
	read(func(c *ColumnStats) { c.NaNs = new(d.long()) })
	read(func(c *ColumnStats) { c.Lower = d.bytes() })
	read(func(c *ColumnStats) { c.Upper = d.bytes() })
	return columns
}
