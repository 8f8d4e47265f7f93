package broker

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// peerRefusalTicks is how long a refusal explains a missing peer connection. A node that is refused tries again every
// second.
const peerRefusalTicks = 100

// stillRefused reports whether the last refusal is why a peer is missing.
func (ps *peers) stillRefused(p *peer) bool {
	switch {
	case p.refused == "":
		return false
	case p.up != nil:
		return !p.byUs || p.up.ClusterID == "" // otherwise the refusal was for another node with the same id
	}
	return p.out || ps.life.ticks-p.refusedAt < peerRefusalTicks
}

// waitsFor returns what keeps the node from serving clients, or "".
func (ps *peers) waitsFor() string {
	if ps.life.formed && ps.node.View.Leader(wal.MetaGroup).Leader != kafka.NoNode {
		return ""
	}
	var missing, refusals []string
	for _, p := range ps.sorted() {
		switch {
		case ps.stillRefused(p):
			refusals = append(refusals, p.refused)
		case p.up == nil && *p.addr.Load() != "": // without an address, nobody dials it
			missing = append(missing, p.whereabouts())
		}
	}
	what := "to form a cluster"
	if ps.life.formed {
		what = "for a majority to elect a leader"
	}
	hint := ""
	if ps.life.formed {
		hint = "; " + recoverHint
	}
	switch lost := ps.lostQuorum(); {
	case len(refusals) > 0:
		slices.Sort(refusals)
		return "cannot form or join a cluster: " + strings.Join(slices.Compact(refusals), "; ")
	case !ps.life.formed && ps.lockout.holds(ps.life.ticks):
		return "cannot form or join a cluster: " + ps.lockout.String()
	case lost != "":
		return lost
	case len(missing) > 0:
		return "waiting for " + strings.Join(missing, ", ") + " " + what + hint
	case !ps.life.formed && !ps.settings.Bootstrap && ps.none():
		return "waiting to be contacted by a cluster that lists this node in --peers; none of --bootstrap, --peers " +
			"and --join is set"
	case !ps.life.formed && !ps.settings.Bootstrap:
		return "waiting for the node with --bootstrap " + what
	}
	return "waiting " + what
}

// whereabouts describes a peer that this node waits for.
func (p *peer) whereabouts() string {
	if p.id == peerlink.Anybody {
		return "a response from --join " + *p.addr.Load() + " (which must be a node's --raft-addr)"
	}
	return fmt.Sprintf("node %d at %s", p.id, *p.addr.Load())
}

// lostQuorum describes a wait that nodes with empty directories cause, or returns "". They have no vote, so
// starting them does not help a cluster that has lost its majority.
func (ps *peers) lostQuorum() string {
	var empty, members []string
	for _, p := range ps.sorted() {
		switch {
		case p.up == nil:
		case p.up.ClusterID != "":
			members = append(members, fmt.Sprint("node ", p.id))
		case ps.life.formed:
			if n := ps.node.View.Image().Nodes[p.id]; n != nil && n.Directory != p.up.Directory {
				empty = append(empty, fmt.Sprint("node ", p.id))
			}
		}
	}
	switch {
	case len(empty) > 0:
		return "waiting for a majority to elect a leader; " + strings.Join(empty, ", ") + " returned with an empty " +
			"data directory and cannot vote; mount the old disks and start all other nodes; " + recoverHint
	case !ps.life.formed && len(members) > 0:
		return "this node has an empty data directory and is waiting to be admitted by " + strings.Join(members, ", ") +
			", whose cluster needs a metadata quorum for that; " + recoverHint
	}
	return ""
}

// outcast reports whether this node was removed from the cluster, or its directory replaced: a member says so, and this
// node knows no leader of the metadata log. It may still lead partitions whose topics were deleted since, and perhaps
// created again on other nodes. Any writes that it acknowledged would be lost.
func (ps *peers) outcast() bool {
	if ps.superseded != "" { // the former members may still have a majority among themselves
		return true
	}
	v := ps.node.View
	if l := v.Leader(wal.MetaGroup).Leader; l != kafka.NoNode && v.Online(l) {
		return false
	}
	for _, p := range ps.byID {
		if p.out {
			return true
		}
	}
	return false
}

// unreachableTicks is how long a member may be disconnected before that is a warning. Peer connections also close when a
// cluster forms, and when a node joins or is removed.
const unreachableTicks = 50

// restartTicks replaces unreachableTicks for a member that has shut down gracefully, or is in maintenance.
const restartTicks = uint64(10 * time.Minute / tickEvery)

// announceStop tells the connected members that this node is shutting down gracefully. It runs at the start of the
// shutdown, because closing a socket can discard its last frames, and at the end for peers that connected in between.
func (ps *peers) announceStop(ctx actor.Context) {
	if !ps.life.stopping || !ps.node.View.Image().AtLeast(cluster.Level8) {
		return
	}
	for _, p := range ps.sorted() {
		if p.up != nil && p.up.ClusterID != "" {
			ctx.Send(p.pid, &message.Gossip{Stopping: true})
		}
	}
}

