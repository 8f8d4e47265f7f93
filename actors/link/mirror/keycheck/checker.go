package keycheck

import (
	"context"
	"iter"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/link/logdiff"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Job names a partition that this node leads.
type Job struct {
	message.ReplyTo
	Topic     string
	Partition int32
	Group     wal.GroupID
	Epoch     kafka.LeaderEpoch
	// UpTo must be stable on both sides, or else nothing is compared.
	UpTo kafka.Offset
	// Source answers message.ReadSource.
	Source         *actor.PID
	BytesPerSecond int64 // 0: no limit
	Memory         int64
}

// Result answers a Job. Without Difference and Err, the keys are equal below To, provided that it has reached Job.UpTo.
type Result struct {
	message.Answered
	To         kafka.Offset
	Difference string
	Err        error
}

// timedOut is the reply to a request that got none.
type timedOut struct{ token uint64 }

type checker struct {
	Job
	node *actors.Node
	ctx  actor.Context

	resume  func() (struct{}, bool)
	stop    func()
	suspend func(struct{}) bool
	request uint64 // the token that the coroutine waits for
}

// New returns the producer of the actor for a job.
func New(node *actors.Node, job Job) func() actor.Actor {
	return func() actor.Actor { return &checker{Job: job, node: node} }
}

// Receive implements actor.Actor.
func (c *checker) Receive(ctx actor.Context) {
	c.ctx = ctx
	var token uint64
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.resume, c.stop = iter.Pull(c.run)
		c.resume()
	case *actor.Stopping:
		c.stop()
	case *timedOut:
		token = m.token
	case *message.ReadSourceReply:
		token = m.Token
	case *message.FetchReply:
		token = m.Token
	case *message.ColdRead:
		token = m.Token
	case *message.RemoteReady:
		token = m.Token
	}
	if token != 0 && token == c.request {
		c.resume()
	}
}

func (c *checker) run(suspend func(struct{}) bool) {
	c.suspend = suspend
	var got logdiff.Result
	var err error
	// A tombstone that expires between two reads looks like a difference once.
	for range 2 {
		got, err = logdiff.CompareKeys(context.Background(), c.retrying("source", c.readSource),
			c.retrying("mirror", c.readMirror), int64(c.UpTo), c.Memory)
		if got.Difference == "" {
			break
		}
	}
	c.Send(c.ctx, &Result{Answered: message.Answered{Token: c.Token}, To: kafka.Offset(got.To), Difference: got.Difference, Err: err})
}

// next returns the address for the reply to the next request.
func (c *checker) next() message.ReplyTo {
	c.request++
	return message.ReplyTo{PID: c.ctx.Self(), Token: c.request}
}

// await suspends the coroutine until the latest request has a reply, which is then the actor's message.
func (c *checker) await(timeout time.Duration) error {
	root, self, token := c.node.Runtime.System.Root, c.ctx.Self(), c.request
	cancel := c.node.Env.Clock.After(timeout, func() { root.Send(self, &timedOut{token}) })
	defer cancel()
	if !c.suspend(struct{}{}) {
		return context.Canceled
	}
	return nil
}

func (c *checker) sleep(d time.Duration) error {
	c.next()
	return c.await(d)
}

// ask sends a request that was addressed with next, and waits for the reply. to may be nil.
func ask[Reply any](c *checker, to *actor.PID, request any) (*Reply, error) {
	if to != nil {
		c.ctx.Send(to, request)
	}
	if err := c.await(message.ReadSourceTimeout); err != nil {
		return nil, err
	}
	if reply, ok := c.ctx.Message().(*Reply); ok {
		return reply, nil
	}
	return nil, errTimeout
}
