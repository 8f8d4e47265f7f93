//go:build e2e

package bench

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

func most(v []float64) float64 { return slices.Max(v) }

// machineLoad is how many processes ran or waited for a CPU or a disk, over the last minute.
func machineLoad(t testing.TB) (load float64) {
	t.Helper()
	raw, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(string(raw), &load); err != nil {
		t.Fatal(err)
	}
	return load
}
