package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/availability"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// downAdvice returns the cluster's advice on a node. There is none from Apache Kafka, from older releases, and for a node
// that only this client cannot reach; the fallback for those cases must not suggest a step that loses data.
func downAdvice(o availability.Outage, id int32) remedy.Advice {
	if advice, ok := o.Nodes[kafka.NodeID(id)]; ok {
		return advice
	}
	return remedy.Advise("%s; if its disk is lost, see `chronik-server help recovery`", remedy.StartNode.With(fmt.Sprint(id)))
}

// DownAdvice says what to do about a node that is unreachable.
func (v *View) DownAdvice(id int32) remedy.Advice { return downAdvice(v.outage, id) }

// LeaderlessAdvice is the cluster's advice on partitions without a leader. Earlier releases give none.
func (v *View) LeaderlessAdvice() remedy.Advice { return v.outage.Leaderless }

func (e *examination) findCutNodes() {
	for _, id := range slices.Sorted(maps.Keys(e.cuts)) {
		var peers []string
		for _, peer := range e.cuts[id] {
			peers = append(peers, fmt.Sprint("node ", peer))
		}
		e.find(Warning, "check firewalls, routes and the MTU between their peer ports (--raft-addr), and their logs for rejected peers",
			"node %d is running, but cut off from the metadata quorum: it cannot reach %s", id, health.SomeOf(peers))
	}
}

// quorumAdvice returns the advice for a quorum without a leader. Recovery across a cut would create two clusters.
func (e *examination) quorumAdvice() remedy.Advice {
	if len(e.cuts) > 0 {
		return remedy.Advise("reconnect the nodes that are cut off, start any stopped nodes, and check again")
	}
	return remedy.Advise("if the other nodes are running, check the network and run doctor there; otherwise %s", availability.NoQuorum())
}

// separateDownNodes moves the nodes that neither this client nor the other nodes can reach from f.nodes to f.down. A node
// without a quorum lists all brokers in its metadata, so being listed does not show that one runs.
func (f *facts) separateDownNodes() {
	f.nodes = slices.DeleteFunc(f.nodes, func(n nodeFacts) bool {
		down := f.states.Nodes[n.id].Down && noAnswer(n.unreachable)
		if down {
			f.down = append(f.down, n.id)
		}
		return down
	})
	slices.Sort(f.down)
}

// noAnswer reports whether a connection or request got no answer at all, unlike a failed handshake or login.
func noAnswer(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	dialFailed := ok && op.Op == "dial"
	return dialFailed || errors.Is(err, context.DeadlineExceeded)
}

// downNote returns a clause that names the nodes that are down, or "".
func (e *examination) downNote() string {
	var names []string
	for _, id := range slices.Concat(e.downControllers(), e.down) {
		if e.cuts[id] == nil {
			names = append(names, fmt.Sprint("node ", id))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; down or unreachable: " + health.SomeOf(names)
}

func (e *examination) findDownNodes() {
	controllers := e.downControllers()
	for _, id := range slices.Concat(controllers, e.down) {
		if e.cuts[id] != nil {
			continue
		}
		advice, problem := downAdvice(e.states.Outage, id), "the other nodes cannot reach it"
		if slices.Contains(controllers, id) {
			problem = "the brokers cannot reach this controller"
			advice = remedy.Advise("%s; if it runs, check its log, as controllers that have all lost their data form "+
				"another cluster", advice)
		}
		if e.states.Nodes[id].Maintenance {
			problem += "; it is in maintenance, so no other node replaces it"
		}
		e.advise(Warning, advice, "node %d is down, or %s", id, problem)
	}
}

// leaderlessAdvice returns the advice for partitions without a leader. It does not suggest an unclean election while they
// may only be waiting for a restore's download, nor from the view of a node that may be cut off.
func (e *examination) leaderlessAdvice() remedy.Advice {
	examined := e.states.Voters > 0
	silent := !examined && errors.Is(e.quorumErr, errNoQuorum)
	advice := e.states.Outage.Leaderless
	switch {
	case e.states.Outage.Quorum.Text != "", silent:
		return remedy.Advise("restore contact with the metadata quorum first, and check again; they may have leaders " +
			"that the nodes which answered cannot reach")
	case advice.Text != "":
	case slices.ContainsFunc(e.nodes, func(n nodeFacts) bool { return n.health != nil && n.health.Downloads != nil }):
		advice = availability.Restoring()
	case examined:
		advice = remedy.Advise("check again; a node that has contact with the metadata quorum knows their leaders")
	default:
		advice = availability.UnexaminedLeaderless()
	}
	if len(e.cuts) > 0 {
		return remedy.Advise("%s; before any step that loses data, reconnect the nodes that are cut off, and check again", advice)
	}
	return advice
}

// findFragile reports the topics or the metadata quorum that one more node failure would take offline.
func (e *examination) findFragile(topics []string, needed int) {
	r := health.Redundancy{Brokers: len(e.nodes) + len(e.down), Voters: e.states.Voters, Fragile: topics, Needed: needed,
		LostBroker: e.states.ForcedOut.Broker, LostController: e.states.ForcedOut.Controller && len(e.controllers()) > 0}
	if r.SmallByChoice() {
		e.find(Info, "for production, run three nodes; see `chronik-server help production`",
			"the cluster has too few nodes to stay available when one fails")
	}
	e.addFaults(r.Faults())
}

// bestStates returns the node states, preferably from a node that runs this release and is in contact with a metadata
// leader.
func (svc *ClusterService) bestStates(ctx context.Context, nodes []nodeFacts) (best admincall.NodeStatesResponse) {
	for _, n := range nodes {
		if n.health == nil {
			continue
		}
		states, err := extension.Do(ctx, svc.client.toNodeBriefly(n.id), admincall.NodeStates, extension.None{})
		if err != nil {
			continue
		}
		best = states
		if states.Voters > 0 && states.Outage.Quorum.Text == "" {
			break
		}
	}
	return best
}

// Emptied reports whether no running node has a partition's data. A reachable replica may be on a replaced disk.
func (v *View) Emptied(partition string) bool { return slices.Contains(v.outage.Emptied, partition) }
