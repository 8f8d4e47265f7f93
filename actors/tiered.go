package actors

import "sync/atomic"

// Tiered is what the leaders of a node's tiered partitions share. Each adds its own part to the figures.
type Tiered struct {
	// LagBytes and LagSegments count the sealed segments that wait for their upload.
	LagBytes, LagSegments atomic.Int64
	// Bytes is the size of the batches in the object store.
	Bytes atomic.Int64
}
