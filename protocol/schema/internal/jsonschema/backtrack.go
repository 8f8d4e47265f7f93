package jsonschema

import (
	"errors"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"chronik/protocol/schema/internal/limit"
)

// The names of the capture groups that represent lookarounds. A backreference is a group named "again" plus the
// referenced group's name.
const (
	ahead     = "ahead"
	notAhead  = "notAhead"
	behind    = "behind"
	notBehind = "notBehind"
	again     = "again"
)

const maxStates = 1 << 18 // that a match remembers at a time

// program matches a pattern by backtracking. Backtracking libraries use a timeout; program counts steps instead, so that
// the result does not depend on the node's load.
type program struct {
	*syntax.Prog
	names      []string
	closing    map[uint32]uint32 // the instruction that ends a group, by the one that begins it
	referenced map[string]bool
}

func newProgram(tree *syntax.Regexp) (_ *program, err error) {
	p := &program{names: tree.CapNames(), closing: map[uint32]uint32{}, referenced: map[string]bool{}}
	for _, name := range p.names {
		if group, ok := strings.CutPrefix(name, again); ok {
			if !slices.Contains(p.names, group) {
				return nil, errors.New("backreference to an unknown group")
			}
			p.referenced[group] = true
		}
	}
	if p.Prog, err = syntax.Compile(tree.Simplify()); err != nil {
		return nil, err
	}
	opened := map[uint32]uint32{}
	for pc, inst := range p.Inst {
		switch {
		case inst.Op != syntax.InstCapture:
		case inst.Arg%2 == 0:
			opened[inst.Arg] = uint32(pc)
		default:
			p.closing[opened[inst.Arg-1]] = uint32(pc)
		}
	}
	return p, nil
}

type thread struct {
	pc    uint32
	pos   int
	marks *mark
}

// mark is the start or end of a referenced group, newest first.
type mark struct {
	group string
	pos   int
	end   bool
	next  *mark
}

type matcher struct {
	*program
	text   string
	work   *limit.Work
	states int
}

func (p *program) match(s string, work *limit.Work) bool {
	m := matcher{program: p, text: s, work: work}
	_, ok := m.search(thread{pc: uint32(p.Start)}, len(s), func(t thread) bool { return p.Inst[t.pc].Op == syntax.InstMatch }, 0)
	return ok
}

// search runs start from each position up to last, until a thread is accepted. Threads end at instruction stop.
func (m *matcher) search(start thread, last int, accept func(thread) bool, stop uint32) (thread, bool) {
	var stack []thread
	tried := map[thread]bool{}
	defer func() { m.states -= len(tried) }()
	for ; start.pos <= last; start.pos++ {
		if start.pos == len(m.text) || utf8.RuneStart(m.text[start.pos]) {
			stack = append(stack, start)
		}
		for len(stack) > 0 {
			t := stack[len(stack)-1]
			stack = stack[:len(stack)-1]
			for alive := true; alive; {
				if m.states > maxStates || !m.work.Spend(1) {
					m.work.Exhaust()
					return t, false
				}
				switch inst := &m.Inst[t.pc]; {
				case accept(t):
					return t, true
				case inst.Op != syntax.InstAlt:
					alive = t.pc != stop && m.step(&t, inst)
				case tried[t]:
					alive = false
				default:
					tried[t] = true
					m.states++
					stack = append(stack, thread{inst.Arg, t.pos, t.marks})
					t.pc = inst.Out
				}
			}
		}
	}
	return start, false
}

func (m *matcher) step(t *thread, inst *syntax.Inst) bool {
	pc := t.pc
	t.pc = inst.Out
	next, size := utf8.DecodeRuneInString(m.text[t.pos:])
	switch inst.Op {
	case syntax.InstNop:
		return true
	case syntax.InstCapture:
		return m.group(t, pc, m.names[inst.Arg/2], inst.Arg%2 == 1)
	case syntax.InstEmptyWidth:
		previous := rune(-1)
		if t.pos > 0 {
			previous, _ = utf8.DecodeLastRuneInString(m.text[:t.pos])
		}
		if size == 0 {
			next = -1
		}
		return inst.MatchEmptyWidth(previous, next)
	}
	t.pos += size
	return size > 0 && inst.MatchRune(next)
}

func (m *matcher) group(t *thread, pc uint32, name string, end bool) bool {
	switch {
	case m.referenced[name]:
		t.marks = &mark{name, t.pos, end, t.marks}
		m.states++
	case end:
	case strings.HasPrefix(name, again):
		s := m.captured(t.marks, name[len(again):])
		if !m.work.Spend(len(s)/64) || !strings.HasPrefix(m.text[t.pos:], s) {
			return false
		}
		t.pos += len(s)
	case name == ahead || name == notAhead || name == behind || name == notBehind:
		start := *t
		here := t.pos
		stop := m.closing[pc]
		forward := name == ahead || name == notAhead
		if !forward {
			start.pos = m.earliest(pc, stop, here)
		}
		found, ok := m.search(start, here, func(t thread) bool { return t.pc == stop && (forward || t.pos == here) }, stop)
		t.pc, t.marks = m.Inst[stop].Out, found.marks
		return ok == (name == ahead || name == behind)
	}
	return true
}

// earliest returns the first position from which the instructions between two others can reach pos.
func (m *matcher) earliest(from, to uint32, pos int) int {
	m.work.Spend(int(to - from))
	if len(m.referenced) > 0 || slices.ContainsFunc(m.Inst[from:to], func(i syntax.Inst) bool { return i.Op == syntax.InstAlt }) {
		return 0
	}
	return max(0, pos-utf8.UTFMax*int(to-from-1))
}

// captured returns the last complete match of a group.
func (m *matcher) captured(marks *mark, group string) string {
	end := -1
	for ; marks != nil && m.work.Spend(1); marks = marks.next {
		switch {
		case marks.group != group:
		case marks.end:
			end = marks.pos
		case end >= marks.pos:
			return m.text[marks.pos:end]
		}
	}
	return ""
}
