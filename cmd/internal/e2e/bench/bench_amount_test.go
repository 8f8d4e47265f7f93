//go:build e2e

package bench

import (
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestLoadToolFixedAmount checks that chronik-bench reads back exactly the bytes that it says it produced.
func TestLoadToolFixedAmount(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	bench, n := e2e.BenchBinary(t), e2e.StartStandalone(t)
	run := func(line string) (e2e.Figures, error) {
		args := strings.Fields(line)
		return e2e.RunBench(t, bench, args[0], n.Addr, nil, args[1:]...)
	}
	const amount, slack = 20_000_000, 4 * 17_000 // each connection rounds up to a whole batch
	produced, err := run("produce --partitions 4 --connections 4 --bytes 20000000")
	if err != nil || produced.TotalBytes < amount || produced.TotalBytes > amount+slack {
		t.Fatalf("produced %+v, %v", produced, err)
	}
	for line, want := range map[string]int64{
		"consume --once":                    produced.TotalBytes,
		"consume --once --only-partition 2": produced.TotalBytes / 4,
	} {
		// A rate over the time limit of an hour, rather than over the run, would be below 0.01 MB/s.
		if f, err := run(line); err != nil || f.TotalBytes != want || f.MBPerSec < 0.01 {
			t.Errorf("%s: %+v, %v; want %d bytes", line, f, err, want)
		}
	}
	for line, want := range map[string]string{
		"produce --bytes 0":              "must be positive",
		"produce --bytes 9 --warm-up 1s": "must be 0",
		"consume --once --from end":      "requires --from start",
		"consume --only-partition 4":     "has partitions 0 to 3",
	} {
		if _, err := run(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", line, err, want)
		}
	}
}
