package api

import (
	"maps"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/availability"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func canStop(c *Call, r *admincall.CanStopRequest, reply respond[availability.Verdict]) {
	const timeout = availability.LeaderTimeout
	if len(r.Nodes) == 0 {
		reply(nil, extension.Errorf(kerror.InvalidRequest, "name at least one node"))
		return
	}
	check := &availability.Check{View: c.View(), Committed: c.Image().Index, Accept: r.Accept}
	judge := func(code kerror.Code, _ string) {
		if code != kerror.None {
			reply(availability.Unknown(), nil)
			return
		}
		check.Config = c.Client.Node.Config()
		verdict, err := check.CanStop(r.Nodes)
		if err != nil {
			reply(nil, extension.ErrorFor(kerror.BrokerIDNotRegistered, err.Error()))
			return
		}
		reply(verdict, nil)
	}
	catchUpMetadata(c, timeout, func(stale bool) {
		if stale {
			reply(availability.Unknown(), nil)
			return
		}
		c.propose(message.CmdDescribeQuorum, struct{}{}, false, timeout, &check.Quorum, judge)
	})
}

func setMaintenance(c *Call, r *admincall.MaintenanceRequest, reply respond[extension.None]) {
	if err := c.Image().Require(cluster.Level4, "maintenance mode"); err != nil {
		reply(nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error()))
		return
	}
	change := message.SetNodeState{Nodes: []kafka.NodeID{r.Node}, Maintenance: &r.On}
	c.propose(message.CmdSetNodeState, change, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		reply(&extension.None{}, extension.ErrorFor(code, text))
	})
}

func nodeStates(c *Call, _ *extension.None, reply respond[admincall.NodeStatesResponse]) {
	im, out := c.Image(), &admincall.NodeStatesResponse{Nodes: map[int32]admincall.NodeState{}}
	vacated := im.Vacated()
	for id, n := range im.Nodes {
		out.Nodes[int32(id)] = admincall.NodeState{Maintenance: n.Maintenance, Removing: n.Removing, Cordoned: n.Cordoned,
			Controller: n.ControllerOnly, Down: !c.View().Online(id), Vacated: vacated[id], Unfit: !c.View().Fit(id)}
	}
	count := func(g wal.GroupID, voters int) {
		switch l := c.View().Leader(g); {
		case availability.HasLeader(c.View(), l):
			n := out.Nodes[int32(l.Leader)]
			n.Leaders++
			if voters == 1 {
				n.Unreplicated++
			}
			out.Nodes[int32(l.Leader)] = n
		case g != wal.MetaGroup:
			out.Offline++
		}
	}
	count(wal.MetaGroup, len(im.MetaVoters))
	for _, g := range slices.Sorted(maps.Keys(im.WithoutSoftDeleted().ByGroup)) {
		p := im.ByGroup[g].Partition
		count(g, len(p.Voters))
		if n, ok := out.Nodes[int32(p.Replicas[0])]; ok && p.Pinned {
			n.Pinned++
			out.Nodes[int32(p.Replicas[0])] = n
		}
	}
	out.Voters, out.ForcedOut = len(im.MetaVoters), im.ForcedOut
	if c.Config().AutoLeaderRebalance {
		out.LeaderCheckMs = c.Config().LeaderImbalanceCheck.Milliseconds()
	}
	out.Outage = availability.Examine(c.View())
	out.LeaderOutdated = c.View().LeaderOutdated.Load()
	if paused := c.Client.Node.Health.Conditions.Of(health.RetentionPaused); len(paused) > 0 {
		out.ExpiryProblem = paused[0].Problem
	} else if c.Client.Node.PausesRetention() {
		out.ExpiryProblem = "retention and compaction are paused after a repair"
	}
	reply(out, nil)
}
