package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

// updateTopologyDescription answers StreamsGroupTopologyDescriptionUpdate 0 (KIP-1331).
func updateTopologyDescription(c *Call) {
	req := c.Request.(*kmsg.StreamsGroupTopologyDescriptionUpdateRequest)
	switch {
	case c.lacks(cluster.StreamsVersion):
		c.Reply(bare(kerror.UnsupportedVersion).whole(req))
	case !c.Config().Groups.Streams.Descriptions:
		const text = "Topology descriptions are disabled; set group.streams.topology.description.plugin.class."
		c.Reply(failure{kerror.UnsupportedVersion, nullable(text)}.whole(req))
	case req.Group == "" || req.MemberID == "":
		c.Reply(failure{kerror.InvalidRequest, nullable("GroupId and MemberId can't be empty.")}.whole(req))
	default:
		c.pass(req.Group, Patience)
	}
}
