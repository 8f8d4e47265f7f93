package api

import (
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func readLinkSource(c *Call, r *message.LinkReadRequest, reply respond[message.LogChunk]) {
	ask := func(to message.ReplyTo) any { return &message.ReadSource{ReplyTo: to, LinkReadRequest: *r} }
	askWithin(c, message.ReadSourceTimeout, c.Client.Node.Mirrors, ask, func(got *message.ReadSourceReply, ok bool) {
		if ok {
			reply(got.Chunk, got.Err)
		} else {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the source did not answer in time"))
		}
	})
}
