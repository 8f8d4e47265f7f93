package avro

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"
	"time"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

var jsonKinds = [...]jsontree.Kind{
	kindNull: jsontree.Null, kindBoolean: jsontree.Bool,
	kindInt: jsontree.Number, kindLong: jsontree.Number, kindFloat: jsontree.Number, kindDouble: jsontree.Number,
	kindBytes: jsontree.String, kindString: jsontree.String, kindEnum: jsontree.String, kindFixed: jsontree.String,
	kindArray: jsontree.Array, kindMap: jsontree.Object, kindRecord: jsontree.Object,
}

// Encode converts JSON to a payload. It accepts what Decode returns, and unions with or without their branch's name.
func (s *Schema) Encode(_ []int, text []byte) ([]byte, error) { return s.EncodeJSON(text, Shown) }

// Dialect says how JSON is read. Each dialect accepts all the input of the ones before.
type Dialect int

const (
	// Shown prefers the forms that Decode writes.
	Shown Dialect = iota
	// Standard first reads an optional value as in Avro's specification, wrapped in its branch.
	Standard
	// Java adds the input of Java's JsonDecoder: decimals as bytes, aliases, and unknown fields in a complete record.
	Java
)

// EncodeJSON is Encode for a dialect.
func (s *Schema) EncodeJSON(text []byte, dialect Dialect) ([]byte, error) {
	v, err := jsontree.ParseExact(text)
	if err != nil {
		return nil, verdict.Errorf("%v", err)
	}
	e := encoder{out: []byte{}, dialect: dialect, Work: limit.Work{Steps: limit.Size + 16*len(text)}}
	failure := e.value(s.root, v)
	if e.Exhausted() {
		return nil, verdict.Errorf("too complex to encode; name the branches of unions, and give values instead of defaults")
	}
	if failure != nil {
		return nil, failure
	}
	if s.rawBytes() {
		_, length := binary.Varint(e.out)
		return e.out[length:], nil
	}
	if err := s.Validate(nil, e.out); err != nil { // the bounds on depth and values
		return nil, err
	}
	return e.out, nil
}

type encoder struct {
	limit.Work
	out       []byte
	dialect   Dialect
	inDefault bool // defaults have decimals as bytes, and never name a union's branch
}

func nonFinite(v *jsontree.Value) bool {
	s := v.Str()
	return s == "NaN" || s == "Infinity" || s == "-Infinity"
}

// accepts reports whether v has a JSON type that n, which is not a union, can take.
func (e *encoder) accepts(n *node, v *jsontree.Value) bool {
	switch {
	case n.precision > 0 && !e.inDefault:
		return v.Kind == jsontree.Number || (v.Kind == jsontree.String && e.dialect == Java)
	case v.Kind == jsonKinds[n.kind]:
		return true
	case n.kind == kindInt || n.kind == kindLong:
		return v.Kind == jsontree.String && n.takesText()
	}
	return (n.kind == kindFloat || n.kind == kindDouble) && nonFinite(v)
}

func (e *encoder) count(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *encoder) string(s string) {
	e.count(len(s))
	e.out = append(e.out, s...)
}

func (e *encoder) value(n *node, v *jsontree.Value) *verdict.PayloadError {
	if !e.Enter(2 + len(v.Name) + len(v.Text) + len(v.Items) + len(n.branches)/4 + n.precision/8) {
		return verdict.Errorf("too complex")
	}
	defer e.Leave()
	if n.kind == kindUnion {
		return e.union(n, v)
	}
	if !e.accepts(n, v) {
		if n.precision > 0 {
			return verdict.Errorf("expected a number for %s, got %s", logicalType(n), v.Kind)
		}
		return verdict.Errorf("expected %s, got %s", n, v.Kind)
	}
	switch n.kind {
	case kindBoolean:
		b := byte(0)
		if v.Text == "true" {
			b = 1
		}
		e.out = append(e.out, b)
	case kindInt, kindLong:
		return e.integer(n, v)
	case kindFloat, kindDouble:
		return e.float(n, v)
	case kindString:
		e.string(v.Text)
	case kindBytes, kindFixed:
		return e.bytes(n, v)
	case kindEnum:
		i, ok := n.index[v.Text]
		if !ok {
			return verdict.Errorf("%.60q is not a symbol of %s", v.Text, n)
		}
		e.count(i)
	case kindRecord:
		return e.record(n, v)
	case kindArray, kindMap:
		return e.items(n, v)
	}
	return nil
}

