package loader

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

const (
	keyListeners   = "listeners"
	keyAdvertised  = "advertised.listeners"
	keyProtocols   = "listener.security.protocol.map"
	listenerPrefix = "listener.name."
)

// listenerProperties keeps the settings of the listeners, and translates those of the default one into options.
func (l *loader) listenerProperties() {
	for _, key := range []string{keyListeners, keyAdvertised, keyProtocols} {
		if p, ok := l.property(key); ok {
			l.keep(key, p.value)
		}
	}
	bound, advertised, err := config.DefaultListener(l.s.Kafka)
	if err != nil {
		return // checkListeners reports it
	}
	if p, _ := l.property(keyListeners); bound != nil {
		l.imply("kafka-port", strconv.Itoa(bound.Port), p)
		if bound.Host != "" {
			l.imply("bind-addr", bound.Host, p)
		}
	}
	if advertised != nil && advertised.Host == "" && l.s.Mode == config.RaftCluster {
		advertised.Host = l.defaultAdvertisedHost()
	}
	if p, _ := l.property(keyAdvertised); advertised != nil && advertised.Host != "" {
		l.imply("advertised-addr", config.HostPort(advertised.Host, advertised.Port), p)
	}
}

// keep sets a static broker config.
func (l *loader) keep(key, value string) {
	if l.s.Kafka == nil {
		l.s.Kafka = map[string]string{}
	}
	l.s.Kafka[key] = value
}

// checkListeners validates the listeners, and rewrites listeners and advertised.listeners to reflect overriding options.
func (l *loader) checkListeners() {
	if l.s.Role == config.ControllerOnly {
		return
	}
	all, err := l.s.Listeners()
	if err != nil {
		l.fail("%w", err)
		return
	}
	if p, ok := l.property(keyListeners); ok && len(all) == 1 && strings.Trim(p.value, " ,") == "" {
		l.fail("%s names no listener for clients; add one, such as PLAINTEXT://:9092", p.origin)
	}
	l.checkInterBroker(all)
	_, given := l.s.Kafka[keyListeners]
	if _, advertises := l.s.Kafka[keyAdvertised]; given || advertises {
		l.s.Kafka[keyListeners], l.s.Kafka[keyAdvertised] = config.DescribeListeners(all)
	}
}

// checkInterBroker rejects an unknown inter-broker listener, and TLS or SASL between nodes without a cluster secret.
func (l *loader) checkInterBroker(all []config.Listener) {
	p, _ := l.property("security.inter.broker.protocol")
	protocol := config.SecurityProtocol(cmp.Or(strings.TrimSpace(p.value), string(config.Plaintext)))
	if named, _ := l.property("inter.broker.listener.name"); named.value != "" {
		p, protocol = named, ""
		for _, x := range all {
			if strings.EqualFold(x.Name, strings.TrimSpace(named.value)) {
				protocol = x.Protocol
			}
		}
	}
	switch {
	case protocol == "":
		l.fail("%s: %q is not the name of a listener; add it to listeners", p.origin, p.value)
	case protocol != config.Plaintext && l.s.Mode == config.RaftCluster && l.s.ClusterSecret == "":
		l.fail("%s asks for %s between nodes, which use the peer port; protect it with --cluster-secret",
			p.origin, protocol)
	}
}

func (l *loader) clients() {
	s := l.s
	l.listenerProperties()
	s.KafkaPort = l.port("kafka-port", 1, 9092)
	bind, bindOrigin := l.value("bind-addr")
	if bindOrigin == "" {
		bind = "0.0.0.0"
	}
	host, port, err := config.SplitAddress(bind)
	switch {
	case err != nil:
		l.fail("%s: %w", bindOrigin, err)
	case port != 0:
		l.fail("%s: %q must not have a port; use --kafka-port", bindOrigin, bind)
	}
	s.BindAddr = host
	l.advertised()
}

func (l *loader) advertised() {
	s := l.s
	addr, origin := l.value("advertised-addr")
	portText, portOrigin := l.value("advertised-port")
	if origin == "" {
		switch {
		case portOrigin != "":
			l.fail("%s: missing host; use --advertised-addr HOST:%s", portOrigin, portText)
		case s.Mode == config.RaftCluster && (s.BindAddr == "" || config.Unspecified(s.BindAddr)):
			s.AdvertisedHost, s.AdvertisedPort = l.defaultAdvertisedHost(), s.KafkaPort
			if s.AdvertisedHost == "" {
				l.fail("raft-cluster needs --advertised-addr, the host name or address at which clients reach this node")
			}
		case s.Mode == config.RaftCluster:
			s.AdvertisedHost, s.AdvertisedPort = s.BindAddr, s.KafkaPort
		}
		return
	}
	host, port, err := config.SplitAddress(addr)
	if err != nil {
		l.fail("%s: %w; use HOST, HOST:PORT or [IPv6]:PORT", origin, err)
		return
	}
	if config.Unspecified(host) {
		l.fail("%s: clients cannot connect to the wildcard address %s; use this node's name or address", origin, host)
		return
	}
	s.AdvertisedHost, s.AdvertisedPort = host, s.KafkaPort
	if port != 0 {
		s.AdvertisedPort = port
	}
	if portOrigin == "" {
		return
	}
	n, err := config.ParsePort(portText, 1)
	switch addrRank, portRank := l.rank("advertised-addr"), l.rank("advertised-port"); {
	case err != nil:
		l.fail("%s: %w", portOrigin, err)
	case port != 0 && addrRank > portRank: // the port in the address has precedence
	case port != 0 && port != n && addrRank == portRank:
		l.fail("%s sets port %d and %s sets %d; remove one of them", origin, port, portOrigin, n)
	default:
		s.AdvertisedPort = n
	}
}

func (l *loader) security() {
	l.s.InitialUsersFile = l.text("initial-users-file")
	l.checkListenerSettings()
	l.jaas()
	l.peerSecurity()
	l.linkTokenFiles()
	l.s.MetricsTLS, l.s.MetricsAuth = l.boolean("metrics-tls"), l.boolean("metrics-auth")
}

// checkListenerSettings refuses a security setting that no listener would see, such as one with a mistyped name.
func (l *loader) checkListenerSettings() {
	all, err := l.s.Listeners()
	if err != nil || l.s.Role == config.ControllerOnly { // its file may share the brokers' settings
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.s.Kafka)) {
		listener, _, key := config.SplitListenerKey(name)
		known := strings.EqualFold(listener, l.controller) || strings.EqualFold(listener, l.s.MetricsListener().Name) ||
			slices.ContainsFunc(all, func(x config.Listener) bool { return strings.EqualFold(x.Name, listener) })
		switch {
		case known || key == "":
		case slices.Contains(config.ListenerTuning, key):
			l.warnUnused("ignoring setting of an unknown listener", l.properties[name].origin, "")
		default:
			l.fail("%s: there is no listener %q; add it to listeners, or remove the setting",
				l.properties[name].origin, strings.ToUpper(listener))
		}
	}
}
