package avro

import (
	"encoding/binary"
	"math"
	"math/big"
	"strconv"
	"unicode/utf8"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

// Decode converts a payload to JSON of at most size bytes.
func (s *Schema) Decode(_ []int, payload []byte, size int) ([]byte, error) {
	out, _, err := s.DecodeTimes(payload, size)
	return out, err
}

// DecodeTimes is Decode, and also lists the dates and times in order.
func (s *Schema) DecodeTimes(payload []byte, size int) ([]byte, []Time, error) {
	if err := s.Validate(nil, payload); err != nil {
		return nil, nil, err
	}
	d := decoder{cursor: newCursor(payload), size: size, out: make([]byte, 0, max(0, min(size, 64+3*len(payload))))}
	var err *verdict.PayloadError
	if s.rawBytes() {
		err = d.text(s.root, payload)
	} else {
		err = d.value(s.root)
	}
	if d.full || len(d.out) > size {
		return nil, nil, verdict.OutputTooLarge(size)
	}
	if err != nil {
		return nil, nil, err
	}
	return d.out, d.times, nil
}

type decoder struct {
	cursor
	out   []byte
	times []Time
	size  int
	full  bool
}

func (d *decoder) reserve(n int) *verdict.PayloadError {
	if len(d.out)+n <= d.size {
		return nil
	}
	d.full = true
	return verdict.Errorf("too large")
}

func (d *decoder) value(n *node) (err *verdict.PayloadError) {
	if err := d.reserve(1); err != nil {
		return err
	}
	switch n.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		b, _ := d.take(1)
		d.out = strconv.AppendBool(d.out, b[0] == 1)
	case kindInt, kindLong:
		if unit := n.timeUnit(); unit != 0 {
			d.times = append(d.times, Time{len(d.out), unit})
		}
		x, _ := d.long()
		d.out = strconv.AppendInt(d.out, x, 10)
	case kindFloat:
		b, _ := d.take(4)
		d.out = jsontree.AppendFloat(d.out, float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
	case kindDouble:
		b, _ := d.take(8)
		d.out = jsontree.AppendFloat(d.out, math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
	case kindString, kindBytes:
		b, _ := d.bytes()
		return d.text(n, b)
	case kindFixed:
		b, _ := d.take(int64(n.size))
		return d.text(n, b)
	case kindEnum:
		i, _ := d.long()
		d.out = jsontree.AppendString(d.out, n.symbols[i])
	case kindUnion:
		i, _ := d.long()
		b := n.branches[i]
		if n.optional() || b.kind == kindNull {
			return d.value(b)
		}
		d.out = jsontree.AppendKey(append(d.out, '{'), b.label())
		err = d.value(b)
		d.out = append(d.out, '}')
	case kindRecord:
		d.out = append(d.out, '{')
		for _, f := range n.fields {
			d.out = jsontree.AppendKey(d.out, f.name)
			if err := d.value(f.typ); err != nil {
				return err.In(f.name)
			}
		}
		d.out = append(d.out, '}')
	case kindArray:
		d.out = append(d.out, '[')
		err = d.items(n, 0, func([]byte) *verdict.PayloadError {
			d.out = jsontree.AppendComma(d.out)
			return d.value(n.elem)
		})
		d.out = append(d.out, ']')
	case kindMap:
		d.out = append(d.out, '{')
		err = d.items(n, 0, func(key []byte) *verdict.PayloadError {
			d.out = jsontree.AppendKey(d.out, key)
			return d.value(n.elem)
		})
		d.out = append(d.out, '}')
	}
	return err
}

func (d *decoder) text(n *node, b []byte) *verdict.PayloadError {
	if n.precision > 0 {
		return d.decimal(n, b)
	}
	if err := d.reserve(len(b)); err != nil {
		return err
	}
	if n.kind != kindString {
		var latin1 []byte
		for _, c := range b {
			latin1 = utf8.AppendRune(latin1, rune(c))
		}
		b = latin1
	}
	d.out = jsontree.AppendString(d.out, b)
	return nil
}

func (d *decoder) decimal(n *node, b []byte) *verdict.PayloadError {
	if len(b) == 0 || len(b) > maxPrecision {
		return verdict.Errorf("invalid decimal of %d bytes", len(b))
	}
	d.out = append(d.out, decimalOf(b, n.scale).FloatString(n.scale)...)
	return nil
}

// decimalOf reads a number in two's complement. The scale may be negative.
func decimalOf(b []byte, scale int) *big.Rat {
	x := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		x.Sub(x, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale, -scale))), nil)
	if scale < 0 {
		return new(big.Rat).SetInt(x.Mul(x, unit))
	}
	return new(big.Rat).SetFrac(x, unit)
}
