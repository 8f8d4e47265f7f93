package api

import (
	"encoding/json"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/wal"
)

// bindLink returns the row of a call that is served by the link actor on the metadata leader's node.
func bindLink[Req, Resp any](call *extension.Call[Req, Resp]) *adminRow {
	return bind(call, func(c *Call, req *Req, reply respond[Resp]) { callLinks(c, call.Name, req, reply) })
}

// linkStatus describes cluster links. A cluster without links answers without the metadata leader, since everyday commands
// such as `topic list` make this call.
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
		call := message.LinkCall{Name: name, Body: must.JSON(req)}
		answer := relayed(c, leader.Replica, reply)
		callNode(c, peerlink.ClusterLinks, leader.Replica, message.LinkCallTimeout, call, func(body json.RawMessage, err error) {
			var resp Resp
			if err == nil && json.Unmarshal(body, &resp) != nil {
				err = extension.Errorf(kerror.UnknownServerError, "malformed response from controller %d", leader.ID)
			}
			answer(resp, err)
		})
	}
}
