package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"chronik/protocol/iceberg"
)

const (
	pauseEvery = 256 << 10
	pageCost   = 256 // the fixed cost of a page, counted in bytes towards pauseEvery
)

// ErrCorrupt means that an input file is corrupt, or does not belong to the table.
var ErrCorrupt = errors.New("invalid data file")

// ErrOtherSchema is wrapped together with ErrCorrupt if the input's columns do not match the table's.
var ErrOtherSchema = errors.New("schema mismatch")

// Merge rewrites files of s, or of earlier versions of s, into one with the same rows in the same order.
// Beside the inputs, it holds a few pages and twice the result. It calls pause after each 256 KiB or so of
// uncompressed data, and returns pause's error as it is.
func Merge(s iceberg.Schema, inputs [][]byte, pause func(bytes int) error) (File, error) {
	m := merger{file: newBuilder(s), codec: getCodec(), pause: pause}
	defer m.codec.release()
	var run []inputGroup
	var total extent
	for i, data := range inputs {
		groups, footerSize, err := openInput(m.file.layout, i, data)
		if err != nil {
			return File{}, corrupt(i, err)
		}
		if err := m.work(footerSize); err != nil {
			return File{}, err
		}
		for _, g := range groups {
			joined := extent{total.rows + g.NumRows, total.size + g.Size, total.uncompressed + g.Uncompressed}
			if joined.full() {
				if err := m.join(run); err != nil {
					return File{}, err
				}
				run, joined = nil, extent{g.NumRows, g.Size, g.Uncompressed}
			}
			run, total = append(run, g), joined
		}
	}
	if err := m.join(run); err != nil {
		return File{}, err
	}
	return m.file.finish(), nil
}

func corrupt(input int, err error) error {
	return fmt.Errorf("%w (input %d): %w", ErrCorrupt, input, err)
}

// inputFooter is the part of format.FileMetaData that Merge needs.
type inputFooter struct {
	Schema    []format.SchemaElement `thrift:"2,required"`
	NumRows   int64                  `thrift:"3,required"`
	RowGroups []groupMetadata        `thrift:"4,required"`
}

type groupMetadata struct {
	Columns []struct {
		Chunk struct {
			Size   int64 `thrift:"7,required"`
			Offset int64 `thrift:"9,required"`
		} `thrift:"3,required"`
	} `thrift:"1,required"`
	Uncompressed int64 `thrift:"2,required"`
	NumRows      int64 `thrift:"3,required"`
	Size         int64 `thrift:"6,required"`
}

// input is a file that is being merged.
type input struct {
	number int
	data   []byte
	leaves map[*column]storedLeaf // by the column of the result
}

type storedLeaf struct {
	physical
	index int
}

type inputGroup struct {
	*input
	groupMetadata
	keep []bool // marks the rows to copy; nil for all
}

func openInput(l *layout, number int, data []byte) (groups []inputGroup, footerSize int, err error) {
	footer, err := verifiedFooter(data)
	if err != nil {
		return nil, 0, err
	}
	in := &input{number: number, data: data}
	groups, err = in.parseFooter(l, footer)
	return groups, len(footer), err
}

// verifiedFooter returns the footer of a file that matches its checksum.
func verifiedFooter(data []byte) ([]byte, error) {
	end := len(data) - 4 - len(magic)
	if end < 0 || !bytes.HasSuffix(data, []byte(magic)) {
		return nil, errors.New("no Parquet footer")
	}
	at := end - int(le.Uint32(data[end:])) - 4
	if at < len(magic) || le.Uint32(data[at:]) != checksum(data, at) {
		return nil, errors.New("file checksum mismatch")
	}
	return data[at+4 : end], nil
}

func (in *input) parseFooter(l *layout, footer []byte) (groups []inputGroup, err error) {
	var meta inputFooter
	if err := thrift.NewDecoder(compact.NewReaderFromBytes(footer)).Decode(&meta); err != nil {
		return nil, fmt.Errorf("footer: %w", err)
	}
	if in.leaves, err = matchLeaves(l, meta.Schema); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOtherSchema, err)
	}
	rows := int64(0)
	for _, g := range meta.RowGroups {
		if len(g.Columns) != len(in.leaves) {
			return nil, errors.New("a row group does not match the schema")
		}
		rows += g.NumRows
		groups = append(groups, inputGroup{input: in, groupMetadata: g})
	}
	if rows != meta.NumRows {
		return nil, fmt.Errorf("the row groups have %d rows instead of %d", rows, meta.NumRows)
	}
	return groups, nil
}

// matchLeaves finds the stored columns in the layout. Evolution only inserts elements, so it keeps their order.
func matchLeaves(l *layout, stored []format.SchemaElement) (map[*column]storedLeaf, error) {
	leaves := map[*column]storedLeaf{}
	columns := l.columns
	for _, e := range l.elements {
		present := len(stored) > 0 && stored[0].FieldID == e.FieldID && stored[0].Name == e.Name
		if e.Type.Valid {
			if present && promotes(stored[0], columns[0].node.Type) {
				leaves[columns[0]] = storedLeaf{physicalOf(stored[0]), len(leaves)}
			} else if present {
				return nil, fmt.Errorf("column %s has another type in the table", e.Name)
			}
			columns = columns[1:]
		}
		if present {
			stored = stored[1:]
		}
	}
	if len(stored) > 0 {
		return nil, fmt.Errorf("the table has no column %s with id %d", stored[0].Name, stored[0].FieldID)
	}
	if len(leaves) < baseLeaves {
		return nil, errors.New("the kafka_ columns are missing")
	}
	return leaves, nil
}

