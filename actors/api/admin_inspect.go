package api

import (
	"encoding/json"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// inspect passes a query of the console to the inspector.
func inspect(c *Call, query *json.RawMessage, reply respond[json.RawMessage]) {
	inspector := c.Client.Node.Inspector.Load()
	if inspector == nil {
		reply(nil, extension.Errorf(kerror.UnsupportedVersion, "the console is off"))
		return
	}
	ask := func(to message.ReplyTo) any { return &message.Inspect{ReplyTo: to, Query: *query} }
	askFor(c, inspector, ask, func(r *message.InspectReply, ok bool) {
		if ok {
			reply(new(json.RawMessage(r.Answer)), nil)
		} else {
			reply(nil, extension.ErrorFor(kerror.RequestTimedOut, ""))
		}
	})
}

func releaseName(c *Call, _ *extension.None, reply respond[string]) {
	reply(&c.Client.Node.Release, nil)
}

// groupWhy leaves the response to the groups' coordinators, which get the Kafka request with its tag.
func groupWhy(_ *Call, _ *[]string, reply respond[[]message.Flight]) { reply(nil, nil) }
