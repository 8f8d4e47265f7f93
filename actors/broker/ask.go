package broker

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// Ask sends a message to the broker actor from outside the actor system and waits for the reply.
func (h *Handle) Ask(build func(message.ReplyTo) any, timeout time.Duration) (any, error) {
	future := actor.NewFuture(h.Node.Runtime.System, timeout)
	h.Node.Runtime.System.Root.Send(h.Broker, build(message.ReplyTo{PID: future.PID()}))
	return future.Result()
}