func (e *encoder) items(n *node, v *jsontree.Value) *verdict.PayloadError {
	if len(v.Items) > 0 {
		e.count(len(v.Items))
	}
	for i, item := range v.Items {
		if n.kind == kindMap {
			e.string(item.Name)
		}
		if err := e.value(n.elem, item); err != nil {
			if n.kind == kindMap {
				return err.In(item.Name)
			}
			return err.At(i)
		}
	}
	e.count(0)
	return nil
}

func (e *encoder) integer(n *node, v *jsontree.Value) *verdict.PayloadError {
	var x *big.Int
	if v.Kind == jsontree.Number {
		x = jsontree.ParseDecimal(v.Text).Int(19)
	} else {
		layout, example := time.RFC3339, "2030-01-31T12:00:00Z"
		if n.logical == "date" {
			layout, example = time.DateOnly, "2030-01-31"
		}
		t, err := time.Parse(layout, v.Text)
		if err != nil {
			return verdict.Errorf("invalid %s %.60q; use a number, or text like %s", n.logical, v.Text, example)
		}
		x = big.NewInt(t.Unix())
		x.Mul(x, big.NewInt(1e9)).Add(x, big.NewInt(int64(t.Nanosecond())))
		_, rest := x.QuoRem(x, big.NewInt(int64(timeUnits[n.logical])), new(big.Int))
		if rest.Sign() != 0 {
			return verdict.Errorf("%.60q is more precise than %s", v.Text, n.logical)
		}
	}
	if x == nil || !x.IsInt64() || (n.kind == kindInt && x.Int64() != int64(int32(x.Int64()))) {
		return verdict.Errorf("%.60s is not an integer in the range of %s", v.Text, n)
	}
	e.out = binary.AppendVarint(e.out, x.Int64())
	return nil
}

