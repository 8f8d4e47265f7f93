package uniprop

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

func compile(t *testing.T, name string, negated bool) *regexp.Regexp {
	t.Helper()
	class, err := Class(name, negated)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("[" + class + "]")
}

func TestEveryNameHasAComplement(t *testing.T) {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(table())), slices.Collect(maps.Keys(java))) {
		with, without := compile(t, name, false), compile(t, name, true)
		for _, r := range "\n-aÄ漢😀\U0010ffff" {
			if with.MatchString(string(r)) == without.MatchString(string(r)) {
				t.Errorf("%s: %q", name, r)
			}
		}
	}
}

// The table may be older than package unicode, which only adds characters.
func TestTableAgreesWithGo(t *testing.T) {
	for name, ranges := range unicode.Properties {
		if strings.HasPrefix(name, "Other_") || len(ranges.R16) == 0 {
			continue
		}
		first := rune(ranges.R16[0].Lo)
		if re := compile(t, name, false); !re.MatchString(string(first)) || (first > 0 && re.MatchString(string(first-1))) {
			t.Errorf("%s does not begin at %U", name, first)
		}
	}
}
