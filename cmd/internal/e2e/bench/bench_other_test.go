//go:build e2e && !linux

package bench

import (
	"errors"
	"testing"
	"time"
)

// Benchmarks need Linux. These functions let the package compile elsewhere.

func diskRate(string, int64, time.Duration) (float64, error) { return 0, errors.ErrUnsupported }

func diskUsage(string) (deviceUsage, bool) { return deviceUsage{}, false }

func fileSystem(string) string { return "unknown file system" }

func syncLatencies(string, int) ([]float64, error) { return nil, errors.ErrUnsupported }

func newDiskThrottle(t *testing.T, _ string, _, _ int) func(int) {
	t.Skip("cgroups need Linux")
	return nil
}

func dropCache(string) error { return errors.ErrUnsupported }

func cpuTime(int) (time.Duration, error) { return 0, errors.ErrUnsupported }
