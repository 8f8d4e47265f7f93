package limit

import (
	"errors"
	"fmt"
)

const (
	Size       = 1 << 20 // bytes of one definition
	TotalSize  = 4 << 20 // bytes of a definition and all that it references
	References = 256     // direct and indirect
	Name       = 512     // bytes of a qualified name
	Depth      = 100     // nesting of a binary payload or of Protobuf text
	JSONDepth  = 400     // nesting of JSON; an optional Avro record takes four levels
	JSONValues = 1 << 19 // values in a JSON document
	Recursion  = 2000    // depth of a walk that follows references
	Comparison = 1 << 21 // steps of a compatibility check
)

// ErrExceeded marks every error that a bound causes.
var ErrExceeded = errors.New("too large")

// Exceeded returns an ErrExceeded with details.
func Exceeded(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrExceeded, fmt.Sprintf(format, args...))
}

// Work bounds the steps and the recursion of one operation. Once exhausted, it stays so.
type Work struct {
	Steps int
	depth int
}

// Spend takes n steps, and reports whether they were available.
func (w *Work) Spend(n int) bool {
	w.Steps -= n
	return w.Steps >= 0
}

// Enter takes n steps and one level of recursion. If it returns true, the caller must call Leave.
func (w *Work) Enter(n int) bool {
	if w.depth >= Recursion {
		w.Exhaust()
	}
	if !w.Spend(n) {
		return false
	}
	w.depth++
	return true
}

// Leave ends the level that Enter began.
func (w *Work) Leave() { w.depth-- }

// Exhaust gives up the remaining steps.
func (w *Work) Exhaust() { w.Steps = -1 }

// Exhausted reports whether the operation was cut short, so that its result is void.
func (w *Work) Exhausted() bool { return w.Steps < 0 }
