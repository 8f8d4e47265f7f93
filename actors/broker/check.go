package broker

import (
	"fmt"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// checkPeer returns why this node must not talk to another one, or "". It runs in the link's actor, and
// therefore reads only immutable data.
func checkPeer(me, h *peerlink.Hello, expected kafka.NodeID, im *cluster.Image) string {
	switch {
	case h.Node != expected && expected != peerlink.Anybody:
		return fmt.Sprintf("the address configured for node %d belongs to node %d", expected, h.Node)
	case me.ClusterID != "" && h.ClusterID != "" && me.ClusterID != h.ClusterID:
		return fmt.Sprintf("node %d belongs to cluster %s, node %d to cluster %s", h.Node, h.ClusterID, me.Node, me.ClusterID)
	case me.Row.ControllerOnly && h.Row.Supports.MaxLevel() < cluster.Level4:
		return fmt.Sprintf("node %d runs a release without dedicated controllers; upgrade it", h.Node)
	case h.Row.ControllerOnly && h.ClusterID == "" && len(im.Nodes) > 0 && !im.AtLeast(cluster.Level4):
		return im.Require(cluster.Level4, "a dedicated controller").Error()
	case me.ClusterID != "":
		if why := outdated(im, h.Node, h.Row.Supports); why != "" {
			return why
		}
		if h.ClusterID == "" {
			return "" // it may be admitted
		}
		return outsider(im, h.Node, h.Directory, h.Replica)
	case h.ClusterID != "":
		return ""
	case foundingBroker(me) != foundingBroker(h): // the voters do not list it
		return ""
	}
	mine, theirs := members(me), members(h)
	if !slices.Equal(mine, theirs) {
		return fmt.Sprintf("peer lists differ: node %d expects nodes %v, node %d expects nodes %v",
			me.Node, mine, h.Node, theirs)
	}
	return ""
}

// members returns the nodes of the cluster that a blank node's flags describe.
func members(h *peerlink.Hello) []kafka.NodeID {
	out := []kafka.NodeID{h.Node}
	for _, p := range h.Peers {
		out = append(out, p.ID)
	}
	slices.Sort(out)
	return out
}

// joinedSince reports whether an unknown node is a member of this node's cluster.
func (ps *peers) joinedSince(h *peerlink.Hello) bool {
	im := ps.node.View.Image()
	return h.ClusterID == im.ClusterID && outsider(im, h.Node, h.Directory, h.Replica) == ""
}

// isOut reports whether a node was a member of this node's cluster and no longer is.
func (ps *peers) isOut(h *peerlink.Hello) bool {
	im := ps.node.View.Image()
	return h.ClusterID != "" && h.ClusterID == im.ClusterID && outsider(im, h.Node, h.Directory, h.Replica) != ""
}

// outsider returns why a node that claims to belong to the cluster is no member, or "" if it is one.
// Registration numbers are assigned in order, so a number that the image does not know yet belongs to
// a newer member. That member may lead the metadata log, and then only its messages can bring this
// node's image up to date.
func outsider(im *cluster.Image, id kafka.NodeID, d wal.DirectoryID, r wal.ReplicaID) string {
	switch n := im.Nodes[id]; {
	case r >= im.NextReplica:
		return ""
	case im.Superseded(r):
		return fmt.Sprintf("cluster %s was rebuilt without node %d by `chronik-server recover`, so that node's data "+
			"is outdated; export what you need with `verify-log --dump`, then start it with an empty data directory",
			im.ClusterID, id)
	case n == nil:
		return fmt.Sprintf(
			"node %d was removed from the cluster; to add it again, start it with an empty data directory", id)
	case n.Directory != d:
		return fmt.Sprintf("node %d is registered in cluster %s with directory %s but connected with %s: a replaced "+
			"data directory cannot rejoin, because its votes and records may be outdated",
			id, im.ClusterID, n.Directory, d)
	}
	return ""
}
