package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// SecurityProtocol says whether a listener encrypts, and whether its clients log in.
type SecurityProtocol string

// The security protocols.
const (
	Plaintext     SecurityProtocol = "PLAINTEXT"
	SSL           SecurityProtocol = "SSL"
	SASLPlaintext SecurityProtocol = "SASL_PLAINTEXT"
	SASLSSL       SecurityProtocol = "SASL_SSL"
)

var securityProtocols = []SecurityProtocol{Plaintext, SSL, SASLPlaintext, SASLSSL}

// TLS reports whether connections are encrypted.
func (p SecurityProtocol) TLS() bool { return p == SSL || p == SASLSSL }

// SASL reports whether clients must log in.
func (p SecurityProtocol) SASL() bool { return p == SASLPlaintext || p == SASLSSL }

const (
	keyListeners  = "listeners"
	keyAdvertised = "advertised.listeners"
	keyProtocols  = "listener.security.protocol.map"
)

// PlaintextListener is the name of the listener that a node has unless its settings name others.
const PlaintextListener = "PLAINTEXT"

// maxListeners bounds the listeners of a node, which are part of its registration.
const maxListeners = 32

// Endpoint is an entry of listeners or advertised.listeners.
type Endpoint struct {
	Name string // in upper case
	Host string // may be empty
	Port int
}

func (e Endpoint) String() string { return e.Name + "://" + HostPort(e.Host, e.Port) }

// ParseListeners parses the value of a setting such as listeners: NAME://HOST:PORT, separated by commas.
func ParseListeners(key, text string) ([]Endpoint, error) {
	var out []Endpoint
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		e, err := ParseEndpoint(entry)
		switch {
		case err != nil:
			return nil, refuse(key, "%s: invalid entry %q: %v; use NAME://HOST:PORT", key, entry, err)
		case findEndpoint(out, e.Name) != nil:
			return nil, refuse(key, "%s: listener %s is listed twice; give each listener its own name", key, e.Name)
		case len(out) == maxListeners:
			return nil, refuse(key, "%s: more than %d listeners", key, maxListeners)
		}
		out = append(out, e)
	}
	return out, nil
}

