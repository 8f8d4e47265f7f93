package health

import (
	"slices"
	"strings"
	"testing"
)

func TestSomeOf(t *testing.T) {
	for names, want := range map[string]string{"": "", "abcde": "a, b, c, d, e", "abcdefg": "a, b, c, d, e and 2 more"} {
		if got := SomeOf(strings.Split(names, "")); got != want {
			t.Errorf("got %q, expected %q", got, want)
		}
	}
}

func TestSomeOfCutsLongNames(t *testing.T) {
	got := SomeOf(slices.Repeat([]string{strings.Repeat("é", 30_000)}, 6))
	if want := strings.Repeat("é", 2000) + " and 1 more"; got != want {
		t.Errorf("got %d bytes, expected %d", len(got), len(want))
	}
}
