package loader

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

// All nodes of a cluster can be started from one template: the node id comes from the host name, and the node's
// own entry in --peers gives its addresses.

var (
	ordinalValue = regexp.MustCompile(`^ordinal(?:\+(\d{1,9}))?$`)
	hostOrdinal  = regexp.MustCompile(`^[^.]*[^.\d](\d{1,9})(?:\.|$)`)
)

// parseNodeID parses a number, "ordinal" or "ordinal+N". The ordinal is the number that ends the first label of
// the host name, as in a StatefulSet's chronik-2.
func parseNodeID(text, hostname string) (int32, error) {
	if m := ordinalValue.FindStringSubmatch(text); m != nil {
		host := hostOrdinal.FindStringSubmatch(hostname)
		if host == nil {
			return 0, fmt.Errorf("host name %q does not end in a number; use a name such as chronik-0, "+
				"or give the node id itself", hostname)
		}
		ordinal, _ := strconv.Atoi(host[1])
		offset, _ := strconv.Atoi(cmp.Or(m[1], "0"))
		return int32(ordinal + offset), nil // both have at most nine digits
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("invalid node id %q; use a number from 0 to 2147483647, ordinal or ordinal+N", text)
	}
	return int32(n), nil
}

// nodeID returns the node id, if one is set and valid.
func (l *loader) nodeID() (int32, bool) {
	id, err := parseNodeID(l.option("node-id").value, l.given.Hostname)
	return id, err == nil
}

// ownPeerEntry returns this node's entry in --peers.
func (l *loader) ownPeerEntry() (host string, port int, ok bool) {
	peers, _ := config.ParsePeers(l.option("peers").value)
	at := slices.IndexFunc(peers, func(p config.Peer) bool { return p.ID == l.s.NodeID })
	if at < 0 {
		return "", 0, false
	}
	host, port, _ = config.SplitAddress(peers[at].Addr)
	return host, port, true
}

// templateDefaults takes the Raft port from the node's own entry in --peers, unless it is set.
func (l *loader) templateDefaults() {
	if _, port, ok := l.ownPeerEntry(); ok && l.rank("raft-addr") == 0 {
		l.imply("raft-addr", config.HostPort("0.0.0.0", port), l.option("peers"))
	}
}

// defaultAdvertisedHost returns the host that a cluster's node advertises if it listens on all addresses and has no
// advertised address: that of its own entry in --peers, or for a node with Kafka's listeners, the host name.
func (l *loader) defaultAdvertisedHost() string {
	if host, _, ok := l.ownPeerEntry(); ok {
		return host
	}
	if _, ok := l.properties["listeners"]; ok && config.CheckHost(l.given.Hostname) == nil {
		return l.given.Hostname
	}
	return ""
}

// keepAdvertisedPort applies the port of an advertised listener without a host, once the host has its default.
func (l *loader) keepAdvertisedPort() {
	_, advertised, _ := config.DefaultListener(l.s.Kafka)
	if advertised != nil && l.s.AdvertisedHost != "" && l.rank("advertised-addr") == 0 {
		l.s.AdvertisedPort = advertised.Port
	}
}

// listensOn reports whether a client listener uses the given port.
func (l *loader) listensOn(port int) bool {
	return slices.ContainsFunc(config.Elements(l.properties["listeners"].value), func(entry string) bool {
		return strings.HasSuffix(entry, ":"+strconv.Itoa(port))
	})
}
