package transit

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
)

// Sizes are the thresholds below which the store does not pay. Zero is the default; simulations use small ones.
type Sizes struct {
	Object        int64 // replaces config.MinTransitObject
	PartitionRate int64 // replaces config.MinTransitRate
}

// Service is what the Packer and the links of a node share. It is safe for concurrent use.
type Service struct {
	minObject int64
	node      *actors.Node
	packer    *actor.PID
	counters  counters
	// open is set by the Packer while the node has enough traffic for the store.
	open    atomic.Bool
	failure atomic.Pointer[error] // the last error of a request, on this node or on a follower
}

// Start spawns the Packer. A node without an object store needs it too, to report why nothing is saved.
func Start(ctx actor.Context, node *actors.Node, sizes Sizes) *Service {
	node.MinTransitRate = cmp.Or(sizes.PartitionRate, config.MinTransitRate)
	s := &Service{node: node, counters: newCounters(node), minObject: cmp.Or(sizes.Object, config.MinTransitObject)}
	s.packer = ctx.Spawn(node.Runtime.Props(actors.KindTransit, func() actor.Actor { return newPacker(s) }))
	return s
}

func (s *Service) now() time.Duration { return s.node.Env.Clock.Monotonic() }

// buffer is pooled memory that counts in the node's share.
type buffer struct {
	env.Frame
	meter   *budget.Meter
	charged int64
}

// allocate returns a buffer of some size, or nil if it does not fit into the share together with extra bytes.
func (s *Service) allocate(size, extra int64) *buffer {
	meter := &s.node.Usage.Transit
	if meter.Used()+size+extra > s.node.Budget.Transit() {
		return nil
	}
	b := &buffer{Frame: s.node.Env.Buffer(int(size)), meter: meter}
	meter.Update(&b.charged, int64(cap(b.Payload))+extra)
	return b
}

func (b *buffer) free() {
	b.meter.Update(&b.charged, 0)
	if b.Free != nil {
		b.Free()
	}
}

const (
	firstPause, maxPause = 2 * time.Second, 5 * time.Minute
	// recoveredAfter is how long after a pause a fallback still doubles the next one.
	recoveredAfter = 10 * time.Second
)

// Pause keeps appends away from the store after a fallback. It grows while fallbacks repeat, since each attempt delays
// some appends, and stores some in vain. The zero value is not active.
type Pause struct {
	until   time.Duration
	backoff ask.Backoff
}

// Begin starts a pause at a monotonic time.
func (p *Pause) Begin(now time.Duration) {
	if now-p.until >= recoveredAfter {
		p.backoff.Reset()
	}
	p.until = now + p.backoff.Next(firstPause, maxPause)
}

// Active reports whether the pause lasts.
func (p *Pause) Active(now time.Duration) bool { return now < p.until }
