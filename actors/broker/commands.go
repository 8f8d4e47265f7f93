package broker

import (
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
)

// commands sends the broker's requests to the metadata replica. Their tokens tell whose a reply is.
type commands struct {
	node  *actors.Node
	token uint64
}

// nextToken returns the token for the next request.
func (cs *commands) nextToken() uint64 {
	cs.token++
	return cs.token
}

// command gives the metadata log a command, which ends at the deadline. The MetaCommandReply has the newest token.
func (cs *commands) command(ctx actor.Context, kind message.CommandKind, what any, within time.Duration) {
	body, err := json.Marshal(what)
	if err != nil {
		panic("BUG: a command does not encode: " + err.Error())
	}
	ctx.Send(cs.node.Metadata(), &message.MetaCommand{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: cs.token}, Kind: kind, Body: body,
		Deadline: cs.node.Env.Clock.Now().Add(within)})
}
