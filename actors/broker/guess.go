package broker

import (
	"net"
	"slices"
	"strings"

	"chronik/protocol/kafka"
)

// guessAddresses returns where a member may be if its IP address has changed: at the host name that it advertises
// to clients, or at this node's --join. It runs in the link's actor, and reads only immutable data.
func (ps *peers) guessAddresses(id kafka.NodeID) (out []string) {
	n := ps.node.View.Image().Nodes[id]
	if n == nil || ps.addrByFlags(id) != "" {
		return nil
	}
	_, port, err := net.SplitHostPort(n.PeerAddr)
	if err == nil && n.Host != "" && !strings.EqualFold(n.Host, "localhost") && !net.ParseIP(n.Host).IsLoopback() {
		out = append(out, net.JoinHostPort(n.Host, port))
	}
	out = append(out, ps.settings.Join)
	return slices.DeleteFunc(slices.Compact(out), func(a string) bool { return a == "" || a == n.PeerAddr })
}