func (ps *peers) heardStopping(id kafka.NodeID) {
	if p := ps.connected(id); p != nil {
		p.stopping = true
	}
}

// logDisconnect logs the end of a peer connection, and schedules the warning of warnIfUnreachable.
func (ps *peers) logDisconnect(p *peer) {
	n := ps.node.View.Image().Nodes[p.id]
	inMaintenance := n != nil && n.Maintenance
	planned := p.stopping || inMaintenance
	ps.log.Info("peer disconnected", "peer", int32(p.id), "planned", planned)
	p.lostAt = ps.life.ticks
	p.warnAt = p.lostAt + unreachableTicks
	if planned {
		p.warnAt = p.lostAt + restartTicks
	}
}

// warnIfUnreachable logs once per outage that a member has not reconnected.
func (ps *peers) warnIfUnreachable(p *peer) {
	if p.warnAt == 0 || ps.life.ticks < p.warnAt {
		return
	}
	p.warnAt = 0
	if p.up == nil && !p.out && !ps.life.stopping && ps.node.View.Image().Nodes[p.id] != nil {
		ps.log.Warn("peer unreachable", "peer", int32(p.id), "duration", time.Duration(ps.life.ticks-p.lostAt)*tickEvery)
	}
}

// logRefusal logs why there is no connection to a peer. Refusals that follow from remove-node are expected.
func (ps *peers) logRefusal(m *message.PeerRefused) {
	text, level := "rejected by peer", slog.LevelError
	if m.ByUs {
		text = "rejected peer"
	}
	if m.ByUs && ps.life.current && m.Node != peerlink.Anybody && ps.wasRemoved(m) {
		level = slog.LevelInfo
	} else if m.Out {
		level = ps.life.outcastLevel()
	}
	ps.log.Log(context.Background(), level, text, "peer", int32(m.Node), "error", m.Why)
}

// wasRemoved reports whether a peer was registered earlier, and is not any more.
func (ps *peers) wasRemoved(m *message.PeerRefused) bool {
	p := ps.byID[m.Node]
	return p != nil && p.registered != "" && ps.node.View.Image().Nodes[m.Node] == nil
}

// logWaiting periodically logs what the node waits for.
func (ps *peers) logWaiting() {
	if ps.raftListener != nil && ps.life.ticks%sayEvery == 10 && !ps.life.stopping {
		level := slog.LevelInfo
		if !ps.life.formed && ps.lockout.holds(ps.life.ticks) { // waiting does not help, and nothing else may report it
			level = slog.LevelWarn
		}
		if why := ps.waitsFor(); why != "" {
			ps.log.Log(context.Background(), level, why)
		}
	}
}

// compareFlags compares --peers and --join with the cluster, once this node's metadata is current.
func (ps *peers) compareFlags() {
	if ps.life.current && !ps.compared {
		ps.compared = true
		for _, d := range differences(ps.settings.Peers, ps.node.View.NodeID, ps.node.View.Image()) {
			ps.log.Info(d) // normal after a node has joined, left or moved
		}
		if join := ps.settings.Join; join != "" && len(ps.node.View.Image().Nodes) == 1 {
			ps.log.Warn("--join " + join + " is ignored: this data directory already holds a single-node cluster; to " +
				"join another cluster, start with an empty --data-dir")
		}
	}
}

// differences describes where --peers, if given, differs from the cluster.
func differences(flags []config.Peer, self kafka.NodeID, im *cluster.Image) (out []string) {
	named := map[kafka.NodeID]bool{self: true}
	for _, p := range flags {
		id := kafka.NodeID(p.ID)
		named[id] = true
		switch n := im.Nodes[id]; {
		case n == nil:
			out = append(out, fmt.Sprintf("--peers lists node %d, which is not a cluster member; using the stored "+
				"membership (the node can join with an empty data directory)", id))
		case n.PeerAddr != "" && n.PeerAddr != p.Addr:
			out = append(out, fmt.Sprintf("--peers lists node %d at %s, but it is registered at %s; connecting to %s",
				id, p.Addr, n.PeerAddr, p.Addr))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		if len(flags) > 0 && !named[id] && im.Nodes[id].Vote != cluster.VoteNever {
			out = append(out, fmt.Sprintf(
				"--peers does not list node %d, which is a cluster member; using the stored membership", id))
		}
	}
	return out
}

// outcastLevel is the level at which this node logs that it is no member. If it was one while it ran, an operator has
// just removed it. Otherwise it was started by mistake.
func (l *lifecycle) outcastLevel() slog.Level {
	if l.current {
		return slog.LevelInfo
	}
	return slog.LevelError
}

// whyNotCurrent returns why this node's metadata is not up to date, or "".
func (ps *peers) whyNotCurrent() string {
	switch {
	case ps.superseded != "":
		return ps.superseded
	case !ps.life.formed:
		return ps.waitsFor()
	case ps.node.View.Leader(wal.MetaGroup).Leader == kafka.NoNode:
		return "No leader elected yet: " + ps.waitsFor()
	case !ps.life.current:
		return "replaying the metadata log, or waiting for its leader; if this lasts, run `chronik-server cluster doctor`"
	}
	return ""
}
