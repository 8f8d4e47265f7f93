package recordview

import (
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxPattern bounds the instructions of a regular expression.
const maxPattern = 2000

type operation func(e *evaluation, args []operand) operand

func identity(_ *evaluation, a []operand) operand { return a[0] }

// functions are the built-in functions of one argument. A null argument yields null without a call.
var functions = map[string]func(*evaluation, operand) operand{
	"abs":    func(e *evaluation, x operand) operand { return numberOf(new(big.Rat).Abs(e.rational(x))) },
	"date":   parseDate,
	"len":    length,
	"lower":  func(e *evaluation, x operand) operand { return strings.ToLower(e.text(x, writeCost)) },
	"string": func(e *evaluation, x operand) operand { return e.format(x) },
	"sum":    sum,
	"time":   formatTime,
	"trim":   func(e *evaluation, x operand) operand { return strings.TrimSpace(e.text(x, 1)) },
	"upper":  func(e *evaluation, x operand) operand { return strings.ToUpper(e.text(x, writeCost)) },
}

// operator returns the implementation of a binary operator, or nil if it is not supported.
func operator(name string) operation {
	switch name {
	case "==", "!=":
		return func(e *evaluation, a []operand) operand { return e.equal(a[0], a[1]) == (name == "==") }
	case "<", "<=", ">", ">=":
		return func(e *evaluation, a []operand) operand {
			return a[0] != nil && a[1] != nil && strings.IndexByte(name, "<=>"[e.compare(a[0], a[1])+1]) >= 0
		}
	case "+", "-", "*", "/", "%":
		return func(e *evaluation, a []operand) operand { return e.calculate(name, a[0], a[1]) }
	case "in":
		return isIn
	case "contains":
		return onStrings(strings.Contains)
	case "startsWith":
		return onStrings(strings.HasPrefix)
	case "endsWith":
		return onStrings(strings.HasSuffix)
	}
	return nil
}

func onStrings(test func(s, part string) bool) operation {
	return func(e *evaluation, a []operand) operand {
		return a[0] != nil && a[1] != nil && test(e.text(a[0], 1), e.text(a[1], 1))
	}
}

// matcher compiles a pattern for the matches operator. It also returns the estimated number of instructions, each of
// which may run for each input byte.
func matcher(pattern string) (operation, int, error) {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, 0, err
	}
	size := patternSize(tree)
	if size > maxPattern {
		return nil, 0, fmt.Errorf("the pattern %.40q is too large", pattern)
	}
	re, err := regexp.Compile(pattern)
	return func(e *evaluation, a []operand) operand {
		return e.present(a[0]) != nil && e.charge(4*size) && re.MatchString(e.text(a[0], 4*size))
	}, size, err
}

func patternSize(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += patternSize(sub) * max(re.Min, re.Max, 1)
	}
	return min(size, maxPattern+1)
}

// equal compares operands deeply. Comparing a list or object with a scalar fails the evaluation, since it indicates a
// mistake such as a forgotten branch of an Avro union.
func (e *evaluation) equal(a, b operand) bool {
	if a == nil || b == nil || !e.charge(stepCost) {
		return a == nil && b == nil
	}
	switch x := e.open(a).(type) {
	case object:
		if y, ok := e.open(b).(object); ok {
			for name := range x {
				e.charge(stepCost + len(name))
			}
			return e.err == nil && maps.EqualFunc(x, y, e.equal)
		}
	case []operand:
		if y, ok := e.open(b).([]operand); ok {
			return slices.EqualFunc(e.items(x), y, e.equal)
		}
	default:
		switch b.(type) {
		case bool, string, int, number, instant:
			return e.equalScalars(a, b)
		}
		a, b = b, a
	}
	e.mismatch(fmt.Sprintf("something like %.40s", e.format(b)), a)
	return false
}

func (e *evaluation) equalScalars(a, b operand) bool {
	e.checkTypes(a, b)
	a, b = e.align(a, b)
	if !bothStrings(a, b) {
		if x, y := e.decimal(a), e.decimal(b); x != nil && y != nil {
			return x.Cmp(y) == 0
		}
	}
	return e.format(a) == e.format(b)
}

func isIn(e *evaluation, a []operand) operand {
	if fields, ok := e.open(a[1]).(object); ok {
		_, found := fields[e.format(a[0])]
		return found && a[0] != nil
	}
	return slices.ContainsFunc(e.items(a[1]), func(item operand) bool { return e.equal(a[0], item) })
}

func length(e *evaluation, x operand) operand {
	switch x := e.open(x).(type) {
	case object:
		return len(x)
	case []operand:
		return len(x)
	}
	return utf8.RuneCountInString(e.text(x, 1))
}

func sum(e *evaluation, list operand) (total operand) {
	total = 0
	for _, item := range e.items(list) {
		total = e.calculate("+", total, item)
	}
	return total
}
