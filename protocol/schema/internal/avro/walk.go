package avro

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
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
func (s *Schema) Walk(_ []int, payload []byte, t *shape.Target, v shape.Visitor) (shape.Loss, error) {
	w := walkers.Get().(*walker)
	w.cursor, w.Output = newCursor(payload), shape.NewOutput(v, payload)
	var invalid *verdict.PayloadError
	if s.rawBytes() {
		invalid = w.binary(s.root, t, payload)
	} else {
		invalid = cmp.Or(w.visit(s.root, t, 0), w.end())
	}
	loss, err := w.Result(invalid)
	if err == nil && max(cap(w.out), cap(w.entries)) <= shape.MaxScratch {
		w.data, w.Visitor = nil, nil
		walkers.Put(w)
	}
	return loss, err
}

func (w *walker) visit(n *node, t *shape.Target, depth int) *verdict.PayloadError {
	switch {
	case n.kind == kindUnion:
		return w.union(n, t, depth)
	case n.kind == kindNull, t == nil:
		w.Null()
		return w.check(n, depth)
	case t.Wrap:
		return w.branch(n, 0, t, depth)
	case t.Kind == shape.JSON:
		return w.asJSON(n, t, depth)
	case n.kind == kindRecord, n.kind == kindArray, n.kind == kindMap:
		return w.nested(n, t, depth)
	}
	start := w.pos
	if err := w.check(n, depth); err != nil {
		return err
	}
	switch x := w.number; n.kind {
	case kindBoolean:
		if t.Kind == shape.Boolean {
			w.Bool(w.data[start] == 1)
		} else {
			w.Mismatch(t)
		}
	case kindInt, kindLong:
		if t.Kind == shape.Boolean {
			w.Mismatch(t)
		} else {
			w.Count(t, x, n.epochUnit)
		}
	case kindFloat:
		w.Real(t, float64(math.Float32frombits(binary.LittleEndian.Uint32(w.data[start:]))))
	case kindDouble:
		w.Real(t, math.Float64frombits(binary.LittleEndian.Uint64(w.data[start:])))
	case kindString:
		w.Data(t, w.data[w.pos-int(x):w.pos], true)
	case kindBytes:
		return w.binary(n, t, w.data[w.pos-int(x):w.pos])
	case kindFixed:
		return w.binary(n, t, w.data[start:w.pos])
	case kindEnum:
		w.out = append(w.out[:0], n.symbols[x]...)
		w.Data(t, w.out, true)
		return w.Spend(len(w.out))
	}
	return nil
}

func (w *walker) nested(n *node, t *shape.Target, depth int) (err *verdict.PayloadError) {
	switch {
	case n.kind == kindRecord && t.Kind == shape.Struct:
		if err := cmp.Or(w.admit(int64(len(n.fields)), depth), w.BeginStruct(t)); err != nil {
			return err
		}
		parts := t.Parts
		for i := range n.fields {
			if parts, err = w.field(n.fields[i].typ, i, parts, depth+1); err != nil {
				return err.In(n.fields[i].name)
			}
		}
	case n.kind == kindArray && t.Kind == shape.List:
		w.Begin()
		err = w.items(n, depth, func([]byte) *verdict.PayloadError { return w.visit(n.elem, t.Element, depth+1) })
	case n.kind == kindMap && t.Kind == shape.Map:
		w.Begin()
		err = w.pairs(n, t, depth)
	default:
		w.Mismatch(t)
		return w.check(n, depth)
	}
	if err == nil {
		w.End()
	}
	return err
}

