package recordview

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/schema"
	"chronik/protocol/textfile"
)

// The default budget of one expression for one record. Reading a byte costs 1.
const (
	budget    = 128 << 20
	stepCost  = 512 // an operation, or an item of a list or object
	writeCost = 6   // a byte of a new string
)

var errTooCostly = errors.New("the expression needs too much work for this record; simplify it")

// operand is nil, a bool, a string, an int, a number, an instant, a []operand, an object or a document.
type operand = any

type object map[string]operand

// document is a JSON object or array. Each level is split only when it is used, so unused fields take no memory.
type document struct {
	json  gjson.Result
	times []schema.Time
	split *operand
}

func operandOf(r gjson.Result, times []schema.Time) operand {
	switch r.Type {
	case gjson.JSON:
		return document{r, times, new(operand)}
	case gjson.Number:
		if i, ok := slices.BinarySearchFunc(times, r.Index, func(t schema.Time, offset int) int { return t.Offset - offset }); ok {
			return instant{number(r.Raw), times[i].Unit}
		}
		return number(r.Raw)
	}
	return r.Value()
}

// evaluation is one run of an expression. After the first error, results are meaningless.
type evaluation struct {
	view      *View
	keepBytes bool // yield an undecodable key or value as a string instead of failing
	cel       bool // null is not false, and strings are not numbers
	spent     int
	err       error
}

func (e *evaluation) fail(format string, args ...any) operand {
	if e.err == nil {
		e.err = fmt.Errorf(format, args...)
	}
	return nil
}

// charge counts cost against the budget, and reports whether the evaluation may continue.
func (e *evaluation) charge(cost int) bool {
	e.spent += cost
	if e.spent > e.view.budget() && e.err == nil {
		e.err = errTooCostly
	}
	return e.err == nil
}

func (e *evaluation) mismatch(want string, got operand) operand {
	switch x := e.open(got).(type) {
	case object:
		got = "an object"
	case []operand:
		got = "a list"
	case string:
		got = fmt.Sprintf("the string %.40q", x)
	case nil:
		got = "null"
	}
	return e.fail("expected %s, but found %.200s", want, fmt.Sprint(got))
}

func (e *evaluation) variable(name string) operand {
	switch r := e.view.Record; {
	case name == "key":
		return e.part(KeyPart)
	case name == "value":
		return e.part(ValuePart)
	case name == "headers":
		return e.headers()
	case name == "topic":
		return r.Topic
	case name == "offset":
		return integer(r.Offset)
	case name == "partition" && r.Partition != nil:
		return int(*r.Partition)
	case name == "timestamp" && r.Timestamp != nil:
		return instant{integer(*r.Timestamp), time.Millisecond}
	}
	return nil
}

func (e *evaluation) headers() operand {
	all := object{}
	for _, h := range e.view.Record.Headers {
		if !e.charge(stepCost + writeCost*(len(h.Key)+len(h.Value))) {
			break
		}
		all[string(h.Key)] = nil
		if h.Value != nil {
			all[string(h.Key)] = string(h.Value)
		}
	}
	return all
}

func (e *evaluation) part(p Part) operand {
	known, data := &e.view.parts[p].operand, p.Of(e.view.Record)
	switch d := e.view.Decode(p); {
	case *known != nil || data == nil:
	case d == nil:
		*known = plain(data)
	case d.Cause != nil && e.keepBytes:
		return string(data)
	case d.Cause != nil:
		return e.fail("%w", e.view.Failure(p))
	default:
		*known = operandOf(gjson.ParseBytes(d.JSON), d.times)
	}
	return *known
}

// plain converts data without a schema to an operand: a document if it is a JSON object or array, otherwise a string.
func plain(data []byte) operand {
	text := bytes.TrimSpace(bytes.TrimPrefix(data, []byte(textfile.Mark)))
	var compact bytes.Buffer
	looksLikeJSON := len(text) > 0 && (text[0] == '{' || text[0] == '[')
	if looksLikeJSON && utf8.Valid(text) && json.Compact(&compact, text) == nil {
		return operandOf(gjson.ParseBytes(compact.Bytes()), nil)
	}
	return string(data)
}

