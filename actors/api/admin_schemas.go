package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/schemaapi"
)

func callSchemaRegistry(c *Call, r *schemaapi.Request, reply respond[schemaapi.Response]) {
	caller := c.subject()
	caller.Action = admincall.SchemaRegistry.Name
	call := func(to message.ReplyTo) any { return &registrycall.Call{ReplyTo: to, Caller: caller, Request: *r} }
	askWithin(c, registrycall.ReplyTimeout, c.Client.Node.Registry, call, func(got *registrycall.CallReply, ok bool) {
		if ok {
			reply(&got.Response, nil)
		} else {
			reply(new(registrycall.ErrTimeout.Response()), nil)
		}
	})
}
