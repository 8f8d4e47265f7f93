package validation

import (
	"bytes"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/registry"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

// Producer is the sender of a request.
type Producer struct {
	Principal, ClientID, Host string
	// Charge counts a worker's time against the producer's quota. It runs on that worker.
	Charge func(time.Duration)
}

// Batch is a batch that has passed batch.Validate.
type Batch struct {
	Rules
	TopicID kafka.TopicID
	Raw     []byte
	Count   int // of records
}

// Check asks for verdicts on one or more batches of the same mode. They must not change until Free is called.
type Check struct {
	message.ReplyTo
	Producer
	Batches []Batch
	Free    func()

	skipped bool // there was no memory for a copy
}

// CheckReply answers Check, in the order of its batches.
type CheckReply struct {
	message.Answered
	Verdicts []Verdict
}

// Describe asks for the violations of a topic.
type Describe struct {
	message.ReplyTo
	Topic kafka.TopicID
}

// DescribeReply answers Describe.
type DescribeReply struct {
	message.Answered
	schemaapi.Violations
}

// Service is what connections need of a node's validator. It is safe for concurrent use.
type Service struct {
	Validator *actor.PID

	cached cache
	budget budget.Budget
	copies budget.Pool
}

// Start spawns the validator.
func Start(ctx actor.Context, node *actors.Node, schemas *registry.Service) *Service {
	s := &Service{cached: schemas.Cached, budget: node.Budget}
	v := newValidator(node, s.cached)
	s.Validator = ctx.Spawn(node.Runtime.Props(actors.KindValidator, func() actor.Actor { return v }))
	return s
}

// NewScreen returns a Screen for one connection.
func (s *Service) NewScreen() *Screen { return newScreen(s.cached) }

// jobBytes is about the memory of a job without its batch.
const jobBytes = 1 << 10

// Report returns a Check for report mode, which works on a copy of the batch and gets no reply. Without memory for the copy,
// the batch counts as unchecked.
func (s *Service) Report(user string, p Producer, b Batch) *Check {
	size := int64(jobBytes + len(p.ClientID) + len(b.Raw))
	if !s.copies.Overdraw(user, size, s.budget.ValidationCopies()) {
		b.Raw = nil
		return &Check{Producer: p, Batches: []Batch{b}, Free: func() {}, skipped: true}
	}
	b.Raw = bytes.Clone(b.Raw)
	return &Check{Producer: p, Batches: []Batch{b}, Free: func() { s.copies.Add(user, -size) }}
}
