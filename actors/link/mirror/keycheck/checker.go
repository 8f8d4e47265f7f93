package keycheck

import (
	"context"
	"iter"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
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
	// UpTo is the last stable offset that both sides must have reached; otherwise no keys are compared.
	UpTo kafka.Offset
	// Source answers message.ReadSource.
	Source         *actor.PID
	BytesPerSecond int64 // 0: no limit
	Memory         int64
}

// Result answers a Job. If Difference and Err are unset and To >= Job.UpTo, the keys are equal below To.
type Result struct {
	message.Answered
	To         kafka.Offset
	Difference string
	Err        error
}

type checker struct {
	Job
	node *actors.Node
	box  *ask.Box

	resume  func() (struct{}, bool)
	stop    func()
	suspend func(struct{}) bool
}

// New returns the producer of an actor that takes one Job.
func New(node *actors.Node) func() actor.Actor {
	return func() actor.Actor { return &checker{node: node, box: node.NewBox(), stop: func() {}} }
}

// Receive implements actor.Actor.
func (c *checker) Receive(ctx actor.Context) {
	c.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *Job:
		c.Job = *m
		c.resume, c.stop = iter.Pull(c.run)
		c.resume()
	case *actor.Stopping:
		c.box.Close()
		c.stop()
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
	c.Send(c.box.Context(), &Result{Answered: message.Answered{Token: c.Token}, To: kafka.Offset(got.To), Difference: got.Difference, Err: err})
}

// await suspends the coroutine until a callback resumes it.
func (c *checker) await() error {
	if !c.suspend(struct{}{}) {
		return context.Canceled
	}
	return nil
}

func (c *checker) sleep(d time.Duration) error {
	c.box.After(d, func() { c.resume() })
	return c.await()
}

// request is ask.For that waits for the reply. to may be nil.
func request[R message.Reply, Q any](c *checker, to *actor.PID, build func(message.ReplyTo) Q) (reply R, err error) {
	ask.For(c.box, to, message.ReadSourceTimeout, build, func(r R, failure error) {
		reply = r
		if failure != nil {
			err = errTimeout
		}
		c.resume()
	})
	if canceled := c.await(); canceled != nil {
		return reply, canceled
	}
	return reply, err
}