// ParseEndpoint parses NAME://HOST:PORT.
func ParseEndpoint(text string) (e Endpoint, err error) {
	name, addr, _ := strings.Cut(text, "://")
	e.Name = strings.ToUpper(name)
	at := strings.LastIndexByte(addr, ':')
	switch {
	case addr == "" || name == "":
		return e, fmt.Errorf("missing listener name or address")
	case len(name) > 64 || strings.Trim(e.Name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != "":
		return e, fmt.Errorf("a listener name has up to 64 letters, digits, _ and -")
	case at < 0 || strings.HasSuffix(addr, "]"):
		return e, fmt.Errorf("missing port")
	}
	if e.Port, err = ParsePort(addr[at+1:], 1); err != nil {
		return e, err
	}
	e.Host = strings.TrimSuffix(strings.TrimPrefix(addr[:at], "["), "]")
	if e.Host != "" {
		err = CheckHost(e.Host)
	}
	return e, err
}

func findEndpoint(all []Endpoint, name string) *Endpoint {
	if at := slices.IndexFunc(all, func(e Endpoint) bool { return e.Name == name }); at >= 0 {
		return &all[at]
	}
	return nil
}

// clientEndpoints returns the entries of a setting without the controller listeners, which are not for clients.
func clientEndpoints(kafka map[string]string, key string) ([]Endpoint, error) {
	all, err := ParseListeners(key, kafka[key])
	for name := range strings.SplitSeq(strings.ToUpper(kafka["controller.listener.names"]), ",") {
		all = slices.DeleteFunc(all, func(e Endpoint) bool { return e.Name == strings.TrimSpace(name) })
	}
	return all, err
}

// DefaultListener returns the entries of listeners and advertised.listeners for the listener that --kafka-port,
// --bind-addr and --advertised-addr refer to: the one named PLAINTEXT, or else the first. Either may be nil.
func DefaultListener(kafka map[string]string) (bound, advertised *Endpoint, err error) {
	all, err := clientEndpoints(kafka, keyListeners)
	if err != nil {
		return nil, nil, err
	}
	name := PlaintextListener
	if len(all) > 0 {
		bound = cmp.Or(findEndpoint(all, name), &all[0])
		name = bound.Name
	}
	all, err = clientEndpoints(kafka, keyAdvertised)
	return bound, findEndpoint(all, name), err
}

// Listener is a port for Kafka clients.
type Listener struct {
	Endpoint
	Protocol SecurityProtocol
	// Default is set for the listener that --kafka-port refers to.
	Default bool
	// AdvertisedHost and AdvertisedPort are what its clients are told. If they are not set, a client is told
	// the host and the port that it connected to.
	AdvertisedHost string
	AdvertisedPort int

	configs map[string]string // see Setting
}

// Addr returns the address to listen on.
func (l *Listener) Addr() string { return HostPort(l.Host, l.Port) }

// Listeners returns the node's listeners for Kafka clients. The first is the default one. A controller has none.
func (s *Settings) Listeners() ([]Listener, error) {
	if s.Role == ControllerOnly {
		return nil, nil
	}
	first, firstAdvertised, err := DefaultListener(s.Kafka)
	if err != nil {
		return nil, err
	}
	bound, _ := clientEndpoints(s.Kafka, keyListeners)
	advertised, _ := clientEndpoints(s.Kafka, keyAdvertised)
	out := []Listener{{Endpoint: Endpoint{PlaintextListener, s.BindAddr, s.KafkaPort}, Default: true,
		AdvertisedHost: s.AdvertisedHost, AdvertisedPort: s.AdvertisedPort}}
	if first != nil {
		out[0].Name = first.Name
	}
	if firstAdvertised != nil && s.AdvertisedHost == "" {
		out[0].AdvertisedPort = firstAdvertised.Port
	}
	for _, e := range bound {
		if e.Name == out[0].Name {
			continue
		}
		l, err := s.otherListener(e, findEndpoint(advertised, e.Name))
		if err != nil {
			return nil, err
		}
		out = append(out, l)
	}
	for _, e := range advertised {
		if !slices.ContainsFunc(out, func(l Listener) bool { return l.Name == e.Name }) {
			return nil, refuse(keyAdvertised,
				"advertised.listeners names %s, but listeners does not; add %s://:PORT to listeners", e.Name, e.Name)
		}
	}
	for i := range out {
		out[i].configs = s.Kafka
		if out[i].Protocol, err = securityProtocolOf(out[i].Name, s.Kafka); err != nil {
			return nil, err
		}
	}
	return out, s.checkListenerPorts(out)
}

// otherListener returns a listener other than the default one. advertised may be nil.
func (s *Settings) otherListener(e Endpoint, advertised *Endpoint) (Listener, error) {
	e.Host = cmp.Or(e.Host, "0.0.0.0")
	l := Listener{Endpoint: e}
	if advertised != nil {
		l.AdvertisedHost, l.AdvertisedPort = advertised.Host, advertised.Port
	}
	if Unspecified(l.AdvertisedHost) {
		return l, refuse(keyAdvertised, "advertised.listeners: clients cannot connect to %s; "+
			"use a name or address by which they reach this node", advertised)
	}
	if s.Mode == RaftCluster { // other nodes must be able to name the address
		if l.AdvertisedHost == "" && !Unspecified(e.Host) {
			l.AdvertisedHost = e.Host
		}
		l.AdvertisedHost, l.AdvertisedPort = cmp.Or(l.AdvertisedHost, s.AdvertisedHost), cmp.Or(l.AdvertisedPort, e.Port)
	}
	return l, nil
}

// securityProtocolOf returns the protocol of a listener. One that is named after a protocol needs no entry in the
// map.
func securityProtocolOf(name string, kafka map[string]string) (SecurityProtocol, error) {
	const key = keyProtocols
	found, mapped := SecurityProtocol(name), false
	for pair := range strings.SplitSeq(strings.ToUpper(kafka[key]), ",") {
		listener, text, _ := strings.Cut(pair, ":")
		p := SecurityProtocol(strings.TrimSpace(text))
		switch {
		case strings.TrimSpace(pair) == "":
		case !slices.Contains(securityProtocols, p):
			return "", refuse(key, "%s: invalid entry %q; use NAME:PROTOCOL with one of %v", key, pair, securityProtocols)
		case strings.TrimSpace(listener) != name:
		case mapped && p != found:
			return "", refuse(key, "%s: listener %s has two protocols; keep one", key, name)
		default:
			found, mapped = p, true
		}
	}
	if !slices.Contains(securityProtocols, found) {
		return "", refuse(key, "listener %s has no security protocol; add %s:PLAINTEXT or another of %v to %s",
			name, name, securityProtocols, key)
	}
	return found, nil
}

// checkListenerPorts returns an error if a listener other than the default one has a port that is taken. Two
// listeners on different addresses may share a port.
func (s *Settings) checkListenerPorts(all []Listener) error {
	_, raftPort, _ := SplitAddress(s.RaftAddr)
	for i, l := range all[1:] {
		other := ""
		switch l.Port {
		case s.MetricsPort:
			other = "--metrics-port"
		case s.RegistryPort:
			other = "--schema-registry-port"
		case s.RESTProxyPort:
			other = "--rest-proxy-port"
		case raftPort:
			other = "--raft-addr"
		}
		for _, o := range all[:i+1] {
			if o.Port == l.Port && (o.Host == l.Host || Unspecified(o.Host) || Unspecified(l.Host)) {
				other = "listener " + o.Name
			}
		}
		if other != "" {
			return refuse(keyListeners, "listener %s and %s both use port %d; change one", l.Name, other, l.Port)
		}
	}
	return nil
}

// DescribeListeners returns the values of listeners and advertised.listeners that are in effect.
func DescribeListeners(all []Listener) (bound, advertised string) {
	var b, a []string
	for _, l := range all {
		b = append(b, l.String())
		if l.AdvertisedPort != 0 {
			a = append(a, Endpoint{l.Name, l.AdvertisedHost, l.AdvertisedPort}.String())
		}
	}
	return strings.Join(b, ","), strings.Join(a, ",")
}

// metricsListener is the name of the HTTP port in settings, logs and metrics.
const metricsListener = "METRICS"

// MetricsListener returns the HTTP port as a listener, for its TLS settings.
func (s *Settings) MetricsListener() Listener {
	l := Listener{Endpoint: Endpoint{metricsListener, s.BindAddr, s.MetricsPort}, Protocol: Plaintext, configs: s.Kafka}
	if s.MetricsTLS {
		l.Protocol = SSL
	}
	return l
}

// listenerRows are the configs of the listeners.
var listenerRows = []row{
	{name: keyListeners, scope: perNode, typ: TypeList, none: true, atStart: true, own: true,
		doc: "Where clients connect: NAME://HOST:PORT, separated by commas; an empty host means all addresses."},
	{name: keyAdvertised, scope: perNode, typ: TypeList, none: true, atStart: true,
		doc: "The address that the clients of each listener are told to connect to."},
	{name: keyProtocols, scope: perNode, typ: TypeString, atStart: true, own: true,
		def: "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
		doc: "The security protocol of each listener: NAME:PROTOCOL, separated by commas."},
	{name: "inter.broker.listener.name", scope: perNode, typ: TypeString, none: true, atStart: true,
		doc: "Must name a listener. Nodes talk to each other on the peer port, which --cluster-secret protects."},
	{name: "security.inter.broker.protocol", scope: perNode, typ: TypeString, def: "PLAINTEXT", atStart: true,
		check: oneOf("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"),
		doc:   "Nodes talk to each other on the peer port. In a cluster, any value but PLAINTEXT needs --cluster-secret."},
}

// controllerRows are the configs by which a KRaft node's file describes its cluster.
var controllerRows = []row{
	{name: "controller.listener.names", scope: perNode, typ: TypeList, none: true, atStart: true, own: true,
		doc: "The listener whose address becomes --raft-addr in a cluster. A single node does not open it."},
	{name: "controller.quorum.bootstrap.servers", scope: perNode, typ: TypeList, atStart: true,
		doc: "A broker joins through the first. A controller may name only itself; several need controller.quorum.voters."},
	{name: "controller.quorum.voters", scope: perNode, typ: TypeList, atStart: true,
		doc: "The founding nodes, as ID@HOST:PORT. Several mean raft-cluster with these --peers and --bootstrap."},
	{name: "process.roles", typ: TypeList, def: "broker,controller", check: listOf("broker", "controller"),
		scope:   perNode,
		atStart: true, doc: "A controller holds no partitions. A broker that is not among the voters joins without a vote."},
}

// retiredRows are the legacy address configs that Kafka has removed. They still apply unless listener configs replace them.
var retiredRows = []row{
	{name: "advertised.host.name", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "Kafka before 3.0: the advertised host, unless advertised.listeners is set."},
	{name: "advertised.port", scope: perNode, typ: TypeInt, none: true, atStart: true, own: true,
		doc: "Kafka before 3.0: the advertised port, unless advertised.listeners is set."},
	{name: "host.name", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "Kafka before 3.0: the address to listen on, unless listeners is set."},
	{name: "port", scope: perNode, typ: TypeInt, none: true, atStart: true, own: true,
		doc: "Kafka before 3.0: the port for clients, unless listeners is set."},
}
