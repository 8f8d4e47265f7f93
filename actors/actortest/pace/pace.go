package pace

import (
	"math/bits"
	"os"
	"reflect"
	"sync/atomic"
	"testing"
)

// instrumented is the environment variable that TestGuards sets.
const instrumented = "CHRONIK_PACE"

var (
	counting atomic.Bool
	left     atomic.Int64
)

// exhausted is the panic that ends work at its limit, since quadratic work could take hours.
type exhausted struct{}

// Check calls f once. Under TestGuards, it fails the test if that takes more than limit steps. what is the work's
// name, and begins the message.
func Check(t testing.TB, what string, limit int64, f func()) {
	t.Helper()
	if os.Getenv(instrumented) == "" {
		f()
		return
	}
	switch steps := count(limit, f); {
	case steps > limit:
		t.Fatalf("%s takes more than %d steps", what, limit)
	case steps == 0:
		t.Fatalf("%s ran no instrumented code", what)
	default:
		t.Logf("%s: %d of %d steps", what, steps, limit)
	}
}

func count(limit int64, f func()) (steps int64) {
	left.Store(limit)
	counting.Store(true)
	defer func() {
		counting.Store(false)
		steps = limit - left.Load()
		if r := recover(); r != nil && r != (exhausted{}) {
			panic(r)
		}
	}()
	f()
	return
}

// Steps counts n steps and returns n. Only instrumented code calls it.
func Steps(n int) int {
	if counting.Load() && left.Add(-int64(n)) < 0 {
		panic(exhausted{})
	}
	return n
}

// Elements counts a step for each element of a slice, map or string, and returns it. Only instrumented code calls it.
func Elements[T any](v T) T {
	Steps(reflect.ValueOf(v).Len())
	return v
}

// Sorting counts the n log n steps of sorting a slice, and returns it. Only instrumented code calls it.
func Sorting[S ~[]E, E any](s S) S {
	Steps(len(s) * bits.Len(uint(len(s))))
	return s
}
