package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// figures is what chronik-bench prints.
type figures struct {
	BatchesPerSec float64 `json:"batches_per_s"`
	MBPerSec      float64 `json:"mb_per_s"`
	TotalBytes    int64   `json:"total_bytes"`
	P50           float64 `json:"p50_ms"`
	P99           float64 `json:"p99_ms"`
	CPUPerGB      float64 `json:"cpu_s_per_gb"`
	PeakRSS       int64   `json:"peak_rss_bytes"`
}

func benchBinary(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "chronik-bench")
	if out, err := exec.Command("go", "build", "-o", path, "chronik/cmd/chronik-bench").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// runBench runs a mode of chronik-bench. pids are the broker's processes, whose CPU time and memory it measures.
func runBench(t testing.TB, bench, mode, addr string, pids []int, args ...string) (f figures, err error) {
	t.Helper()
	line := []string{mode, "--bootstrap", addr}
	for _, pid := range pids {
		line = append(line, "--pid", fmt.Sprint(pid))
	}
	line = append(line, args...)
	out, err := Run(t, 10*time.Minute, "", bench, line...)
	if err == nil {
		err = json.Unmarshal([]byte(out), &f)
	}
	if err != nil {
		err = fmt.Errorf("chronik-bench %s: %w\n%s", strings.Join(line, " "), err, out)
	}
	return f, err
}

func sorted(v []float64) []float64 { return slices.Sorted(slices.Values(v)) }
func median(v []float64) float64   { return sorted(v)[len(v)/2] }
func most(v []float64) float64     { return slices.Max(v) }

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
