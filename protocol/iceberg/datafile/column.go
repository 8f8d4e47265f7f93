package datafile

import (
	"encoding/binary"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

var le = binary.LittleEndian

// physical is a column's Parquet physical type.
type physical struct {
	typ   format.Type
	width int // in bytes; 0 for length-prefixed values
}

func physicalOf(e format.SchemaElement) physical {
	p := physical{typ: e.Type.V}
	switch p.typ {
	case format.Boolean:
		p.width = 1
	case format.Int32, format.Float:
		p.width = 4
	case format.Int64, format.Double:
		p.width = 8
	case format.FixedLenByteArray:
		p.width = int(e.TypeLength.V)
	}
	return p
}

// cut splits the first value off a page's values.
func (p physical) cut(values []byte) (value, rest []byte) {
	n := p.width
	if n == 0 {
		n, values = int(le.Uint32(values)), values[4:]
	}
	return values[:n], values[n:]
}

// integer reads a value of an integer type or a decimal.
func (p physical) integer(v []byte) int128 {
	switch p.typ {
	case format.Int32:
		return fromInt64(int64(int32(le.Uint32(v))))
	case format.Int64:
		return fromInt64(int64(le.Uint64(v)))
	}
	n, _ := fromBigEndian(v)
	return n
}

func (p physical) float(v []byte) float64 {
	if p.typ == format.Float {
		return float64(math.Float32frombits(le.Uint32(v)))
	}
	return math.Float64frombits(le.Uint64(v))
}

func (p physical) isFloat() bool { return p.typ == format.Float || p.typ == format.Double }

func (p physical) appendInteger(dst []byte, v int128) []byte {
	switch p.typ {
	case format.Boolean:
		return append(dst, byte(v.lo))
	case format.Int32:
		return le.AppendUint32(dst, uint32(v.lo))
	case format.Int64:
		return le.AppendUint64(dst, v.lo)
	}
	b := v.bigEndian()
	return append(dst, b[len(b)-p.width:]...)
}

func (p physical) appendFloat(dst []byte, v float64) []byte {
	if p.typ == format.Float {
		return le.AppendUint32(dst, math.Float32bits(float32(v)))
	}
	return le.AppendUint64(dst, math.Float64bits(v))
}

// column collects the values of one leaf.
type column struct {
	page // the open page
	physical
	maxDef, maxRep uint8
	// The lengths of defs and values after the last whole row.
	rowLevels, rowValues int

	node  *node
	path  []string
	pages [][]byte // the finished pages of the open row group
	chunk summary  // of pages
	file  summary  // of the finished row groups
}

func newColumn(n *node, path []string, e format.SchemaElement) *column {
	return &column{physical: physicalOf(e), maxDef: n.def, maxRep: n.rep, node: n, path: path}
}

// level appends an entry's repetition and definition levels. If def is below maxDef, the entry is a null, or an empty list or map.
func (c *column) level(rep, def uint8) {
	c.defs = append(c.defs, def)
	if c.maxRep > 0 {
		c.reps = append(c.reps, rep)
	}
}

func (c *column) addInteger(rep uint8, v int128) {
	c.level(rep, c.maxDef)
	c.values = c.appendInteger(c.values, v)
}

func (c *column) addFloat(rep uint8, v float64) {
	c.level(rep, c.maxDef)
	c.values = c.appendFloat(c.values, v)
}

func (c *column) addBytes(rep uint8, v []byte) {
	c.level(rep, c.maxDef)
	c.values = append(le.AppendUint32(c.values, uint32(len(v))), v...)
}

// rollBack removes what was added since the last whole row.
func (c *column) rollBack() {
	c.defs = c.defs[:c.rowLevels]
	c.reps = c.reps[:min(len(c.reps), c.rowLevels)]
	c.values = c.values[:c.rowValues]
}