// field visits one value for each of the leading parts that select it, and returns the other parts.
func (w *walker) field(n *node, index int, parts []shape.Part, depth int) ([]shape.Part, *verdict.PayloadError) {
	if len(parts) == 0 || parts[0].From != index {
		return parts, w.check(n, depth)
	}
	for pos, values := w.pos, w.values; len(parts) > 0 && parts[0].From == index; parts = parts[1:] {
		w.pos, w.values = pos, values
		w.Field(parts[0].To)
		if err := w.visit(n, parts[0].Target, depth); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

func (w *walker) asJSON(n *node, t *shape.Target, depth int) *verdict.PayloadError {
	start := w.pos
	if err := w.check(n, depth); err != nil {
		return err
	}
	after := w.cursor
	w.pos, w.values = start, math.MaxInt // check has already counted the values
	err := w.json(t, func() *verdict.PayloadError { return w.value(n) })
	w.cursor = after
	return err
}

// json passes the JSON that write produces to the visitor. On validated data, only a decimal can fail to decode.
func (w *walker) json(t *shape.Target, write func() *verdict.PayloadError) *verdict.PayloadError {
	w.out = w.out[:0]
	w.times = w.times[:0]
	w.size = w.Room
	err := write()
	switch {
	case w.full:
		return w.Spend(w.Room + 1)
	case err != nil:
		w.Unfit(t, "a decimal is empty or too long")
		return w.Spend(len(w.out))
	}
	return w.Text(w.out)
}

// branchIndex reads the start of a union's value.
func (c *cursor) branchIndex(n *node) (int, *verdict.PayloadError) {
	start := c.pos
	i, ok := c.long()
	if !ok || uint64(i) >= uint64(len(n.branches)) {
		c.pos = start
		return 0, c.check(n, 0) // says what is wrong
	}
	return int(i), nil
}

func (w *walker) union(n *node, t *shape.Target, depth int) *verdict.PayloadError {
	start := w.pos
	i, err := w.branchIndex(n)
	if err != nil {
		return err
	}
	branch := n.branches[i]
	if n.optional() || branch.kind == kindNull || t.Unwrap {
		return w.visit(branch, t, depth)
	}
	if null, ok := n.index["null"]; ok && i > null && n.branches[null].kind == kindNull {
		i--
	}
	switch {
	case t.Branches != nil:
		return w.visit(branch, t.Branches[i], depth)
	case t.Kind == shape.JSON:
		w.pos = start
		return w.asJSON(n, t, depth)
	}
	return w.branch(branch, i, t, depth)
}

// branch visits a value as a field of a union's struct.
func (w *walker) branch(n *node, index int, t *shape.Target, depth int) *verdict.PayloadError {
	if err := w.BeginStruct(t); err != nil {
		return err
	}
	first, _ := slices.BinarySearchFunc(t.Parts, index, func(p shape.Part, index int) int { return p.From - index })
	_, err := w.field(n, index, t.Parts[first:], depth)
	if err == nil {
		w.End()
	}
	return err
}

// pairs visits the entries of a map, sorted by key. Of those with the same key, the last one counts.
func (w *walker) pairs(n *node, t *shape.Target, depth int) *verdict.PayloadError {
	base := len(w.entries)
	if err := w.items(n, depth, func(key []byte) *verdict.PayloadError {
		w.entries = append(w.entries, entry{w.pos - len(key), w.pos})
		return w.check(n.elem, depth+1)
	}); err != nil {
		return err
	}
	entries := w.entries[base:]
	end := w.pos
	values := w.values
	w.values = math.MaxInt // check has already counted the values
	key := func(e entry) []byte { return w.data[e.key:e.value] }
	slices.SortStableFunc(entries, func(a, b entry) int { return bytes.Compare(key(a), key(b)) })
	for i, e := range entries {
		if i+1 < len(entries) && bytes.Equal(key(e), key(entries[i+1])) {
			continue
		}
		w.Bytes(key(e))
		w.pos = e.value
		if err := w.visit(n.elem, t.Element, depth+1); err != nil {
			return err.In(string(key(e)))
		}
	}
	w.entries = w.entries[:base]
	w.pos, w.values = end, values
	return nil
}

// binary visits the content of bytes or a fixed.
func (w *walker) binary(n *node, t *shape.Target, b []byte) *verdict.PayloadError {
	switch {
	case t.Kind == shape.JSON:
		return w.json(t, func() *verdict.PayloadError { return w.text(n, b) })
	case t.Kind == shape.String && n.logical == "uuid" && n.size == uuidSize:
		w.out = hex.AppendEncode(w.out[:0], b[:4])
		for _, part := range [][]byte{b[4:6], b[6:8], b[8:10], b[10:]} {
			w.out = hex.AppendEncode(append(w.out, '-'), part)
		}
		w.Bytes(w.out)
	case n.precision == 0, t.Kind == shape.Binary:
		w.Data(t, b, false)
	case t.Kind != shape.Decimal, t.Scale != n.scale && len(b) > maxPrecision:
		w.Mismatch(t)
	case len(b) == 0:
		w.Unfit(t, "invalid decimal of 0 bytes")
	default:
		if t.Scale != n.scale {
			x := decimalOf(b, n.scale-t.Scale)
			if !x.IsInt() {
				w.Mismatch(t)
				return nil
			}
			b = twosComplement(x.Num(), 1)
		}
		for len(b) > 1 && int8(b[0]) == int8(b[1])>>7 { // only repeats the sign
			b = b[1:]
		}
		if withinDigits(b, t.Precision) {
			w.Bytes(b)
		} else {
			w.Unfit(t, fmt.Sprintf("the decimal has more than %d digits", t.Precision))
		}
	}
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