func (e *encoder) float(n *node, v *jsontree.Value) *verdict.PayloadError {
	var f float64
	var err error
	if n.kind == kindFloat {
		f, err = strconv.ParseFloat(v.Text, 32)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	} else {
		f, err = strconv.ParseFloat(v.Text, 64)
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
	if err != nil {
		return verdict.Errorf("%.60s is out of the range of %s", v.Text, n)
	}
	return nil
}

func (e *encoder) bytes(n *node, v *jsontree.Value) *verdict.PayloadError {
	var b []byte
	if v.Kind == jsontree.Number {
		d := jsontree.ParseDecimal(v.Text)
		d.Exp += n.scale
		x := d.Int(n.precision)
		if x == nil {
			return verdict.Errorf("%.60s does not fit %s", v.Text, logicalType(n))
		}
		b = twosComplement(x, n.size)
	}
	for _, r := range v.Str() {
		if r > 0xff {
			return verdict.Errorf(`%q is not a byte; write bytes as the characters \u0000 to \u00ff`, r)
		}
		b = append(b, byte(r))
	}
	if n.precision > 0 && v.Kind == jsontree.String && !e.inDefault && !fitsPrecision(b, n.precision) {
		return verdict.Errorf("the bytes %.60q do not fit %s; write digits as a number", v.Text, logicalType(n))
	}
	if n.kind == kindBytes {
		e.count(len(b))
	} else if len(b) != n.size {
		return verdict.Errorf("%s has size %d, got %d", n, n.size, len(b))
	}
	e.Spend(n.size)
	e.out = append(e.out, b...)
	return nil
}

// fitsPrecision reports whether b is a number in two's complement with at most that many digits.
func fitsPrecision(b []byte, digits int) bool {
	return len(b) > 0 && len(b) <= maxPrecision && len(new(big.Int).Abs(decimalOf(b, 0).Num()).String()) <= digits
}

// twosComplement returns x in at least size bytes. It changes x.
func twosComplement(x *big.Int, size int) []byte {
	negative := x.Sign() < 0
	if negative {
		x.Not(x)
	}
	b := x.FillBytes(make([]byte, max(size, x.BitLen()/8+1)))
	if negative {
		for i := range b {
			b[i] = ^b[i]
		}
	}
	return b
}

// member returns the value of a field in the object v, or nil. The name of another field is no alias.
func (e *encoder) member(n *node, f *field, v *jsontree.Value) *jsontree.Value {
	m := v.Get(f.name)
	if m != nil || e.dialect != Java || e.inDefault {
		return m
	}
	e.Spend(len(f.aliases))
	for _, alias := range f.aliases {
		if _, taken := n.index[alias]; !taken && m == nil {
			m = v.Get(alias)
		}
	}
	return m
}

func (e *encoder) record(n *node, v *jsontree.Value) *verdict.PayloadError {
	outer := e.inDefault
	unknown := slices.IndexFunc(v.Items, func(m *jsontree.Value) bool { _, ok := n.index[m.Name]; return !ok })
	if unknown >= 0 && !outer {
		name := v.Items[unknown].Name
		if e.dialect != Java {
			return verdict.Errorf("%s has no such field", n).In(name)
		}
		// If a field is missing, an unknown one may be its misspelling.
		if i := slices.IndexFunc(n.fields, func(f field) bool { return e.member(n, &f, v) == nil }); i >= 0 {
			return verdict.Errorf("missing; a record with an unknown field or an alias (%.60q) needs all its fields", name).
				In(n.fields[i].name)
		}
	}
	for _, f := range n.fields {
		m := e.member(n, &f, v)
		if m == nil && f.def == nil {
			return verdict.Errorf("missing, and has no default").In(f.name)
		}
		missing := m == nil
		if missing {
			m, e.inDefault = f.def, true
		}
		err := e.value(f.typ, m)
		e.inDefault = outer
		if err != nil && missing && !outer {
			err = verdict.Errorf("missing, and its default is invalid: %v", err)
		}
		if err != nil {
			return err.In(f.name)
		}
	}
	return nil
}

// union tries the form that Decode writes first, since {"name": ...} could be a branch's name or a field.
func (e *encoder) union(n *node, v *jsontree.Value) (err *verdict.PayloadError) {
	start := len(e.out)
	fits := func(branch int, v *jsontree.Value) bool {
		e.out = e.out[:start]
		e.count(branch)
		err = e.value(n.branches[branch], v)
		return err == nil || e.Exhausted()
	}
	named, wrapped := 0, false
	if v.Kind == jsontree.Object && len(v.Items) == 1 && !e.inDefault {
		named, wrapped = n.index[v.Items[0].Name]
	}
	var wrappedErr *verdict.PayloadError
	if wrapped && (e.dialect >= Standard || !n.optional()) {
		done := fits(named, v.Items[0])
		if done || !n.optional() {
			return err
		}
		wrappedErr = err // it may still be the bare value
	}
	// Java takes no bare values, and its leniency must not change which branch one gets.
	defer func(outer Dialect) { e.dialect = outer }(e.dialect)
	e.dialect = min(e.dialect, Standard)
	for _, rounding := range []kind{kindNull, kindDouble, kindFloat} { // exact types first
		for i, b := range n.branches {
			turn := kindNull
			if (b.kind == kindFloat || b.kind == kindDouble) && !e.inDefault {
				turn = b.kind
			}
			if turn == rounding && e.accepts(b, v) && fits(i, v) {
				return err
			}
		}
	}
	if wrappedErr != nil {
		return wrappedErr
	}
	if wrapped {
		fits(named, v.Items[0])
	} else if err == nil {
		err = verdict.Errorf("expected one of %s, got %s", n, v.Kind)
	}
	return err
}
