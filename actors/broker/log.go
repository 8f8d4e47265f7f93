package broker

import (
	"context"
	"fmt"
	"log/slog"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
)

// unreachableTicks is how long a member may be disconnected before that is a warning. Links also close when a
// cluster forms, and when a node joins or is removed.
const unreachableTicks = 50

// warnIfUnreachable logs once per outage that a member has not reconnected.
func (b *Broker) warnIfUnreachable(p *peer) {
	if p.warnAt == 0 || b.ticks < p.warnAt {
		return
	}
	p.warnAt = 0
	if p.up == nil && !p.out && !b.stopping && b.node.View.Image().Nodes[p.id] != nil {
		b.log.Warn("peer unreachable", "peer", int32(p.id), "duration", unreachableTicks*tickEvery)
	}
}

// logRefusal logs why there is no link to a peer. Refusals that follow from remove-node are expected.
func (b *Broker) logRefusal(m *message.PeerRefused) {
	text, level := "rejected by peer", slog.LevelError
	if m.ByUs {
		text = "rejected peer"
	}
	if m.ByUs && b.current && m.Node != peerlink.Anybody && b.wasRemoved(m) {
		level = slog.LevelInfo
	} else if m.Out {
		level = b.outcastLevel()
	}
	b.log.Log(context.Background(), level, text, "peer", int32(m.Node), "error", m.Why)
}

// wasRemoved reports whether a peer was registered earlier, and is not any more.
func (b *Broker) wasRemoved(m *message.PeerRefused) bool {
	p := b.peers.byID[m.Node]
	return p != nil && p.registered != "" && b.node.View.Image().Nodes[m.Node] == nil
}

// outcastLevel is the level at which this node logs that it is no member. If it was one while it ran, an operator has
// just removed it. Otherwise it was started by mistake.
func (b *Broker) outcastLevel() slog.Level {
	if b.current {
		return slog.LevelInfo
	}
	return slog.LevelError
}

func (b *Broker) logOutcast() {
	b.log.Log(context.Background(), b.outcastLevel(),
		"this node is no longer a cluster member; rejecting client connections", "error", b.whyNotCurrent())
}

// logStale logs that the node has stopped waiting for the cluster. That is normal for the first node to start, so it
// is a warning only if the node has earlier metadata, and clients are about to get it.
func (b *Broker) logStale() {
	level := slog.LevelInfo
	if b.formed && len(b.early) > 0 {
		level = slog.LevelWarn
	}
	b.log.Log(context.Background(), level, "serving clients with possibly stale metadata", "error", b.whyNotCurrent())
}

func (b *Broker) logReplicaCreated(t *cluster.Topic, name string, peers int) {
	b.log.Log(context.Background(), t.LogLevel(),
		fmt.Sprintf("Successfully created Raft replica for %s with %d peers", name, peers))
}

// logStranger logs that a node without a link was refused. A removed node dials every second until it is stopped,
// so it is logged rarely.
func (b *Broker) logStranger(h *peerlink.Hello, why, remote string) {
	if !b.isOut(h) || b.node.View.Image().Nodes[h.Node] != nil {
		b.log.Warn("rejected peer", "error", why, "remote", remote)
	} else if b.ticks >= b.peers.quietUntil {
		b.peers.quietUntil = b.ticks + 6*sayEvery
		b.log.Info("rejected peer", "peer", int32(h.Node), "error", why, "remote", remote)
	}
}
