package node

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/broker"
	"chronik/actors/message"
)

// ask sends a message to the broker actor from outside the actor system and waits for the reply.
func (n *server) ask(h *broker.Handle, build func(message.ReplyTo) any, patience time.Duration) (any, error) {
	future := actor.NewFuture(n.runtime.System, patience)
	n.runtime.System.Root.Send(h.Broker, build(message.ReplyTo{PID: future.PID()}))
	return future.Result()
}