// promotes reports whether a stored column has the type t, or one that widens to t.
func promotes(e format.SchemaElement, t iceberg.Type) bool {
	narrow := iceberg.Type{Kind: t.Kind, Precision: int(e.Precision.V), Scale: int(e.Scale.V)}
	if t.Kind == iceberg.Long && e.Type.V == format.Int32 {
		narrow.Kind = iceberg.Int
	}
	if t.Kind == iceberg.Double && e.Type.V == format.Float {
		narrow.Kind = iceberg.Float
	}
	if !holds(t, narrow) {
		return false
	}
	want := element(narrow)
	return physicalOf(e) == physicalOf(want) && e.ConvertedType == want.ConvertedType
}

// merger works on one column at a time, so the width of the schema costs no memory.
type merger struct {
	file  *builder
	codec *codec
	page  page
	pause func(bytes int) error
	done  int // the bytes since the last pause
}

// work counts processed bytes, and calls pause once they reach pauseEvery.
func (m *merger) work(bytes int) error {
	m.done += bytes
	if m.done < pauseEvery {
		return nil
	}
	bytes, m.done = m.done, 0
	return m.pause(bytes)
}

// join writes some row groups as one.
func (m *merger) join(run []inputGroup) error {
	var buffers page
	for _, c := range m.file.columns {
		c.page = buffers
		for _, g := range run {
			if err := m.copyChunk(c, g); err != nil {
				return err
			}
		}
		m.file.endPage(c)
		buffers, c.page = c.page, page{}
	}
	for _, g := range run {
		m.file.group.rows += g.kept()
	}
	m.file.endGroup()
	return nil
}

func (m *merger) copyChunk(c *column, g inputGroup) error {
	// A column that the input lacks gets its levels from another leaf of the nearest struct that the input has.
	from, shared := c, c.node
	stored, ok := g.leaves[c]
	for !ok {
		shared = shared.parent
		from = shared.columns[0]
		stored, ok = g.leaves[from]
		if !ok && shared.parent == nil {
			return corrupt(g.number, errors.New("the kafka_ columns are missing"))
		}
	}
	place := g.Columns[stored.index].Chunk
	if place.Offset < 0 || place.Size < 0 || place.Size > int64(len(g.data))-place.Offset {
		return corrupt(g.number, fmt.Errorf("column %s lies outside the file", from.node.Name))
	}
	rows := int64(0)
	for chunk := g.data[place.Offset:][:place.Size]; len(chunk) > 0; {
		var err error
		p := &m.page
		if chunk, err = m.codec.decode(p, chunk, from, stored.physical); err != nil {
			return corrupt(g.number, fmt.Errorf("column %s: %w", from.node.Name, err))
		}
		first, size := rows, p.size()
		if from.maxRep == 0 {
			rows += int64(len(p.defs))
		} else {
			rows += int64(bytes.Count(p.reps, []byte{0}))
		}
		if g.keep != nil {
			p.filter(g.keep, first, from.maxDef, stored.physical)
		}
		if c.size()+p.size() > pageSize {
			m.file.endPage(c)
		}
		if from == c {
			c.appendPage(p, stored.physical)
		} else {
			c.appendNulls(p, shared)
		}
		if err := m.work(size + pageCost); err != nil {
			return err
		}
	}
	if rows != g.NumRows {
		return corrupt(g.number, fmt.Errorf("column %s has %d rows instead of %d", from.node.Name, rows, g.NumRows))
	}
	return nil
}

func (c *column) appendPage(p *page, stored physical) {
	c.reps = append(c.reps, p.reps...)
	c.defs = append(c.defs, p.defs...)
	if stored == c.physical {
		c.values = append(c.values, p.values...)
		return
	}
	c.values = c.appendWidened(c.values, p.values, stored)
}

// appendWidened converts values of a narrower type to the column's.
func (c *column) appendWidened(dst, values []byte, stored physical) []byte {
	for v := range slices.Chunk(values, stored.width) {
		if stored.isFloat() {
			dst = c.appendFloat(dst, stored.float(v))
		} else {
			dst = c.appendInteger(dst, stored.integer(v))
		}
	}
	return dst
}

// appendNulls fills a column that the input lacks. It adds a null for each occurrence of shared, an enclosing struct, in
// p, a page of another leaf of that struct.
func (c *column) appendNulls(p *page, shared *node) {
	for i, def := range p.defs {
		var rep uint8
		if len(p.reps) > 0 {
			rep = p.reps[i]
		}
		if rep <= shared.rep {
			c.level(rep, min(def, shared.def))
		}
	}
}
