package uniprop

import (
	"maps"
	"regexp"
	"slices"
	"testing"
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

// TestFirstCharacters has its values from package unicode in Go 1.26, which has the table's version of Unicode.
func TestFirstCharacters(t *testing.T) {
	for name, first := range map[string]rune{
		"ASCII_Hex_Digit": 0x30, "Bidi_Control": 0x61c, "Dash": 0x2d, "Deprecated": 0x149, "Diacritic": 0x5e,
		"Extender": 0xb7, "Hex_Digit": 0x30, "Hyphen": 0x2d, "IDS_Binary_Operator": 0x2ff0,
		"IDS_Trinary_Operator": 0x2ff2, "Ideographic": 0x3006, "Join_Control": 0x200c, "Logical_Order_Exception": 0xe40,
		"Noncharacter_Code_Point": 0xfdd0, "Pattern_Syntax": 0x21, "Pattern_White_Space": 0x9,
		"Prepended_Concatenation_Mark": 0x600, "Quotation_Mark": 0x22, "Radical": 0x2e80, "STerm": 0x21,
		"Sentence_Terminal": 0x21, "Soft_Dotted": 0x69, "Terminal_Punctuation": 0x21, "Unified_Ideograph": 0x3400,
		"Variation_Selector": 0x180b, "White_Space": 0x9,
	} {
		if re := compile(t, name, false); !re.MatchString(string(first)) || (first > 0 && re.MatchString(string(first-1))) {
			t.Errorf("%s does not begin at %U", name, first)
		}
	}
}
