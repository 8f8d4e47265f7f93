package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// Figures is what chronik-bench prints.
type Figures struct {
	BatchesPerSec float64 `json:"batches_per_s"`
	MBPerSec      float64 `json:"mb_per_s"`
	TotalBytes    int64   `json:"total_bytes"`
	P50           float64 `json:"p50_ms"`
	P99           float64 `json:"p99_ms"`
	CPUPerGB      float64 `json:"cpu_s_per_gb"`
	RecordsPerSec float64 `json:"records_per_s"`
	CPUPerRecord  float64 `json:"cpu_us_per_record"`
	PeakRSS       int64   `json:"peak_rss_bytes"`

	ConsumedPerSec float64 `json:"consumed_records_per_s"` // by all consumers
}

func BenchBinary(t testing.TB) string {
	t.Helper()
	return Build(t, "chronik-bench")
}

// RunBench runs a mode of chronik-bench. pids are the broker's processes, whose CPU time and memory it measures.
func RunBench(t testing.TB, bench, mode, addr string, pids []int, args ...string) (f Figures, err error) {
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

func Sorted(v []float64) []float64 { return slices.Sorted(slices.Values(v)) }

func Median(v []float64) float64 { return Sorted(v)[len(v)/2] }
