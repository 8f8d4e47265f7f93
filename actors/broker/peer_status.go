package broker

import (
	"slices"
	"strings"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// peerRefusalTicks is how long a refusal explains a missing link. A node that is refused tries again every second.
const peerRefusalTicks = 100

// stillRefused reports whether the last refusal is why a peer is missing.
func (b *Broker) stillRefused(p *peer) bool {
	switch {
	case p.refused == "":
		return false
	case p.up != nil:
		return !p.byUs || p.up.ClusterID == "" // otherwise that was another node with its id
	}
	return p.out || b.ticks-p.refusedAt < peerRefusalTicks
}

// waitsFor returns what keeps the node from serving clients, or "".
func (b *Broker) waitsFor() string {
	if b.formed && b.node.View.Leader(wal.MetaGroup).Leader != kafka.NoNode {
		return ""
	}
	var missing, refusals []string
	for _, p := range b.peers.sorted() {
		switch {
		case b.stillRefused(p):
			refusals = append(refusals, p.refused)
		case p.up == nil && *p.addr.Load() != "": // without an address, nobody dials it
			missing = append(missing, p.whereabouts())
		}
	}
	what := "to form a cluster"
	if b.formed {
		what = "for a majority to elect a leader"
	}
	hint := ""
	if b.formed {
		hint = "; " + recoverHint
	}
	switch lost := b.lostQuorum(); {
	case len(refusals) > 0:
		slices.Sort(refusals)
		return "cannot form or join a cluster: " + strings.Join(slices.Compact(refusals), "; ")
	case lost != "":
		return lost
	case len(missing) > 0:
		return "waiting for " + strings.Join(missing, ", ") + " " + what + hint
	case !b.formed && !b.o.Settings.Bootstrap && len(b.peers.byID) == 0:
		return "waiting to be contacted by a cluster that lists this node in --peers; none of --bootstrap, --peers " +
			"and --join is set"
	case !b.formed && !b.o.Settings.Bootstrap:
		return "waiting for the node with --bootstrap " + what
	}
	return "waiting " + what
}
