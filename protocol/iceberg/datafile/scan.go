package datafile

import (
	"errors"
	"fmt"

	"chronik/protocol/iceberg"
)

// OffsetField is the id of the column kafka_offset.
const OffsetField = 2

// NoTime is the Time of a row whose kafka_timestamp is null.
const NoTime = -1

// RowTime returns the Time of the row for a record with this timestamp.
func RowTime(timestamp int64) int64 {
	if timestamp < 0 || timestamp > maxTimestamp {
		return NoTime
	}
	return timestamp
}

// Row holds the columns that identify a row. It is valid only during the callback that receives it.
type Row struct {
	Partition     int32
	Offset        int64
	Time          int64  // in milliseconds
	Diverged      int64  // 0 if null
	Key, KeyBytes []byte // nil if null

	digests *groupDigests
	index   int64 // in the row group
}

// Columns selects fields of a Row. They are adjacent in a file, so one read gets them for a row group.
type Columns struct{ first, last int }

// Positions selects the partition, offset and time, and with a second read kafka_diverged. Keys selects both forms of the key.
var (
	Positions = Columns{colPartition, colTimestamp}
	Keys      = Columns{colKey, colKeyBytes}
)

// Source is a file that is read in ranges.
type Source struct {
	Size int64
	Read func(offset, size int64) ([]byte, error)
}

func inMemory(data []byte) Source {
	return Source{int64(len(data)), func(offset, size int64) ([]byte, error) { return data[offset:][:size], nil }}
}

// Scan visits the rows of a file of s, or of an earlier version of s. It reads only the footer and the selected
// columns, one row group at a time. It returns the errors of src and pause as they are.
func Scan(s iceberg.Schema, src Source, columns Columns, visit func(*Row), pause func(bytes int) error) error {
	m := merger{file: newBuilder(s), codec: getCodec(), pause: pause}
	defer m.codec.release()
	groups, err := src.open(m.file.layout)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if err := m.scan(src, g, columns, visit); err != nil {
			return err
		}
	}
	return nil
}

func (s Source) read(offset, size int64) ([]byte, error) {
	if offset < 0 || size <= 0 || size > s.Size-offset {
		return nil, fmt.Errorf("%w: its footer points outside the file", ErrCorrupt)
	}
	return s.Read(offset, size)
}

// open reads the footer and returns the row groups. The footer is not verified, since only the whole file's checksum covers it.
func (s Source) open(l *layout) ([]inputGroup, error) {
	end := s.Size - 4 - int64(len(magic))
	length, err := s.read(end, 4)
	if err != nil {
		return nil, err
	}
	size := int64(le.Uint32(length))
	footer, err := s.read(end-size, size)
	if err != nil {
		return nil, err
	}
	groups, err := new(input).parseFooter(l, footer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return groups, nil
}

// valueReader reads a chunk of a column that has one entry for each row.
type valueReader struct {
	column *column
	chunk  []byte
	page   page
	buffer []byte // for the page's values, since the columns share a codec
	next   int    // of the page's entries
}

// read returns the next value, or nil for a null.
func (r *valueReader) read(m *merger) (value []byte, err error) {
	if r.next == len(r.page.defs) {
		if r.chunk, err = m.codec.decode(&r.page, r.chunk, r.column, r.column.physical); err != nil {
			return nil, fmt.Errorf("%w: column %s: %w", ErrCorrupt, r.column.node.Name, err)
		}
		r.buffer = append(r.buffer[:0], r.page.values...)
		r.page.values, r.next = r.buffer, 0
		if err := m.work(r.page.size() + pageCost); err != nil {
			return nil, err
		}
	}
	if r.page.defs[r.next] == r.column.maxDef {
		value, r.page.values = r.column.cut(r.page.values)
	}
	r.next++
	return value, nil
}

// divergedReader returns nil if a row group has no kafka_diverged.
func (m *merger) divergedReader(src Source, g inputGroup) (r *valueReader, err error) {
	for _, c := range m.file.columns {
		if leaf, stored := g.leaves[c]; stored && c.node.Doc == divergedDoc {
			place := g.Columns[leaf.index].Chunk
			r = &valueReader{column: c}
			r.chunk, err = src.read(place.Offset, place.Size)
		}
	}
	return r, err
}

func (m *merger) scan(src Source, g inputGroup, columns Columns, visit func(*Row)) error {
	first, last := g.Columns[columns.first].Chunk, g.Columns[columns.last].Chunk
	data, err := src.read(first.Offset, last.Offset+last.Size-first.Offset)
	if err != nil {
		return err
	}
	var readers []*valueReader
	for i := columns.first; i <= columns.last; i++ {
		place, c := g.Columns[i].Chunk, m.file.columns[i]
		chunk, err := inMemory(data).read(place.Offset-first.Offset, place.Size)
		if err != nil || g.leaves[c] != (storedLeaf{c.physical, i}) {
			return errors.Join(ErrCorrupt, err)
		}
		readers = append(readers, &valueReader{column: c, chunk: chunk})
	}
	var diverged *valueReader
	if columns != Keys {
		if diverged, err = m.divergedReader(src, g); err != nil {
			return err
		}
	}
	var row Row
	var values [colKeyBytes + 1][]byte
	digests := &groupDigests{read: func() ([]uint32, error) { return m.readDigests(src, g) }}
	for index := range g.NumRows {
		for i, r := range readers {
			if values[columns.first+i], err = r.read(m); err != nil {
				return err
			}
		}
		row = Row{Time: NoTime, Key: values[colKey], KeyBytes: values[colKeyBytes], digests: digests, index: index}
		if partition, offset := values[colPartition], values[colOffset]; partition != nil && offset != nil {
			row.Partition, row.Offset = int32(le.Uint32(partition)), int64(le.Uint64(offset))
		}
		if micros := values[colTimestamp]; micros != nil {
			row.Time = int64(le.Uint64(micros)) / 1000
		}
		if diverged != nil {
			value, err := diverged.read(m)
			if err != nil {
				return err
			}
			if value != nil {
				row.Diverged = int64(le.Uint64(value))
			}
		}
		visit(&row)
		if digests.err != nil {
			return digests.err
		}
	}
	return nil
}
