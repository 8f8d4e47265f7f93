package jsontree

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Style says how to print a tree. The zero Style is compact, and keeps order and digits.
type Style struct {
	Sorted bool
	Number func(string) string
}

// Members returns the members of an object in the style's order.
func (s Style) Members(v *Value) []*Value {
	if !s.Sorted {
		return v.List()
	}
	return slices.SortedFunc(slices.Values(v.List()), func(a, b *Value) int { return strings.Compare(a.Name, b.Name) })
}

// Append prints v.
func (s Style) Append(b []byte, v *Value) []byte {
	switch v.Kind {
	case String:
		return AppendString(b, v.Text)
	case Array:
		b = append(b, '[')
		for _, item := range v.Items {
			b = s.Append(AppendComma(b), item)
		}
		return append(b, ']')
	case Object:
		b = append(b, '{')
		for _, m := range s.Members(v) {
			b = s.Append(AppendKey(b, m.Name), m)
		}
		return append(b, '}')
	case Number:
		if s.Number != nil {
			return append(b, s.Number(v.Text)...)
		}
	}
	return append(b, v.Text...)
}

// AppendComma appends a comma, unless an array or object has just begun.
func AppendComma(b []byte) []byte {
	if last := b[len(b)-1]; last == '[' || last == '{' {
		return b
	}
	return append(b, ',')
}

// AppendKey begins the next member of an object.
func AppendKey[T string | []byte](b []byte, name T) []byte {
	return append(AppendString(AppendComma(b), name), ':')
}

// AppendString quotes UTF-8 text with the same escapes as Java's Jackson.
func AppendString[T string | []byte](b []byte, s T) []byte {
	b = append(b, '"')
	done := 0
	for pos := range len(s) {
		c := s[pos]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b = append(b, s[done:pos]...)
		done = pos + 1
		if i := strings.IndexByte("\"\\\b\t\n\f\r", c); i >= 0 {
			b = append(b, '\\', `"\btnfr`[i])
		} else {
			b = fmt.Appendf(b, `\u%04X`, c)
		}
	}
	return append(append(b, s[done:]...), '"')
}

// AppendFloat prints the shortest number that reads back as f. NaN and the infinities become strings.
func AppendFloat(b []byte, f float64, bits int) []byte {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return append(b, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(b, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(b, `"-Infinity"`...)
	case abs != 0 && (abs < 1e-6 || abs >= 1e15):
		return strconv.AppendFloat(b, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(b, f, 'f', -1, bits)
}

// Indent prints v with one member on a line. What is nested very deeply stays compact, which bounds the output.
func Indent(v *Value) string { return string(append(indent(nil, v, "\n"), '\n')) }

func indent(b []byte, v *Value, margin string) []byte {
	nested := slices.ContainsFunc(v.Items, func(item *Value) bool { return item.Kind >= Array })
	shortArray := v.Kind == Array && len(v.Items) <= 4 && !nested
	if len(v.Items) == 0 || len(margin) > 64 || shortArray {
		return Style{}.Append(b, v)
	}
	brackets, inner := "[]", margin+"  "
	if v.Kind == Object {
		brackets = "{}"
	}
	b = append(b, brackets[0])
	for _, item := range v.Items {
		b = append(AppendComma(b), inner...)
		if v.Kind == Object {
			b = append(AppendString(b, item.Name), ": "...)
		}
		b = indent(b, item, inner)
	}
	return append(append(b, margin...), brackets[1])
}
