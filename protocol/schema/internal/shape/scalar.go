package shape

import (
	"encoding/binary"
	"math"
	"unicode/utf8"
)

// Unfit emits null for a value that t cannot hold, and reports the reason unless t is a copy.
func (o *Output) Unfit(t *Target, reason string) {
	if !t.Copy {
		o.Fail(reason)
	}
	o.Null()
}

// Mismatch emits null for a value whose kind does not match t.
func (o *Output) Mismatch(t *Target) {
	o.Undeclared = o.Undeclared || !t.Copy
	o.Null()
}

// Round notes that the next value is not exact.
func (o *Output) Round(t *Target) { o.Rounded = o.Rounded || !t.Copy }

// Integer emits x as t's kind if that holds it exactly, and otherwise null.
func (o *Output) Integer(t *Target, x int64) {
	const maxExact, longDigits = 1 << 53, 19
	switch {
	case t.Kind == Long, t.Kind == Int && x == int64(int32(x)):
		o.Int(x)
	case t.Kind == Boolean && (x == 0 || x == 1):
		o.Bool(x == 1)
	case (t.Kind == Float || t.Kind == Double) && -maxExact <= x && x <= maxExact:
		o.Real(t, float64(x))
	case t.Kind == Decimal && t.Scale == 0 && t.Precision >= longDigits:
		o.Bytes(binary.BigEndian.AppendUint64(nil, uint64(x)))
	default:
		o.Mismatch(t)
	}
}

// Real emits x as t's kind if that holds it exactly, and otherwise null.
func (o *Output) Real(t *Target, x float64) {
	switch {
	case t.Kind == Double, t.Kind == Float && (x == float64(float32(x)) || math.IsNaN(x)):
		o.Float(x)
	case (t.Kind == Int || t.Kind == Long) && x == math.Trunc(x) && math.Abs(x) < 1<<63:
		o.Integer(t, int64(x))
	default:
		o.Mismatch(t)
	}
}

// Data emits a string or bytes. isText is set if b is known to be UTF-8.
func (o *Output) Data(t *Target, b []byte, isText bool) {
	switch {
	case t.Kind == String && !isText && !utf8.Valid(b):
		o.Unfit(t, "the string is not UTF-8")
	case t.Kind == String, t.Kind == Binary:
		o.Bytes(b)
	case t.Kind.IsTime():
		o.TimeText(t, string(b))
	default:
		o.Mismatch(t)
	}
}
