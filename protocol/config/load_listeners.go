package config

import (
	"fmt"
	"strings"
)

// listenerProperties translates Kafka's listeners and advertised.listeners into options.
func (l *loader) listenerProperties() {
	if p, ok := l.property("listeners"); ok {
		if host, port, err := listener(p.value); err != nil {
			l.fail("%s: %v; other nodes connect to --raft-addr", p.origin, err)
		} else {
			l.imply("kafka-port", port, p)
			if host != "" {
				l.imply("bind-addr", host, p)
			}
		}
	}
	if p, ok := l.property("advertised.listeners"); ok {
		if host, port, err := listener(p.value); err != nil {
			l.fail("%s: %v", p.origin, err)
		} else {
			l.imply("advertised-addr", bracket(host)+":"+port, p)
		}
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
	host, port, err := splitAddress(bind)
	switch {
	case err != nil:
		l.fail("%s: %w", bindOrigin, err)
	case port != 0:
		l.fail("%s: %q has a port; the port is --kafka-port", bindOrigin, bind)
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
			l.fail("%s: %s alone does not say where; give --advertised-addr HOST:%s instead", portOrigin, portText, portText)
		case s.Mode == RaftCluster && (s.BindAddr == "" || unspecified(s.BindAddr)):
			l.fail("raft-cluster needs --advertised-addr, the name or address that clients reach this node by (or --bind-addr with one concrete address)")
		case s.Mode == RaftCluster:
			s.AdvertisedHost, s.AdvertisedPort = s.BindAddr, s.KafkaPort
		}
		return
	}
	host, port, err := splitAddress(addr)
	if err != nil {
		l.fail("%s: %w; use host, host:port or [v6]:port", origin, err)
		return
	}
	if unspecified(host) {
		l.fail("%s: %s is every address and none: clients cannot connect to it; use a name or address that they reach this node by", origin, host)
		return
	}
	s.AdvertisedHost, s.AdvertisedPort = host, s.KafkaPort
	if port != 0 {
		s.AdvertisedPort = port
	}
	if portOrigin == "" {
		return
	}
	n, err := parsePort(portText, 1)
	switch addrRank, portRank := l.rank("advertised-addr"), l.rank("advertised-port"); {
	case err != nil:
		l.fail("%s: %w", portOrigin, err)
	case port != 0 && addrRank > portRank: // the port in the address has precedence
	case port != 0 && port != n && addrRank == portRank:
		l.fail("%s says port %d and %s says %d; give one of them", origin, port, portOrigin, n)
	default:
		s.AdvertisedPort = n
	}
}

// listener splits PLAINTEXT://host:port. The host may be empty.
func listener(text string) (host, port string, err error) {
	if strings.Contains(text, ",") {
		return "", "", fmt.Errorf("there is one listener, PLAINTEXT, not %q", text)
	}
	rest, ok := strings.CutPrefix(text, "PLAINTEXT://")
	if !ok {
		return "", "", fmt.Errorf("%q is not PLAINTEXT://host:port", text)
	}
	at := strings.LastIndex(rest, ":")
	if at < 0 {
		return "", "", fmt.Errorf("%q has no port", text)
	}
	return strings.Trim(rest[:at], "[]"), rest[at+1:], nil
}
