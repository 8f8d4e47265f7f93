package health

import (
	"fmt"
	"strings"
)

// MaxNamed is how many names a message lists.
const MaxNamed = 5

// SomeOf is FirstOf with MaxNamed.
func SomeOf(names []string) string { return FirstOf(names, MaxNamed) }

// FirstOf joins the first names of a list, and counts the others.
func FirstOf(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
