package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/uniprop"
)

const (
	maxPatternText = 16 << 10 // bytes of one pattern
	maxPatternSize = 300_000  // instructions of all patterns of a schema
	maxLinearSize  = 256      // instructions of a pattern whose worst case fits the steps of a validation
	maxRepeat      = 1000     // of package regexp
	foldCost       = 3000     // in instructions, of ranges that ignore case
	whitespace     = `\s\v\p{Z}\x{feff}`
)

// pattern is an ECMA-262 regular expression. Package regexp runs it, unless it is large, or has lookarounds
// or backreferences.
type pattern struct {
	text      string
	prefix    string // with which every match begins, if it is anchored at the start
	size      int
	linear    *regexp.Regexp
	backtrack *program
}

func patternsTooLarge() error {
	return limit.Exceeded("the patterns exceed %d instructions; use fewer Unicode classes, and maxLength instead of large counts", maxPatternSize)
}

// parsingCost estimates, in instructions, the expansion of Unicode classes and of ranges that ignore case.
func parsingCost(expr string, flags bool) int {
	cost := len(expr)/16 + 100*(strings.Count(expr, `\p`)+strings.Count(expr, `\P`))
	for i := 1; flags && i < len(expr); i++ {
		if expr[i-1] == '-' && (expr[i] >= utf8.RuneSelf || strings.HasPrefix(expr[i:], `\x`)) {
			cost += foldCost
		}
	}
	return cost
}

func compilePattern(text string, room *limit.Work) (*pattern, error) {
	t := translator{rest: text}
	for t.rest != "" && len(t.out) <= maxPatternText {
		t.next()
	}
	if len(t.out) > maxPatternText {
		return nil, limit.Exceeded("the pattern %.60q exceeds %d bytes when expanded", text, maxPatternText)
	}
	if !room.Spend(parsingCost(string(t.out), t.flags)) {
		return nil, patternsTooLarge()
	}
	expr, err := t.withProperties(room)
	if err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(expr, syntax.Perl)
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		err = errors.New(e.Code.String()) // without the translated text
	}
	if err != nil {
		return nil, err
	}
	p := &pattern{text: text, prefix: anchoredPrefix(tree), size: 16 + instructions(tree)}
	if !room.Spend(p.size) {
		return nil, patternsTooLarge()
	}
	if t.extended || p.size > maxLinearSize {
		p.backtrack, err = newProgram(tree)
	} else {
		// The empty group avoids the one-pass engine, which copies a character class for each repetition.
		p.linear, err = regexp.Compile("()" + expr)
	}
	return p, err
}

func anchoredPrefix(re *syntax.Regexp) string {
	if re.Op != syntax.OpConcat || len(re.Sub) < 2 || re.Sub[0].Op != syntax.OpBeginText {
		return ""
	}
	if first := re.Sub[1]; first.Op == syntax.OpLiteral && first.Flags&syntax.FoldCase == 0 {
		return string(first.Rune)
	}
	return ""
}

// instructions estimates the size of a compiled expression.
func instructions(re *syntax.Regexp) int {
	var classes int
	var count func(*syntax.Regexp) int
	count = func(re *syntax.Regexp) int {
		n := 1
		if re.Op == syntax.OpLiteral {
			n = len(re.Rune)
		}
		classes += len(re.Rune) / 16
		for _, sub := range re.Sub {
			n += count(sub)
		}
		if re.Op == syntax.OpRepeat {
			n *= max(1, re.Min, re.Max)
		}
		return n
	}
	n := count(re)
	return n + classes
}

func (p *pattern) match(s string, work *limit.Work) bool {
	if p.linear == nil {
		return p.backtrack.match(s, work)
	}
	// Package regexp takes at worst a step for each byte and instruction.
	return work.Spend(1+len(s)*p.size/16) && p.linear.MatchString(s)
}

