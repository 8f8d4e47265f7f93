package loader

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

func listenerName(entry string) string {
	name, _, _ := strings.Cut(entry, "://")
	return strings.ToUpper(name)
}

// protocolOf returns the security protocol that the protocol map gives a listener, or else its name.
func (l *loader) protocolOf(listener string) string {
	for _, pair := range config.Elements(strings.ToUpper(l.properties["listener.security.protocol.map"].value)) {
		if name, protocol, _ := strings.Cut(pair, ":"); strings.TrimSpace(name) == listener {
			return strings.TrimSpace(protocol)
		}
	}
	return listener
}

// kraft translates a KRaft node's quorum into options, and removes the controller listeners from the listeners.
func (l *loader) kraft() {
	names := config.Elements(strings.ToUpper(l.properties["controller.listener.names"].value))
	if len(names) > 0 {
		l.controller = names[0]
	}
	own := l.ownHosts()
	bound := l.takeListeners("listeners", names)
	if e, err := config.ParseEndpoint(l.controller + "://" + bound.value); err == nil {
		l.s.ControllerListener = e
	}
	l.takeListeners("advertised.listeners", names)
	roles := l.properties["process.roles"]
	if roles.value == "controller" {
		l.takeRole(config.ControllerOnly)
	}
	quorum := l.properties["controller.quorum.voters"].value + l.properties["controller.quorum.bootstrap.servers"].value
	listeners, listens := l.properties["listeners"]
	listens = listens && listeners.origin != advertisedVariable
	if listens && quorum != "" && bound.value == "" && strings.Contains(roles.value, "controller") {
		l.fail("%s: controller.listener.names must name one of the listeners, but is %q", roles.origin,
			l.properties["controller.listener.names"].value)
		return
	}
	voters := l.properties["controller.quorum.voters"]
	switch servers := l.properties["controller.quorum.bootstrap.servers"]; {
	case l.rank("peers") > 0 || l.rank("join") > 0: // Chronik's own options describe the cluster
	case voters.value != "":
		l.voters(voters)
	case servers.value == "" && l.s.Role == config.ControllerOnly:
		l.fail("%s: a controller needs controller.quorum.voters=ID@HOST:PORT,...", roles.origin)
	case servers.value == "":
	case listsOnlySelf(servers.value, own, bound.value):
		if l.s.Role == config.ControllerOnly && l.rank("bootstrap") == 0 {
			l.imply("bootstrap", "true", servers)
		}
	case roles.value == "broker":
		first, _, _ := strings.Cut(servers.value, ",")
		l.takeRole(config.BrokerOnly)
		l.imply("join", strings.TrimSpace(first), servers)
	default:
		l.fail("%s names other nodes without their ids; set controller.quorum.voters=ID@HOST:PORT,... on every "+
			"node, or remove this setting to run a single node", servers.origin)
	}
	if l.s.Mode != config.RaftCluster || l.controller == "" {
		return
	}
	if strings.HasPrefix(bound.value, ":") {
		bound.value = "0.0.0.0" + bound.value
	}
	if bound.value != "" {
		l.imply("raft-addr", bound.value, bound)
	}
	protocols := l.properties["listener.security.protocol.map"]
	l.controllerSecurity(cmp.Or(protocols.origin, l.properties["controller.listener.names"].origin))
}

// controllerSecurity rejects a TLS or SASL controller listener unless a cluster secret protects the peer port.
func (l *loader) controllerSecurity(origin string) {
	protocol := l.protocolOf(l.controller)
	if (strings.HasSuffix(protocol, "SSL") || protocol == "SASL_PLAINTEXT") && l.rank("cluster-secret") == 0 {
		l.fail("%s: controller listener %s asks for %s, but nodes authenticate and encrypt with a shared secret; "+
			"set CHRONIK_CLUSTER_SECRET on every node", origin, l.controller, protocol)
	}
}

// takeListeners removes the named listeners from a property, and returns the address of the listener names[0].
func (l *loader) takeListeners(key string, names []string) (first setting) {
	p, ok := l.properties[key]
	if !ok || len(names) == 0 {
		return first
	}
	var rest []string
	for _, entry := range config.Elements(p.value) {
		switch name := listenerName(entry); {
		case name == names[0]:
			first = p
			_, first.value, _ = strings.Cut(entry, "://")
		case !slices.Contains(names, name):
			rest = append(rest, entry)
		}
	}
	p.value = strings.Join(rest, ",")
	l.properties[key] = p
	return first
}

// ownHosts returns the names by which the settings refer to this node.
func (l *loader) ownHosts() []string {
	hosts := []string{"localhost", l.given.Hostname}
	for _, entry := range config.Elements(l.properties["listeners"].value + "," + l.properties["advertised.listeners"].value) {
		_, addr, _ := strings.Cut(entry, "://")
		if host, _, err := config.SplitAddress(addr); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// listsOnlySelf reports whether servers names only this node, given its own host names and its controller listener's address.
func listsOnlySelf(servers string, own []string, bound string) bool {
	host, port, err := config.SplitAddress(servers)
	ip, _ := netip.ParseAddr(host)
	return err == nil && strings.HasSuffix(bound, ":"+strconv.Itoa(port)) &&
		(ip.IsLoopback() || slices.ContainsFunc(own, func(h string) bool { return strings.EqualFold(h, host) }))
}

// voters makes the nodes of a static quorum the founding nodes of the cluster.
func (l *loader) voters(p setting) {
	self, ok := l.nodeID()
	if !ok {
		if l.rank("node-id") == 0 && (strings.Contains(p.value, ",") || l.s.Mode == config.RaftCluster) {
			l.fail("%s needs node.id, the id of this node among the voters", p.origin)
		}
		return
	}
	single := !strings.Contains(strings.Trim(p.value, ", "), ",")
	if single && l.s.Mode == config.Standalone && strings.HasPrefix(p.value, fmt.Sprintf("%d@", self)) {
		return // nobody connects to its address, which is often 0.0.0.0
	}
	peers, err := config.ParsePeers(strings.Trim(p.value, ", "))
	listed := slices.ContainsFunc(peers, func(x config.Peer) bool { return x.ID == self })
	switch {
	case err != nil:
		l.fail("%s: %w", p.origin, err)
	case !listed && l.properties["process.roles"].value == "broker":
		l.takeRole(config.BrokerOnly)
		l.imply("peers", strings.Trim(p.value, ", "), p)
	case !listed:
		l.fail("%s does not list this node (%d); list it there, set process.roles=broker, "+
			"or add this node to a running cluster with raft-cluster --join HOST:PORT", p.origin, self)
	case l.s.Mode == config.Standalone && l.given.ExplicitMode:
		l.fail("%s describes a cluster of %d nodes; remove the command standalone", p.origin, len(peers))
	default:
		l.s.Mode = config.RaftCluster
		l.imply("peers", strings.Trim(p.value, ", "), p)
		if l.rank("bootstrap") == 0 {
			l.imply("bootstrap", "true", p)
		}
	}
}
