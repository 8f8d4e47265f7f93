package protocol

import (
	"fmt"
	"regexp"
	"regexp/syntax"
)

// maxPattern is how many characters a pattern may stand for with all its repetitions. That is more than fit into
// a request without any. Each takes a microsecond and 200 bytes to compile.
const maxPattern = 50_000

// maxMatchSteps is how many steps it may take to match one name: a few milliseconds for the longest.
const maxMatchSteps = 250_000

// Pattern compiles a regular expression that a client has sent; the result matches whole names only. It returns
// an error if the expression is not valid, if repetitions make it very large (20 KB of x{1000} would take seconds
// and 700 MB), or if it is so ambiguous that matching would be slow.
func Pattern(text string) (*regexp.Regexp, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if n := length(tree); n > maxPattern {
		return nil, fmt.Errorf("the pattern expands to %d characters; the limit is %d", n, maxPattern)
	}
	if n, _ := matchSteps(tree.Simplify(), span{}); n > maxMatchSteps {
		return nil, fmt.Errorf("matching one name could take %d steps, at most %d are allowed; "+
			"use fewer optional and repeated parts", n, maxMatchSteps)
	}
	if _, err := syntax.Parse(text+`\E`, syntax.Perl); err == nil { // it ends in an open quotation
		text += `\E`
	}
	return regexp.Compile(`\A(?:` + text + `)\z`)
}

// length returns how many characters an expression stands for.
func length(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += length(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
