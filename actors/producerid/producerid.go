package producerid

import (
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// blockSize is how many ids are requested at a time, as in Apache Kafka.
	blockSize = 1000
	// maxWaiting limits the requests that wait for a block. Others are refused, and clients retry.
	maxWaiting = 10_000
	patience   = 5 * time.Second
)

type allocator struct {
	node      *actors.Node
	box       *ask.Box
	next, end kafka.ProducerID
	waiting   []message.ReplyTo
	asking    ask.Handle
}

// New returns the function that creates the node's producer id actor.
func New(node *actors.Node) func() actor.Actor {
	return func() actor.Actor { return &allocator{node: node, box: node.NewBox()} }
}

// Receive implements actor.Actor.
func (a *allocator) Receive(ctx actor.Context) {
	if a.box.Receive(ctx) {
		return
	}
	if m, ok := ctx.Message().(*message.AllocateProducerID); ok {
		a.allocate(ctx, m.ReplyTo)
	}
}

func (a *allocator) allocate(ctx actor.Context, to message.ReplyTo) {
	switch {
	case a.next < a.end && a.next >= a.node.View.Image().ProducerSkip.To: // a link's source may use earlier ids
		a.give(ctx, to)
	case len(a.waiting) >= maxWaiting, a.node.Metadata() == nil:
		refuse(ctx, to, kerror.CoordinatorLoadInProgress)
	default:
		a.waiting = append(a.waiting, to)
		if !a.asking.Pending() {
			a.asking = ask.Propose(a.box, message.CmdAllocateProducer, message.AllocateProducers{Count: blockSize}, patience, a.block)
		}
	}
}

func (a *allocator) give(ctx actor.Context, to message.ReplyTo) {
	to.Send(ctx, &message.AllocateProducerIDReply{Answered: message.Answered{Token: to.Token}, ID: a.next})
	a.next++
}

func refuse(ctx actor.Context, to message.ReplyTo, code kerror.Code) {
	to.Send(ctx, &message.AllocateProducerIDReply{Answered: message.Answered{Token: to.Token}, Reason: code})
}

// block answers the waiting requests from a new block. If there is none, it refuses them, and clients
// retry.
func (a *allocator) block(body json.RawMessage, err error) {
	ctx, waiting := a.box.Context(), a.waiting
	a.waiting = nil
	var b message.ProducerBlock
	if err != nil || json.Unmarshal(body, &b) != nil || b.Count <= 0 {
		for _, to := range waiting {
			refuse(ctx, to, kerror.CoordinatorLoadInProgress)
		}
		return
	}
	a.next, a.end = kafka.ProducerID(b.First), kafka.ProducerID(b.First)+kafka.ProducerID(b.Count)
	for _, to := range waiting {
		a.allocate(ctx, to)
	}
}
