package pace

import "testing"

// failures counts what is reported to it.
type failures struct {
	testing.TB
	n int
}

func (f *failures) Helper()               { f.TB.Helper() }
func (f *failures) Fatalf(string, ...any) { f.n++ }

// TestCheck: work within its limit passes. Work beyond it is ended and fails, as does work that is not counted.
func TestCheck(t *testing.T) {
	t.Setenv(instrumented, "1")
	for name, c := range map[string]struct {
		work     func()
		failures int
	}{
		"at the limit": {func() { Steps(10) }, 0},
		"one more":     {func() { Elements(make([]int, 11)) }, 1},
		"not counted":  {func() {}, 1},
		"endless": {func() {
			for {
				Steps(1)
			}
		}, 1},
	} {
		f := &failures{TB: t}
		Check(f, name, 10, c.work)
		if f.n != c.failures {
			t.Errorf("%s: %d failures, want %d", name, f.n, c.failures)
		}
	}
}
