package suite

import (
	"os"
	"runtime/debug"
	"strconv"
	"testing"
	"time"
)

// Full reports whether tests run at full size: with the Extended suite, unless go test has the flag -short.
func Full(t testing.TB) bool {
	t.Helper()
	return Selected(t, Extended) && !testing.Short()
}

// Size returns full if tests run at full size, and short otherwise.
func Size[T any](t testing.TB, short, full T) T {
	t.Helper()
	if Full(t) {
		return full
	}
	return short
}

// Count is Size for a test's number of seeds, faults or partitions, which CHRONIK_COUNT overrides.
func Count(t testing.TB, short, full int) int {
	t.Helper()
	return number(t, "CHRONIK_COUNT", Size(t, short, full))
}

var newSeed = int(time.Now().UnixMilli())

// Seed returns CHRONIK_SEED, or else a new seed at full size, and 1 otherwise.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := number(t, "CHRONIK_SEED", Size(t, 1, newSeed))
	t.Logf("CHRONIK_SEED=%d", seed)
	return uint64(seed)
}

// Seeds runs a subtest for each of Count seeds from Seed on, and returns how many ran. A panic fails only its seed.
func Seeds(t *testing.T, short, full int, run func(t *testing.T, seed uint64)) (ran int) {
	t.Helper()
	first := Seed(t)
	for i := range uint64(Count(t, short, full)) {
		t.Run(strconv.FormatUint(first+i, 10), func(t *testing.T) {
			defer func() {
				if r := recover(); r != nil {
					t.Errorf("panic: %v\n%s", r, debug.Stack())
				}
				if t.Failed() {
					t.Logf("repeat with CHRONIK_SEED=%d CHRONIK_COUNT=1", first+i)
				}
			}()
			ran++
			run(t, first+i)
		})
	}
	return ran
}

func number(t testing.TB, variable string, unset int) int {
	t.Helper()
	value := os.Getenv(variable)
	if value == "" {
		return unset
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q is not a positive integer", variable, value)
	}
	return n
}
