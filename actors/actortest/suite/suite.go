package suite

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// Variable is the environment variable that selects suites: a comma-separated list of names, or "all".
const Variable = "CHRONIK_SUITE"

// Name identifies a suite.
type Name string

const (
	// Quick tests need only Go. They run when Variable is not set.
	Quick Name = "quick"
	// Integration tests need outside clients, root, several processes or more than a second. CI runs them.
	Integration Name = "integration"
	// Extended tests take too long for CI. `task verify` runs them.
	Extended Name = "extended"
	// Benchmark tests measure time or throughput, and need a quiet machine.
	Benchmark Name = "benchmark"
)

var all = []Name{Quick, Integration, Extended, Benchmark}

// Require skips the test unless its suite is selected.
func Require(t testing.TB, name Name) {
	t.Helper()
	if !Selected(t, name) {
		t.Skipf("set %s=%s to run this test", Variable, name)
	}
}

// Selected reports whether a suite is selected.
func Selected(t testing.TB, name Name) bool {
	t.Helper()
	names, err := parse(os.Getenv(Variable))
	if err != nil {
		t.Fatal(err)
	}
	return slices.Contains(names, name)
}

// Timed reports whether a test may fail on a measured time or rate. It may not in the suites that CI runs,
// whose verdict must not depend on how busy the machine is.
func Timed(t testing.TB) bool {
	t.Helper()
	return Full(t) || Selected(t, Benchmark)
}

// Alone marks a test whose times or memory can be judged only on an idle machine; `task verify` runs nothing beside
// it. Call it in the test function itself. While times are not judged, the test runs in parallel.
func Alone(t *testing.T) {
	t.Helper()
	if !Timed(t) {
		t.Parallel()
		return
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("this test needs the machine alone; run it with go test -p 1, and nothing beside it")
		}
	})
}

// CountsAllocations skips a test under the race detector; see Race.
func CountsAllocations(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip("builds with the race detector allocate more")
	}
}

func parse(value string) ([]Name, error) {
	switch strings.TrimSpace(value) {
	case "":
		return []Name{Quick}, nil
	case "all":
		return all, nil
	}
	var names []Name
	for word := range strings.SplitSeq(value, ",") {
		name := Name(strings.TrimSpace(word))
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("%s: unknown suite %q; use all, or any of %v", Variable, word, all)
		}
		names = append(names, name)
	}
	return names, nil
}