// open turns a document into an object or a list.
func (e *evaluation) open(x operand) operand {
	d, ok := x.(document)
	if !ok {
		return x
	}
	if *d.split != nil || !e.charge(len(d.json.Raw)) {
		return *d.split
	}
	fields := object{}
	items := []operand{}
	isList := d.json.IsArray()
	d.json.ForEach(func(name, value gjson.Result) bool {
		if isList {
			items = append(items, operandOf(value, d.times))
		} else {
			fields[name.Str] = operandOf(value, d.times)
		}
		return e.charge(stepCost)
	})
	switch {
	case e.err != nil:
	case isList:
		*d.split = items
	default:
		*d.split = fields
	}
	return *d.split
}

func (e *evaluation) member(of, name operand) operand {
	if of == nil || name == nil {
		return nil
	}
	switch x := e.open(of).(type) {
	case object:
		return x[e.format(name)]
	case []operand:
		i, err := strconv.Atoi(e.format(name))
		if err != nil {
			return e.fail("a list has no field %.40q; use an index, or any(LIST, CONDITION)", e.format(name))
		}
		if i < -len(x) || i >= len(x) {
			return nil
		}
		return x[(i+len(x))%len(x)]
	}
	return e.mismatch(fmt.Sprintf("an object with the field %.40q", e.format(name)), of)
}

// items returns a list's items, and charges for one pass over them. Null has no items.
func (e *evaluation) items(x operand) []operand {
	list, ok := e.open(x).([]operand)
	if !ok && x != nil {
		e.mismatch("a list", x)
	}
	if !e.charge(len(list) * stepCost) {
		return nil
	}
	return list
}

func (e *evaluation) truth(x operand) bool {
	b, ok := e.present(x).(bool)
	if !ok && x != nil {
		e.mismatch("true or false", x)
	}
	return b
}

// text returns x, which must be a string, and charges cost for each byte.
func (e *evaluation) text(x operand, cost int) string {
	s, ok := x.(string)
	if !ok {
		e.mismatch("a string", x)
	}
	if !e.charge(len(s) * cost) {
		return ""
	}
	return s
}

func (e *evaluation) format(x operand) string {
	if _, ok := x.(string); ok {
		return e.text(x, 1)
	}
	return string(e.appendJSON(nil, x))
}

func (e *evaluation) appendJSON(out []byte, value operand) []byte {
	var text string
	switch x := value.(type) {
	case nil:
		text = "null"
	case document:
		text = x.json.Raw
	case number:
		text = string(x)
	case string:
		quoted, _ := append(admin.Bytes{}, e.text(x, 1)...).MarshalJSON() // bytes always encode
		text = string(quoted)
	case []operand:
		out = append(out, '[')
		for _, item := range e.items(x) {
			out = append(e.appendJSON(out, item), ',')
		}
		return append(bytes.TrimSuffix(out, []byte(",")), ']')
	case object:
		if !e.charge(len(x) * stepCost) {
			return out
		}
		out = append(out, '{')
		for _, name := range slices.Sorted(maps.Keys(x)) {
			if !utf8.ValidString(name) {
				e.fail("the name %.60q is not UTF-8, so a JSON object cannot hold it; show the whole record", name)
			}
			quoted, _ := json.Marshal(e.text(name, writeCost))
			out = append(e.appendJSON(append(append(out, quoted...), ':'), x[name]), ',')
		}
		return append(bytes.TrimSuffix(out, []byte(",")), '}')
	default:
		text = fmt.Sprint(x)
	}
	if !e.charge(len(text) * writeCost) {
		return out
	}
	return append(out, text...)
}
