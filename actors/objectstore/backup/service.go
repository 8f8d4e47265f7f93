package backup

import (
	"context"
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	tickEvery = time.Second
	// stepTimeout is how long a node may be silent during an attempt, outside the hold.
	stepTimeout = 20 * time.Second
	// reconnectTimeout is how long it may be disconnected while it uploads.
	reconnectTimeout = 10 * time.Second
)

// step is what the coordinator asks of a worker.
type step string

const (
	stepBegin   step = "begin"
	stepHold    step = "hold"
	stepCapture step = "capture"
	stepRelease step = "release"
	stepUpload  step = "upload" // repeated every tick, and answered with the progress
	stepEnd     step = "end"    // has no answer
)

// frame is the body of a PeerBackup: a step, or with Answer its outcome.
type frame struct {
	Attempt uint64  `json:"Attempt"`
	Seq     int     `json:"Seq"`
	Step    step    `json:"Step,omitempty"`
	Answer  *answer `json:"Answer,omitempty"`

	Point  string              `json:"Point,omitempty"`
	Groups []wal.GroupID       `json:"Groups,omitempty"`
	Hold   time.Duration       `json:"Hold,omitempty"`
	Base   []restorepoint.Blob `json:"Base,omitempty"` // parts to build on; later rows replace earlier ones
	// Partial lets a capture or an upload go on without the partitions that fail. It needs feature level 4.
	Partial bool `json:"Partial,omitempty"`
	// Lost is message.Capture.Lost by the name of the partition. Older releases ignore it.
	Lost map[string][]int64 `json:"Lost,omitempty"`
}

type answer struct {
	Error string `json:"Error,omitempty"`
	// Of stepBegin, from a broker to a dedicated controller.
	Config *config.Recorded `json:"Config,omitempty"`
	// Of stepRelease.
	Held       time.Duration      `json:"Held,omitempty"`
	Committing []kafka.ProducerID `json:"Committing,omitempty"`
	// Of stepUpload. After an Error, Part has the partitions that succeeded.
	Running    bool               `json:"Running,omitempty"`
	Part       *restorepoint.Blob `json:"Part,omitempty"`
	Partitions int                `json:"Partitions,omitempty"`
	Bytes      int64              `json:"Bytes,omitempty"`
	Uploaded   int64              `json:"Uploaded,omitempty"`
	// Failed says why partitions have no row, if the upload was Partial.
	Failed map[wal.GroupID]string `json:"Failed,omitempty"`
}

// host is what the parts of the actor share.
type host struct {
	node    *actors.Node
	objects *objectstore.Client
	box     *ask.Box
	lastID  uint64
}

type service struct {
	*host
	worker      worker
	coordinator coordinatorState
}

// New returns the producer of a node's backup actor, which is to be spawned as Node.Backups.
func New(node *actors.Node, segments *segment.SegmentReader, planTopic restorepoint.TopicPlanner) func() actor.Actor {
	h := &host{node: node, objects: node.Env.Objects, box: node.NewBox(), lastID: coordinator.FirstToken(node)}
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
		m.Serve(ctx, peerlink.Backup.With(s.coordinator.call))
	case *message.PeerBackup:
		var f frame
		switch r := s.coordinator.run; {
		case json.Unmarshal(m.Body, &f) != nil:
		case f.Answer == nil:
			s.worker.handle(m.From, &f)
		case r != nil && r.cut != nil:
			r.cut.answered(m.From, &f)
		}
	case *message.PeerChanged:
		s.disconnected(m.Replica)
	}
}

// disconnected ends an attempt whose messages may have been lost, so that no transaction waits for them.
func (s *service) disconnected(peer wal.ReplicaID) {
	if share := s.worker.share; share != nil && share.from == peer && share.progress == nil {
		s.worker.end()
	}
	if r := s.coordinator.run; r != nil && r.cut != nil {
		r.cut.disconnected(peer)
	}
}

func (s *service) tick() {
	s.worker.tick()
	s.coordinator.tick()
}

func (h *host) now() time.Duration { return h.node.Env.Clock.Monotonic() }

// newID returns a number for a task, an attempt or its holds that no earlier process has used.
func (h *host) newID() uint64 {
	h.lastID++
	return h.lastID
}

// job runs work outside the actor, and then calls then within it.
func (h *host) job(lane objectstore.Lane, work func(context.Context) error, then func(error)) (cancel func()) {
	return h.objects.Go(lane, func(ctx context.Context) {
		err := work(ctx)
		h.box.Post(func() { then(err) })
	})
}

// persist repeats the requests of work that is under way until an outage has passed.
func persist(ctx context.Context, objects *objectstore.Client, requests func() error) error {
	return restorepoint.Retry(ctx, objects, restorepoint.LongOutage, requests)
}

// send reports whether there is a link to the node.
func (h *host) send(to wal.ReplicaID, f *frame) bool {
	ctx := h.box.Context()
	pid := ctx.Self()
	if to != h.node.Self() {
		pid = h.node.Link(to)
	}
	if pid != nil {
		ctx.Send(pid, &message.PeerBackup{From: h.node.Self(), Body: must.JSON(f)})
	}
	return pid != nil
}
