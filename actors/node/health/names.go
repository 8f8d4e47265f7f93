package health

import (
	"fmt"
	"strings"
)

// MaxNamed is how many names a message lists.
const MaxNamed = 5

// SomeOf is FirstOf with MaxNamed.
func SomeOf(names []string) string { return FirstOf(names, MaxNamed) }

// FirstOf joins the first names of a list, and counts the others. Users choose the names, so their text is cut at
// 2,000 characters.
func FirstOf(names []string, most int) string {
	text := fmt.Sprintf("%.2000s", strings.Join(names[:min(len(names), most)], ", "))
	if len(names) > most {
		text += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return text
}

// InternalLast orders the names of topics or partitions for a message. Those that begin with an underscore come last, since
// the 50 partitions of __consumer_offsets would otherwise fill every shortened list.
func InternalLast(a, b string) int {
	internalA, internalB := strings.HasPrefix(a, "_"), strings.HasPrefix(b, "_")
	switch {
	case internalA == internalB:
		return strings.Compare(a, b)
	case internalA:
		return 1
	}
	return -1
}
