package metric

import (
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/VictoriaMetrics/metrics"
)

func TestEscape(t *testing.T) {
	for value, want := range map[string]string{
		"orders-1.é 日本": "orders-1.é 日本", `a"b\c`: `a\"b\\c`, "a\nb": `a\nb`,
		"a\rb": `a\\x0db`, `a\x0db`: `a\\x5cx0db`,
		"\x1b[2J": `\\x1b[2J`, "\xff": `\\xff`, "\u202e": `\\xe2\\x80\\xae`,
		strings.Repeat("t", maxValue): strings.Repeat("t", maxValue),
	} {
		if got := Escape(value); got != want {
			t.Errorf("Escape(%q) = %s, want %s", value, got, want)
		}
	}
}

// TestEscapeIsSafeAndInjective checks random values against the grammar of the text format.
func TestEscapeIsSafeAndInjective(t *testing.T) {
	grammar := regexp.MustCompile(`^(?:[^"\\\n]|\\["\\n])*$`)
	pieces := []string{`\`, "x", "0d", "5c", "..", "\r", "\n", "n", `"`, "\xff", "\ufffd", "\x00", "\u009b", "é", "}",
		strings.Repeat("a", maxValue-1)}
	random, seen := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	for range 5000 {
		value := ""
		for range random.IntN(6) {
			value += pieces[random.IntN(len(pieces))]
		}
		got := Escape(value)
		if !grammar.MatchString(got) || !utf8.ValidString(got) || strings.ContainsFunc(got, unicode.IsControl) ||
			len(got) > maxValue+64 || metrics.ValidateMetric(Name("m", "l", value)) != nil {
			t.Fatalf("Escape(%q) = %q", value, got)
		}
		if other, ok := seen[got]; ok && other != value {
			t.Fatalf("%q and %q both become %s", value, other, got)
		}
		seen[got] = value
	}
}

func render(t *testing.T, p *Page) string {
	t.Helper()
	var out strings.Builder
	if n, err := p.WriteTo(&out); err != nil || n != int64(out.Len()) {
		t.Fatalf("wrote %d of %d bytes: %v", n, out.Len(), err)
	}
	return out.String()
}

func TestPageGroupsFamilies(t *testing.T) {
	const input = `kafka_client_a_sum 1
chronik_mailbox_depth{kind="a"} 1
chronik_mailbox_depth_max{kind="a"} 2
# HELP go_gc_seconds
# TYPE go_gc_seconds summary
go_gc_seconds_count 4
chronik_mailbox_depth{kind="b"} 3
`
	const want = `# HELP chronik_mailbox_depth Messages queued for all actors of a kind.
# TYPE chronik_mailbox_depth gauge
chronik_mailbox_depth{kind="a"} 1
chronik_mailbox_depth{kind="b"} 3
# HELP chronik_mailbox_depth_max Highest value of chronik_mailbox_depth so far.
# TYPE chronik_mailbox_depth_max gauge
chronik_mailbox_depth_max{kind="a"} 2
# HELP go_gc_seconds Go runtime statistic: gc seconds.
# TYPE go_gc_seconds summary
go_gc_seconds_count 4
# HELP kafka_client_a_sum Pushed by a client: a sum.
# TYPE kafka_client_a_sum untyped
kafka_client_a_sum 1
`
	for split := range len(input) {
		var p Page
		_, _ = p.Write([]byte(input[:split]))
		_, _ = p.Write([]byte(input[split:]))
		if got := render(t, &p); got != want {
			t.Fatalf("split at %d:\n%s", split, got)
		}
	}
}

func TestLatencyIsPrometheusHistogram(t *testing.T) {
	set := metrics.NewSet()
	NewLatency(set, Name("chronik_request_seconds", "api", "Unused"))
	l := NewLatency(set, Name("chronik_request_seconds", "api", "Fetch"))
	l.Observe(3 * time.Millisecond)
	l.Observe(time.Minute)
	var p Page
	set.WritePrometheus(&p)
	got := render(t, &p)
	for le, count := range map[string]int{"0.0025": 0, "0.005": 1, "30": 1, "+Inf": 2} {
		want := Name("chronik_request_seconds_bucket", "api", "Fetch", "le", le) + " " + strconv.Itoa(count) + "\n"
		if !strings.Contains(got, want) {
			t.Errorf("missing: %s", want)
		}
	}
	if strings.Count(got, "# TYPE") != 1 || !strings.Contains(got, "# TYPE chronik_request_seconds histogram\n") ||
		strings.Contains(got, "Unused") {
		t.Error(got)
	}
}