// translator rewrites a pattern in Go's syntax. Lookarounds and backreferences become groups with special names.
type translator struct {
	rest       string
	out        []byte
	atom       int   // where in out the last atom begins
	open       []int // where the unclosed groups begin
	groups     int
	properties []property
	names      map[string]int
	inClass    bool
	extended   bool // there are lookarounds or backreferences
	flags      bool // there are flags, such as (?i)
}

func (t *translator) take(prefix string) (ok bool) {
	t.rest, ok = strings.CutPrefix(t.rest, prefix)
	return ok
}

func (t *translator) emit(s string) { t.out = append(t.out, s...) }

func (t *translator) copy(n int) {
	t.emit(t.rest[:n])
	t.rest = t.rest[n:]
}

func (t *translator) next() {
	if !t.inClass {
		if t.repeat() {
			return
		}
		t.atom = len(t.out)
	}
	c, size := utf8.DecodeRuneInString(t.rest)
	switch {
	case t.take(`\`):
		t.escape()
	case t.inClass && t.take("["):
		t.emit(`\[`)
	case t.inClass:
		t.inClass = c != ']'
		t.copy(size)
	case t.take("[^]"):
		t.emit(`[\s\S]`)
	case t.take("("):
		t.group()
	case c == ')' && len(t.open) > 0:
		t.atom, t.open = t.open[len(t.open)-1], t.open[:len(t.open)-1]
		t.copy(size)
	default:
		t.inClass = c == '['
		t.copy(size)
	}
}

// repeat splits a count that is too large for package regexp, and reports whether there was one.
func (t *translator) repeat() bool {
	if t.rest[0] != '{' {
		return false
	}
	body, _, closed := strings.Cut(t.rest[1:min(len(t.rest), 20)], "}")
	from, to, comma := strings.Cut(body, ",")
	low, err := strconv.Atoi(from)
	high := low
	if err == nil && to != "" {
		high, err = strconv.Atoi(to)
	}
	malformed := !closed || err != nil || low < 0 || high < low
	if malformed || high <= maxRepeat {
		return false
	}
	atom := string(t.out[t.atom:])
	t.rest, t.out = t.rest[len(body)+2:], t.out[:t.atom]
	optional, groups := high-low, 0
	for ; low > 0 && len(t.out) <= maxPatternText; low -= maxRepeat {
		t.out = fmt.Appendf(t.out, "%s{%d}", atom, min(low, maxRepeat))
	}
	// Each count must match in only one way, or a mismatch would try them all.
	for ; optional > maxRepeat && len(t.out) <= maxPatternText; optional -= maxRepeat {
		t.out = fmt.Appendf(t.out, "(?:%s{0,%d}|%s{%d}", atom, maxRepeat-1, atom, maxRepeat)
		groups++
	}
	t.out = fmt.Appendf(t.out, "%s{0,%d}%s", atom, optional, strings.Repeat(")", groups))
	t.take("?") // laziness does not change whether it matches
	if comma && to == "" {
		t.emit(atom + "*")
	}
	return true
}

func (t *translator) group() {
	t.open = append(t.open, len(t.out))
	for _, look := range [][2]string{{"?=", ahead}, {"?!", notAhead}, {"?<=", behind}, {"?<!", notBehind}} {
		if t.take(look[0]) {
			t.extended = true
			t.emit("(?P<" + look[1] + ">")
			return
		}
	}
	if t.take("?<") || t.take("?P<") {
		var name string
		name, t.rest, _ = strings.Cut(t.rest, ">")
		if t.names == nil {
			t.names = map[string]int{}
		}
		t.names[name] = t.groups + 1
	} else if strings.HasPrefix(t.rest, "?") {
		t.flags = t.flags || !strings.HasPrefix(t.rest, "?:")
		t.emit("(")
		return
	}
	t.groups++
	t.out = fmt.Appendf(t.out, "(?P<%d>", t.groups)
}

// property is a \p{name} or \P{name}.
type property struct {
	name    string
	negated bool
}

// propertyMark, followed by an index and "}", is a placeholder for a Unicode property until withProperties expands it,
// so that the expansion does not count towards maxPatternText. Byte 0xff is invalid UTF-8, so no pattern contains it.
const propertyMark = "\\p{\xff"

func (t *translator) property(negated bool) {
	name, rest, closed := strings.Cut(t.rest, "}")
	if !closed {
		t.emit(`\p{`)
		return
	}
	mark := propertyMark + strconv.Itoa(len(t.properties)) + "}"
	if !t.inClass {
		mark = "[" + mark + "]"
	}
	t.emit(mark)
	t.rest, t.properties = rest, append(t.properties, property{name, negated})
}

// withProperties returns the translation with a class in place of each property.
func (t *translator) withProperties(room *limit.Work) (string, error) {
	parts := strings.Split(string(t.out), propertyMark)
	for i, part := range parts[1:] {
		digits, rest, _ := strings.Cut(part, "}")
		index, _ := strconv.Atoi(digits)
		class, err := uniprop.Class(t.properties[index].name, t.properties[index].negated)
		if err != nil {
			return "", err
		}
		cost := len(class) / 16
		if t.flags && strings.Contains(class, "-") {
			cost += foldCost
		}
		if !room.Spend(cost) {
			return "", patternsTooLarge()
		}
		parts[i+1] = class + rest
	}
	return strings.Join(parts, ""), nil
}

func (t *translator) backreference(group int) {
	t.extended = true
	t.out = fmt.Appendf(t.out, "(?P<%s%d>)", again, group)
}

// codeUnit consumes prefix and four hexadecimal digits and returns their value, or -1 if they do not come next.
func (t *translator) codeUnit(prefix string) rune {
	if rest, ok := strings.CutPrefix(t.rest, prefix); ok && len(rest) >= 4 {
		if n, err := strconv.ParseUint(rest[:4], 16, 16); err == nil {
			t.rest = rest[4:]
			return rune(n)
		}
	}
	return -1
}

func (t *translator) escape() {
	if r := t.codeUnit("u"); r >= 0 {
		if 0xd800 <= r && r < 0xdc00 && strings.HasPrefix(t.rest, `\u`) {
			r = utf16.DecodeRune(r, t.codeUnit(`\u`))
		}
		t.out = fmt.Appendf(t.out, `\x{%x}`, r)
		return
	}
	c, size := utf8.DecodeRuneInString(t.rest)
	switch {
	case t.inClass && t.take("s"):
		t.emit(whitespace + `\s`) // a class comes last, so that a following "-" is not a range
	case t.inClass && t.take("b"):
		t.emit(`\x08`)
	case t.take("s"):
		t.emit("[" + whitespace + "]")
	case !t.inClass && t.take("S"):
		t.emit("[^" + whitespace + "]")
	case !t.inClass && '1' <= c && c <= '9':
		digits := t.rest[:len(t.rest)-len(strings.TrimLeft(t.rest, "0123456789"))]
		group, _ := strconv.Atoi(digits) // newProgram refuses an unknown group
		t.rest = t.rest[len(digits):]
		t.backreference(group)
	case !t.inClass && t.take("k<"):
		var name string
		name, t.rest, _ = strings.Cut(t.rest, ">")
		t.backreference(t.names[name])
	case c == 'c' && len(t.rest) > 1:
		t.out, t.rest = fmt.Appendf(t.out, `\x%02x`, t.rest[1]%32), t.rest[2:]
	case t.take("p{") || t.take("P{"):
		t.property(c == 'P')
	case t.take("u{") || t.take("x{"):
		t.emit(`\x{`)
		t.copy(strings.IndexByte(t.rest, '}') + 1)
	case c == 'x':
		t.emit(`\`)
		t.copy(min(3, len(t.rest)))
	case size > 1:
		t.copy(size)
	default:
		t.emit(`\`)
		t.copy(size)
	}
}
