package recordview

import (
	"slices"
	"strings"
	"unicode"
)

const maxColumns = 32

// Column is an expression with a heading.
type Column struct {
	Name string
	*Expr
}

// ParseColumns reads a list of [NAME=]EXPRESSION, separated by commas.
func ParseColumns(list string) (columns []Column, err error) {
	if len(list) > maxSource {
		return nil, invalid("the list of columns exceeds %d bytes", maxSource)
	}
	for more := true; more; {
		var source string
		source, list, more = cutExpression(list, ',')
		c := Column{Name: strings.TrimSpace(source)}
		if name, rest, ok := strings.Cut(c.Name, "="); ok && isHeading(name) && !strings.HasPrefix(rest, "=") {
			c.Name, source = strings.TrimSpace(name), rest
		}
		switch {
		case c.Name == "":
			return nil, invalid("a column is empty; use a list such as offset,key,value.id")
		case len(columns) == maxColumns:
			return nil, invalid("more than %d columns", maxColumns)
		case slices.ContainsFunc(columns, func(other Column) bool { return other.Name == c.Name }):
			return nil, invalid("column %q is given twice", c.Name)
		}
		if c.Expr, err = Compile(source); err != nil {
			return nil, err
		}
		columns = append(columns, c)
	}
	return columns, nil
}

func isHeading(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(" _-", r)
	})
}

// cutExpression is strings.Cut for a separator outside quotes and brackets.
func cutExpression(s string, separator byte) (before, after string, found bool) {
	depth, quote := 0, byte(0)
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0 && quote != '`' && c == '\\':
			i++
		case quote != 0:
		case c == separator && depth == 0:
			return s[:i], s[i+1:], true
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		}
	}
	return s, "", false
}
