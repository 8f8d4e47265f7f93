package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/link/linkverify"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func readLinkSource(c *Call, r *admincall.LinkReadRequest, reply respond[admincall.LogChunk]) {
	ask := func(to message.ReplyTo) any { return &linkverify.Read{ReplyTo: to, LinkReadRequest: *r} }
	c.AskWithin(linkverify.Timeout, c.Client.Node.Mirrors, ask, func(answer any) {
		if got, ok := answer.(*linkverify.ReadReply); ok {
			reply(got.Chunk, got.Err)
		} else {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the source did not answer in time"))
		}
	})
}
