package loader

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// brokerPeerOffset is the distance from a broker's inter-broker port to its default peer port. It is no multiple of
// 1000, so that brokers on one host do not take each other's client or HTTP ports.
const brokerPeerOffset = 4500

func (l *loader) takeRole(r config.Role) {
	if p := l.properties["process.roles"]; l.s.Mode == config.Standalone && l.given.ExplicitMode {
		l.fail("%s: a %s is part of a cluster; remove the command standalone", p.origin, p.value)
	}
	l.s.Role, l.s.Mode = r, config.RaftCluster
}

// dedicatedController rejects client listeners on a controller-only node, and sets the address of its HTTP port.
func (l *loader) dedicatedController() {
	if p := l.properties[keyListeners]; p.value != "" {
		l.fail("%s: a controller serves no clients; remove %s, or set process.roles=broker,controller", p.origin, p.value)
	}
	host, _, _ := config.SplitAddress(cmp.Or(l.option("bind-addr").value, l.option("raft-addr").value))
	l.s.BindAddr = cmp.Or(host, "0.0.0.0") // of the HTTP port
}

// brokerDefaults checks a broker-only node's options, and derives its default peer address from the inter-broker
// listener, since a Kafka config file specifies none.
func (l *loader) brokerDefaults() {
	s, roles := l.s, l.properties["process.roles"]
	if s.Role != config.BrokerOnly {
		return
	}
	if s.Bootstrap {
		l.fail("%s: only controllers bootstrap this cluster; remove it", l.option("bootstrap").origin)
	}
	if users := l.option("initial-users-file"); users.rank > 0 {
		l.notice(slog.LevelWarn, "setting creates no SCRAM users on a broker that joins",
			slog.String("setting", users.origin),
			slog.String(config.AdviceKey, "give --initial-users-file to the controllers at their first start"))
	} else if s.InitialUsers != "" { // the broker needs the variable for PLAIN
		l.notice(slog.LevelInfo, "SCRAM users come from KAFKA_CLIENT_USERS of the controllers, at their first start")
	}
	all, err := s.Listeners()
	if err != nil || l.rank("raft-addr") > 0 {
		return // checkListeners reports an error
	}
	name := cmp.Or(s.Kafka["inter.broker.listener.name"], s.Kafka["security.inter.broker.protocol"])
	at := slices.IndexFunc(all, func(x config.Listener) bool { return strings.EqualFold(x.Name, strings.TrimSpace(name)) })
	inter := all[max(at, 0)]
	port := inter.Port + brokerPeerOffset
	secured := s.Kafka["authorizer.class.name"] != "" ||
		slices.ContainsFunc(all, func(x config.Listener) bool { return x.Protocol != config.Plaintext })
	switch {
	case port > 65535:
		l.fail("%s: the default peer port, %d + %d, is out of range; set CHRONIK_RAFT_ADDR=ADDR:PORT",
			roles.origin, inter.Port, brokerPeerOffset)
	case secured && s.ClusterSecret == "":
		l.fail("%s: this broker uses TLS, SASL or ACLs, but would open port %d for other nodes without authentication; "+
			"set CHRONIK_CLUSTER_SECRET on every node, or CHRONIK_RAFT_ADDR to an address in a trusted network",
			roles.origin, port)
	default:
		l.imply("raft-addr", config.HostPort(inter.Host, port), roles)
	}
}
