package health

import (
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
