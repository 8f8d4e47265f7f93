package jsonschema

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/shape"
	"chronik/protocol/schema/internal/verdict"
)

// Walk visits a document, even one that breaks the schema.
func (s *Schema) Walk(_ []int, payload []byte, t *shape.Target, v shape.Visitor) (shape.Loss, error) {
	w := walker{Output: shape.NewOutput(v, payload)}
	tree, err := jsontree.ParseExact(payload)
	if err != nil { // perhaps only for a duplicate key, or half a surrogate pair
		w.Rounded = true
		tree, err = jsontree.Parse(payload)
	}
	if err != nil {
		return shape.Loss{}, verdict.Errorf("%v", err)
	}
	invalid := s.check(tree, len(payload), new(math.MaxInt))
	if invalid == nil {
		w.Branch = s.branchName(tree, len(payload))
	}
	loss, err := w.Result(w.visit(t, tree))
	loss.Invalid = invalid != nil && err == nil
	return loss, cmp.Or(invalid, err)
}

type walker struct {
	shape.Output
	scratch []byte
}

func (w *walker) text(s string) {
	w.scratch = append(w.scratch[:0], s...)
	w.Bytes(w.scratch)
}

func (w *walker) visit(t *shape.Target, v *jsontree.Value) *failure {
	switch {
	case v.Kind == jsontree.Null:
		w.Null()
	case t.Kind == shape.JSON:
		w.scratch = jsontree.Style{}.Append(w.scratch[:0], v)
		w.Bytes(w.scratch)
	case v.Kind == jsontree.Bool && t.Kind == shape.Boolean:
		w.Bool(isTrue(v))
	case v.Kind == jsontree.Number && t.Kind != shape.Boolean:
		w.number(t, v.Text)
	case v.Kind == jsontree.String && t.Kind == shape.String:
		w.text(v.Text)
	case v.Kind == jsontree.String && t.Kind.IsTime():
		w.TimeText(t, v.Text)
	case v.Kind == jsontree.Object && t.Kind == shape.Struct:
		return w.object(t, v)
	case v.Kind == jsontree.Object && t.Kind == shape.Map, v.Kind == jsontree.Array && t.Kind == shape.List:
		w.Begin()
		for _, item := range v.Items {
			if t.Kind == shape.Map {
				w.text(item.Name)
			}
			if err := w.visit(t.Element, item); err != nil {
				return err
			}
		}
		w.End()
	default:
		w.Mismatch(t)
	}
	return nil
}

func (w *walker) number(t *shape.Target, text string) {
	if t.Kind == shape.Double || t.Kind == shape.Float {
		x, err := strconv.ParseFloat(text, 64)
		if err != nil {
			w.Unfit(t, "the number is out of the range of a double")
			return
		}
		if rounded(text, x) {
			w.Round(t)
		}
		w.Real(t, x)
		return
	}
	switch x, ok := integer(text); {
	case ok:
		w.Count(t, x, t.Unit)
	case t.Kind == shape.Long && jsontree.ParseDecimal(text).Exp >= 0:
		w.Unfit(t, "the integer is out of the range of 64 bits")
	default:
		w.Mismatch(t)
	}
}

// rounded reports whether x prints as another number than the text from which it was parsed.
func rounded(text string, x float64) bool {
	const safeDigits = 15
	if len(text) <= safeDigits && !strings.ContainsAny(text, "eE") {
		return false
	}
	return jsontree.ParseDecimal(text) != jsontree.ParseDecimal(strconv.FormatFloat(x, 'e', -1, 64))
}

func (w *walker) object(t *shape.Target, v *jsontree.Value) *failure {
	if err := w.BeginStruct(t); err != nil {
		return err
	}
	left := len(v.Items)
	for i := 0; i < len(t.Parts) && left > 0; i++ {
		p := &t.Parts[i]
		member := v.Get(p.Name)
		if member == nil {
			continue
		}
		if !p.Target.Copy {
			left--
		}
		w.Field(p.To)
		if err := w.visit(p.Target, member); err != nil {
			return err
		}
	}
	if left > 0 && !t.Copy {
		w.Undeclared = true
	}
	w.End()
	return nil
}

// integer parses a JSON number as an int64, accepting forms such as 1.0 and 1e3.
func integer(text string) (int64, bool) {
	if x, err := strconv.ParseInt(text, 10, 64); err == nil {
		return x, true
	}
	x := jsontree.ParseDecimal(text).Int(19)
	if x == nil {
		return 0, false
	}
	return x.Int64(), x.IsInt64()
}
