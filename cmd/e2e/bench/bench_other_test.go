//go:build !linux

package bench

import (
	"errors"
	"time"
)

// Benchmarks need Linux. These functions let the package compile elsewhere.

func diskRate(string, int64, time.Duration) (float64, error) { return 0, errors.ErrUnsupported }

func diskBusyTime(string) (time.Duration, bool) { return 0, false }

func dropCache(string) error { return errors.ErrUnsupported }
