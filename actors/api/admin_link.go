package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// bindLink returns the row of a call that the link actor beside the metadata leader serves.
func bindLink[Req, Resp any](call *extension.Call[Req, Resp]) *adminRow {
	return bind(call, func(c *Call, req *Req, reply respond[Resp]) { callLinks(c, call.Name, req, reply) })
}

// linkStatus needs no metadata leader in a cluster without links, since commands such as `topic list` call it.
func linkStatus(c *Call, req *admincall.LinkStatusRequest, reply respond[admincall.LinkStatusResponse]) {
	if req.Name == "" && !c.Image().HasLinkWork() {
		reply(&admincall.LinkStatusResponse{Links: []admincall.LinkInfo{}}, nil)
		return
	}
	callLinks(c, admincall.LinkStatus.Name, req, reply)
}

func callLinks[Req, Resp any](c *Call, name string, req *Req, reply respond[Resp]) {
	leader := c.Image().Nodes[c.View().Leader(wal.MetaGroup).Leader]
	switch err := c.Image().Require(cluster.Level4, "a cluster link"); {
	case leader == nil:
		reply(nil, extension.Errorf(kerror.NotController, "the cluster has no metadata leader; try again"))
	case err != nil:
		reply(nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error()))
	default:
		build := func(to message.ReplyTo) any { return link.NewCall(to, name, req) }
		c.AskWithin(link.CallTimeout, link.Address(c.Client.Node, leader.ID), build, controllerAnswer(leader, reply))
	}
}
