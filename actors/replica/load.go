package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/replicaload"
)

// reportSize publishes the replica's size after a message that may have changed it. Appends show at the next tick.
func (r *Replica) reportSize(m any) {
	switch m.(type) {
	case *message.StopReplica:
		r.o.Node.Loads.SetSize(r.o.Group, replicaload.Gone)
	case *message.Tick, *message.SegmentWritten, *message.SegmentsCleaned, *actor.Started:
		if r.o.Node.Loads == nil || r.closing {
			return
		}
		size := r.flush.waiting.bytes
		for i := range r.log.segments {
			size += r.log.segments[i].Bytes
		}
		r.o.Node.Loads.SetSize(r.o.Group, size)
	}
}
