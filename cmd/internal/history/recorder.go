package history

import (
	"slices"
	"sync"
	"time"
)

// Recorder collects the operations of concurrent clients.
type Recorder struct {
	began time.Time
	mu    sync.Mutex
	ops   []Op
}

// NewRecorder returns a Recorder whose clock starts now.
func NewRecorder() *Recorder { return &Recorder{began: time.Now()} }

// Now returns the time since the start of the history in nanoseconds.
func (r *Recorder) Now() int64 { return int64(time.Since(r.began)) + 1 }

// Add records an operation that has just ended. It sets Index and Ended.
func (r *Recorder) Add(op Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.Index, op.Ended = len(r.ops), r.Now()
	r.ops = append(r.ops, op)
}

// Ops returns the history so far.
func (r *Recorder) Ops() []Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ops)
}
