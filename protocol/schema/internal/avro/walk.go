package avro

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/bits"
	"slices"
	"sync"

	"chronik/protocol/schema/internal/shape"
	"chronik/protocol/schema/internal/verdict"
)

// walker checks a payload part by part, and passes it to a visitor. Its decoder writes the parts that are JSON.
type walker struct {
	decoder
	shape.Output
	entries []entry // of the maps that are open
}

// entry has the positions of a map's key and of its value, which follows it.
type entry struct{ key, value int }

var walkers = sync.Pool{New: func() any { return new(walker) }}

// Walk visits the value of a payload.
func (s *Schema) Walk(_ []int, payload []byte, v shape.Visitor) (undeclared bool, err error) {
	if s.shapeErr != nil {
		return false, s.shapeErr
	}
	w := walkers.Get().(*walker)
	w.cursor, w.Output = newCursor(payload), shape.NewOutput(v, payload)
	if s.bare() {
		err = w.Result(w.binary(s.root, s.shape, payload))
	} else {
		err = w.Result(cmp.Or(w.visit(s.root, s.shape, 0), w.end()))
	}
	if err == nil && max(cap(w.out), cap(w.entries)) <= shape.MaxScratch {
		w.data, w.Visitor = nil, nil
		walkers.Put(w)
	}
	return false, err
}

func (w *walker) visit(n *node, s *shape.Shape, depth int) *verdict.PayloadError {
	switch n.kind {
	case kindUnion:
		return w.union(n, s, depth)
	case kindRecord, kindArray, kindMap:
		return w.nested(n, s, depth)
	}
	start := w.pos
	if err := w.check(n, depth); err != nil {
		return err
	}
	switch x := w.number; n.kind {
	case kindNull:
		w.Null()
	case kindBoolean:
		w.Bool(w.data[start] == 1)
	case kindInt:
		w.Int(x)
	case kindLong:
		if n.logical == "timestamp-millis" || n.logical == "local-timestamp-millis" {
			if x > math.MaxInt64/1000 || x < math.MinInt64/1000 {
				return verdict.Errorf("the timestamp is out of range")
			}
			x *= 1000
		}
		w.Int(x)
	case kindFloat:
		w.Float(float64(math.Float32frombits(binary.LittleEndian.Uint32(w.data[start:]))))
	case kindDouble:
		w.Float(math.Float64frombits(binary.LittleEndian.Uint64(w.data[start:])))
	case kindString:
		w.Bytes(w.data[w.pos-int(x) : w.pos])
	case kindBytes:
		return w.binary(n, s, w.data[w.pos-int(x):w.pos])
	case kindFixed:
		return w.binary(n, s, w.data[start:w.pos])
	case kindEnum:
		w.out = append(w.out[:0], n.symbols[x]...)
		return w.Text(w.out)
	}
	return nil
}

func (w *walker) nested(n *node, s *shape.Shape, depth int) (err *verdict.PayloadError) {
	switch {
	case s.Kind == shape.JSON:
		start := w.pos
		if err := w.check(n, depth); err != nil {
			return err
		}
		w.pos = start
		values := w.values
		w.values = math.MaxInt // they are counted
		err = w.json(func() *verdict.PayloadError { return w.value(n) })
		w.values = values
		return err
	case n.kind == kindRecord:
		if err := cmp.Or(w.admit(int64(len(n.fields)), depth), w.BeginStruct(s)); err != nil {
			return err
		}
		for i := range n.fields {
			w.Field(i)
			if err := w.visit(n.fields[i].typ, s.Fields[i].Shape, depth+1); err != nil {
				return err.In(n.fields[i].name)
			}
		}
	case n.kind == kindArray:
		w.Begin()
		err = w.items(n, depth, func([]byte) *verdict.PayloadError { return w.visit(n.elem, s.Element, depth+1) })
	default:
		w.Begin()
		err = w.pairs(n, s, depth)
	}
	if err == nil {
		w.End()
	}
	return err
}

