package actors

import (
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// Tiered is what the leaders of a node's tiered partitions share. Each adds its own part to the figures.
type Tiered struct {
	// Uploader takes message.TierTask. It is nil if the node has no object store.
	Uploader *actor.PID
	// LagBytes and LagSegments count the sealed segments that wait for their upload.
	LagBytes, LagSegments atomic.Int64
	// Bytes is the size of the batches in the object store.
	Bytes atomic.Int64
}
