package quorum

import "testing"

func TestWithout(t *testing.T) {
	for _, c := range []struct {
		voters, joint, inSync, lost string
		minInSync                   int
		want                        Outcome
	}{
		{"abc", "", "abc", "a", 2, Available},
		{"abc", "", "abc", "aa", 2, Available},
		{"abc", "", "abc", "ab", 1, NoMajority},
		{"abc", "", "abc", "a", 3, BelowMinISR},
		{"abc", "", "ab", "a", 1, NoMajority},
		{"abc", "", "ab", "c", 2, Available},
		{"abc", "", "abd", "a", 1, NoMajority},
		{"ab", "", "ab", "a", 1, NoMajority},
		{"a", "", "a", "b", 2, Available},
		{"abc", "cde", "abcde", "ad", 2, Available},
		{"abc", "cde", "abcde", "de", 1, NoMajority},
		{"abc", "cde", "abcde", "ab", 1, NoMajority},
		{"", "", "", "", 0, NoMajority},
	} {
		g := Group[byte]{[]byte(c.voters), []byte(c.joint), []byte(c.inSync), c.minInSync}
		if got := g.Without([]byte(c.lost)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
