package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// addRaftVoter answers AddRaftVoter 0-1 (KIP-853), which makes a registered node a voter of the metadata
// log. The listeners in the request are ignored: nodes reach each other at the addresses that they
// registered.
func addRaftVoter(c *Call) {
	req := c.Request.(*kmsg.AddRaftVoterRequest)
	resp := kmsg.NewPtrAddRaftVoterResponse()
	reply := func(code kerror.Code, text string) {
		resp.ErrorCode, resp.ErrorMessage = int16(code), nullable(text)
		c.Reply(resp)
	}
	if code, text := c.voterRequest("Add", req.ClusterID, req.VoterID, req.VoterDirectoryID); code != kerror.None {
		reply(code, text)
		return
	}
	c.setVoter(message.SetVoter{Node: kafka.NodeID(req.VoterID), Directory: wal.DirectoryID(req.VoterDirectoryID), Votes: true},
		millis(req.TimeoutMillis), c.Header.Version == 0 || req.AckWhenCommitted, reply)
}

// voterRequest checks the fields that AddRaftVoter and RemoveRaftVoter have in common.
func (c *Call) voterRequest(what string, clusterID *string, id int32, directory [16]byte) (kerror.Code, string) {
	switch own := c.Image().ClusterID; {
	case clusterID != nil && *clusterID != own:
		return kerror.InconsistentClusterID, fmt.Sprintf("The given id %q doesn't match the cluster id %q", *clusterID, own)
	case id < 0 || directory == [16]byte{}:
		return kerror.InvalidRequest, what + " voter request didn't include a valid voter"
	}
	return kerror.None, ""
}

// setVoter adds or removes a voter and, if wait is set, waits until the change is in force: a new voter
// must first catch up with the log, and a leader that is removed must first hand over.
func (c *Call) setVoter(want message.SetVoter, timeout time.Duration, wait bool, reply func(kerror.Code, string)) {
	deadline := c.Monotonic() + timeout
	var none struct{}
	c.command(message.CmdSetVoter, want, false, timeout, &none, func(code kerror.Code, text string) {
		if code != kerror.None || !wait {
			reply(code, text)
			return
		}
		c.awaitVoter(want, deadline, reply)
	})
}

func (c *Call) awaitVoter(want message.SetVoter, deadline time.Duration, reply func(kerror.Code, string)) {
	im := c.Image()
	votes := slices.ContainsFunc(im.MetaVoters, func(r wal.ReplicaID) bool {
		n := im.NodeByReplica(r)
		return n != nil && n.ID == want.Node && n.Directory == want.Directory
	})
	switch {
	case votes == want.Votes:
		reply(kerror.None, "")
	case c.Monotonic() > deadline:
		reply(kerror.RequestTimedOut,
			"the change continues in the background; check `chronik-server cluster status`")
	default:
		c.After(lookAgain, func() { c.awaitVoter(want, deadline, reply) })
	}
}
