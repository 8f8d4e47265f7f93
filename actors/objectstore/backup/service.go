package backup

import (
	"context"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/peerlink"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	tickEvery = time.Second
	// stepTimeout is how long a node may be silent during an attempt, outside the hold.
	stepTimeout = 20 * time.Second
	// reconnectTimeout is how long a node may be disconnected while it uploads.
	reconnectTimeout = 10 * time.Second
)

// The steps that the coordinator asks of a worker.
const (
	stepBegin   = "begin"
	stepHold    = "hold"
	stepCapture = "capture"
	stepRelease = "release"
	stepUpload  = "upload" // repeated every tick, and answered with the progress
	stepEnd     = "end"    // has no answer
)

// host holds the dependencies that the worker and the coordinator share.
type host struct {
	node    *actors.Node
	objects *objectstore.Client
	box     *ask.Box
	lastID  uint64 // seeded from the clock, so that ids differ from those of an earlier process
}

type service struct {
	*host
	worker      worker
	coordinator coordinatorState
}

// New returns the producer of a node's backup actor, which is to be spawned as Node.Backups.
func New(node *actors.Node, segments *segment.SegmentReader, planTopic restorepoint.TopicPlanner) func() actor.Actor {
	h := &host{node: node, objects: node.Env.Objects, box: node.NewBox(), lastID: uint64(node.Env.Clock.Now().UnixNano())}
	s := &service{host: h, worker: worker{host: h, segments: segments}}
	s.coordinator.init(h)
	s.coordinator.planTopic = planTopic
	return func() actor.Actor { return s }
}

// Receive implements actor.Actor.
func (s *service) Receive(ctx actor.Context) {
	s.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.box.Every(tickEvery, s.tick)
	case *peerlink.Request:
		m.Serve(ctx, peerlink.Backup.With(s.coordinator.call),
			peerlink.BackupStep.With(func(f peerlink.BackupStepRequest, reply func(*peerlink.BackupStepResult, error)) {
				s.worker.handle(m.From, &f, reply)
			}))
	case *message.PeerChanged:
		s.disconnected(m.Replica)
	}
}

// disconnected ends an attempt whose messages may have been lost, so that no transaction waits for them.
func (s *service) disconnected(peer wal.ReplicaID) {
	if current := s.worker.current; current != nil && current.from == peer && current.progress == nil {
		s.worker.end()
	}
	if r := s.coordinator.run; r != nil && r.cut != nil {
		r.cut.disconnected(peer)
	}
}

func (s *service) tick() {
	s.worker.tick()
	s.worker.report()
	s.coordinator.tick()
	s.coordinator.reportVerifications()
}

func (h *host) now() time.Duration { return h.node.Env.Clock.Monotonic() }

// newID returns a number for a task, an attempt or its holds that no earlier process has used.
func (h *host) newID() uint64 {
	h.lastID++
	return h.lastID
}

// job runs work outside the actor, and passes its result to the callback then inside the actor.
func (h *host) job(lane objectstore.Lane, work func(context.Context) error, then func(error)) (cancel func()) {
	return h.objects.Go(lane, func(ctx context.Context) {
		err := work(ctx)
		h.box.Post(func() { then(err) })
	})
}

// withRetries retries requests for up to restorepoint.LongOutage.
func withRetries(ctx context.Context, objects *objectstore.Client, requests func() error) error {
	return restorepoint.Retry(ctx, objects, restorepoint.LongOutage, requests)
}
