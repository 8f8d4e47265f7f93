package protocol

import (
	"fmt"
	"strings"
	"testing"
)

// TestPattern: whatever fits into a request without repetitions can be compiled, and nothing costs much.
func TestPattern(t *testing.T) {
	for _, c := range []struct {
		pattern string
		ok      bool
	}{
		{`orders-.*|payments_[0-9]{1,3}`, true},
		{strings.Repeat("a-topic-with-a-long-name|", 1300), true},
		{strings.Repeat("x", 32_767), true},
		{`(x{30}){30}`, true},
		{`(`, false},
		{strings.Repeat("x{1000}", 3000), false},
		{strings.Repeat("(ab?){0,900}", 100), false},
		{strings.Repeat("x{1000,}", 60), false},
	} {
		if re, err := Pattern(c.pattern); (err == nil) != c.ok || (re != nil) != c.ok {
			t.Errorf("%.40q: %v", c.pattern, err)
		}
	}
}

func TestPatternsThatMatchSlowlyAreRefused(t *testing.T) {
	list := func(format string, n int) string {
		parts := make([]string, n)
		for i := range parts {
			parts[i] = fmt.Sprintf(format, i*7919)
		}
		return strings.Join(parts, "|")
	}
	for pattern, ok := range map[string]bool{
		`[a-zA-Z0-9._-]{1,249}`:              true,
		`(?i)(prod|test)\..*\.(v\d+)?`:       true,
		list(`team-%d\..*`, 1500):            true,
		list(`.*\.orders-%d\..*`, 100):       true,
		"(" + list(`app%d`, 1500) + ")-.*":   true,
		strings.Repeat(`(.?){1000}`, 12):     false,
		`(.?){1000}`:                         false,
		strings.Repeat(`.?`, 16_000):         false,
		strings.Repeat(`.*`, 1000):           false,
		`.*` + strings.Repeat(`[ab]`, 5_000): false,
		list(`.*a.*%d.*`, 1000):              false,
	} {
		if _, err := Pattern(pattern); (err == nil) != ok {
			t.Errorf("%.40q: %v", pattern, err)
		}
	}
}

func TestPatternMatchesWholeNames(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{`a|ab`, "ab", true}, {`a|b`, "ab", false}, {`a.*?`, "abc", true}, {`b`, "abc", false},
		{`\Qa.b`, "a.b", true}, {`\Qa.b`, "axb", false}, {`(?i)A`, "a", true}, {`(?m)a$`, "a\nb", false},
	} {
		if re, err := Pattern(c.pattern); err != nil || re.MatchString(c.name) != c.want {
			t.Errorf("%q on %q: want %v, error %v", c.pattern, c.name, c.want, err)
		}
	}
}
