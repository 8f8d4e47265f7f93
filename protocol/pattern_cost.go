package protocol

import "regexp/syntax"

// costedName is the length of name for which the cost of a pattern is estimated; no topic has a longer one.
const costedName = 250

// unbounded is the end of a span that follows a loop.
const unbounded = 1 << 30

// span is the range of positions in a name at which the matcher can reach some part of a pattern.
type span struct{ first, last int }

func (s span) width() int { return min(s.last-s.first+1, costedName) }

func (s span) advance(n int) span { return span{s.first + n, min(s.last+n, unbounded)} }

// matchSteps estimates how many steps it takes at most to match one name against a simplified expression that is
// reached at the positions at. It also returns the positions at which the expression can end. The matcher visits
// each part of a pattern at most once per position, so a pattern is slow only if many of its parts can be reached
// at many positions.
func matchSteps(re *syntax.Regexp, at span) (steps int, end span) {
	switch re.Op {
	case syntax.OpLiteral:
		return literalSteps(re, at), at.advance(len(re.Rune))
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return at.width(), at.advance(1)
	case syntax.OpCapture:
		steps, end = matchSteps(re.Sub[0], at)
		return steps + at.width() + end.width(), end
	case syntax.OpQuest:
		steps, end = matchSteps(re.Sub[0], at)
		return steps + at.width(), span{at.first, end.last}
	case syntax.OpStar, syntax.OpPlus:
		loop := span{at.first, unbounded}
		steps, _ = matchSteps(re.Sub[0], loop)
		return steps + loop.width(), loop
	case syntax.OpConcat:
		end = at
		for _, sub := range re.Sub {
			var n int
			n, end = matchSteps(sub, end)
			steps += n
		}
		return steps, end
	case syntax.OpAlternate:
		return alternateSteps(re, at)
	}
	return at.width(), at // anchors and the empty string
}

// literalSteps bounds the steps to match a literal. Overlapping attempts can begin only where its first character recurs.
func literalSteps(re *syntax.Regexp, at span) int {
	attempts := 1
	for _, r := range re.Rune {
		if r == re.Rune[0] || re.Flags&syntax.FoldCase != 0 {
			attempts++
		}
	}
	return min(len(re.Rune)*at.width(), attempts*(len(re.Rune)+at.width()))
}

// alternateSteps bounds the steps to match an alternation. At a fixed position, branches that begin with different
// characters exclude each other, which makes long lists of names and prefixes cheap.
func alternateSteps(re *syntax.Regexp, at span) (steps int, end span) {
	end = span{unbounded, 0}
	byFirst, costliest := map[rune]int{}, 0
	for _, sub := range re.Sub {
		n, e := matchSteps(sub, at)
		end = span{min(end.first, e.first), max(end.last, e.last)}
		steps += at.width()
		for sub.Op == syntax.OpConcat || sub.Op == syntax.OpCapture {
			sub = sub.Sub[0]
			steps += at.width()
		}
		if at.width() == 1 && sub.Op == syntax.OpLiteral && sub.Flags&syntax.FoldCase == 0 {
			byFirst[sub.Rune[0]] += n
			costliest = max(costliest, byFirst[sub.Rune[0]])
		} else {
			steps += n
		}
	}
	return steps + costliest, end
}
