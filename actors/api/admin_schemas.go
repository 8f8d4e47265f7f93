package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	schemas "chronik/actors/registry"
	"chronik/protocol/schemaapi"
)

func callSchemaRegistry(c *Call, r *schemaapi.Request, reply respond[schemaapi.Response]) {
	caller := c.subject()
	caller.Action = admincall.SchemaRegistry.Name
	call := func(to message.ReplyTo) any { return &schemas.Call{ReplyTo: to, Caller: caller, Request: *r} }
	c.AskWithin(schemas.ReplyTimeout, c.Client.Node.Registry, call, func(answer any) {
		if got, ok := answer.(*schemas.CallReply); ok {
			reply(&got.Response, nil)
		} else {
			reply(new(schemas.ErrTimeout.Response()), nil)
		}
	})
}
