package process

import (
	"runtime"
	"runtime/metrics"
)

// Heap implements env.Heap. It has one owner.
type Heap struct{ sample [1]metrics.Sample }

// Live implements env.Heap.
func (h *Heap) Live() int64 {
	h.sample[0].Name = "/gc/heap/live:bytes"
	metrics.Read(h.sample[:])
	return int64(h.sample[0].Value.Uint64())
}

// Collect implements env.Heap.
func (*Heap) Collect() { go runtime.GC() }