// json visits what write decodes.
func (w *walker) json(write func() *verdict.PayloadError) *verdict.PayloadError {
	w.out, w.times, w.size = w.out[:0], w.times[:0], w.Room
	err := write()
	switch {
	case w.full:
		return w.Spend(w.Room + 1)
	case err != nil:
		return err
	}
	return w.Text(w.out)
}

func (w *walker) union(n *node, s *shape.Shape, depth int) *verdict.PayloadError {
	start := w.pos
	i, ok := w.long()
	if !ok || uint64(i) >= uint64(len(n.branches)) {
		w.pos = start
		return w.check(n, depth) // says what is wrong
	}
	branch := n.branches[i]
	if n.optional() || branch.kind == kindNull {
		return w.visit(branch, s, depth)
	}
	if s.Kind == shape.JSON {
		w.pos = start
		return w.nested(n, s, depth)
	}
	if err := w.BeginStruct(s); err != nil {
		return err
	}
	if len(s.Fields) < len(n.branches) && int(i) > n.index["null"] {
		i--
	}
	w.Field(int(i))
	err := w.visit(branch, s.Fields[i].Shape, depth)
	if err == nil {
		w.End()
	}
	return err
}

// pairs visits the entries of a map, sorted by key. Of those with the same key, the last one counts.
func (w *walker) pairs(n *node, s *shape.Shape, depth int) *verdict.PayloadError {
	base := len(w.entries)
	if err := w.items(n, depth, func(key []byte) *verdict.PayloadError {
		w.entries = append(w.entries, entry{w.pos - len(key), w.pos})
		return w.check(n.elem, depth+1)
	}); err != nil {
		return err
	}
	entries, end, values := w.entries[base:], w.pos, w.values
	w.values = math.MaxInt // they are counted
	key := func(e entry) []byte { return w.data[e.key:e.value] }
	slices.SortStableFunc(entries, func(a, b entry) int { return bytes.Compare(key(a), key(b)) })
	for i, e := range entries {
		if i+1 < len(entries) && bytes.Equal(key(e), key(entries[i+1])) {
			continue
		}
		w.Bytes(key(e))
		w.pos = e.value
		if err := w.visit(n.elem, s.Element, depth+1); err != nil {
			return err.In(string(key(e)))
		}
	}
	w.entries = w.entries[:base]
	w.pos, w.values = end, values
	return nil
}

// binary visits the content of bytes or a fixed.
func (w *walker) binary(n *node, s *shape.Shape, b []byte) *verdict.PayloadError {
	switch s.Kind {
	case shape.JSON:
		return w.json(func() *verdict.PayloadError { return w.decimal(n, b) })
	case shape.String:
		w.out = hex.AppendEncode(w.out[:0], b[:4])
		for _, part := range [][]byte{b[4:6], b[6:8], b[8:10], b[10:]} {
			w.out = hex.AppendEncode(append(w.out, '-'), part)
		}
		b = w.out
	case shape.Decimal:
		if len(b) == 0 {
			return verdict.Errorf("invalid decimal of 0 bytes")
		}
		for len(b) > 1 && int8(b[0]) == int8(b[1])>>7 { // only repeats the sign
			b = b[1:]
		}
		if !withinDigits(b, n.precision) {
			return verdict.Errorf("the decimal has more than %d digits", n.precision)
		}
	}
	w.Bytes(b)
	return nil
}

// withinDigits reports whether a number in two's complement has at most so many digits, which are at most 38.
func withinDigits(b []byte, digits int) bool {
	var wide [16]byte
	if len(b) > len(wide) {
		return false
	}
	sign := byte(int8(b[0]) >> 7)
	for i, c := range b {
		wide[len(wide)-len(b)+i] = c ^ sign
	}
	lo, carry := bits.Add64(binary.BigEndian.Uint64(wide[8:]), uint64(sign&1), 0)
	hi := binary.BigEndian.Uint64(wide[:]) + carry
	limitHi, limitLo := uint64(0), uint64(1)
	for range digits {
		carry, limitLo = bits.Mul64(limitLo, 10)
		limitHi = 10*limitHi + carry
	}
	return hi < limitHi || (hi == limitHi && lo < limitLo)
}
