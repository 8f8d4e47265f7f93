package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// HostPort joins a host and a port.
func HostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// ParsePort parses a port number of at least low.
func ParsePort(text string, low int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < low || n > 65535 {
		return 0, fmt.Errorf("invalid port %q; use %d to 65535", text, low)
	}
	return n, nil
}

// SplitAddress splits host, host:port, [v6], [v6]:port or a bare IPv6 address. port is 0 if there is
// none.
func SplitAddress(text string) (host string, port int, err error) {
	host = text
	rest := ""
	switch {
	case strings.HasPrefix(text, "["):
		end := strings.IndexByte(text, ']')
		if end < 0 {
			return "", 0, fmt.Errorf("invalid address %q: missing closing bracket", text)
		}
		if host, rest = text[1:end], text[end+1:]; !strings.Contains(host, ":") {
			return "", 0, fmt.Errorf("invalid address %q: brackets are for IPv6 addresses", text)
		}
		if rest != "" && rest[0] != ':' {
			return "", 0, fmt.Errorf("invalid address %q: expected [ADDR]:PORT", text)
		}
	case strings.Count(text, ":") == 1:
		at := strings.IndexByte(text, ':')
		host, rest = text[:at], text[at:]
	}
	if rest != "" {
		if port, err = ParsePort(rest[1:], 1); err != nil {
			return "", 0, err
		}
	}
	return host, port, CheckHost(host)
}

// CheckHost accepts IP addresses and possible host names.
func CheckHost(host string) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	if host == "" || len(host) > 253 {
		return fmt.Errorf("invalid host name %q", host)
	}
	for _, label := range strings.Split(strings.TrimSuffix(host, "."), ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != "" {
			return fmt.Errorf("invalid host name %q", host)
		}
	}
	if last := host[strings.LastIndexByte(host, '.')+1:]; strings.Trim(last, "0123456789") == "" && strings.Contains(host, ".") {
		return fmt.Errorf("invalid IP address %q", host) // 1.2.3 or 1.2.3.999
	}
	return nil
}

// Unspecified reports whether a host is an address such as 0.0.0.0, which means all addresses of this
// machine.
func Unspecified(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.Unmap().IsUnspecified()
}

// ParsePeers parses "2@host:port,3@[v6]:port". An error quotes the invalid entry.
func ParsePeers(text string) ([]Peer, error) {
	var out []Peer
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for _, entry := range strings.Split(text, ",") {
		entry = strings.TrimSpace(entry)
		id, addr, ok := strings.Cut(entry, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if !ok || err != nil || n < 0 {
			return nil, fmt.Errorf("invalid entry %q: expected ID@HOST:PORT", entry)
		}
		host, port, err := SplitAddress(addr)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", entry, err)
		}
		if port == 0 {
			return nil, fmt.Errorf("invalid entry %q: missing port", entry)
		}
		if Unspecified(host) {
			return nil, fmt.Errorf("invalid entry %q: nodes cannot connect to the wildcard address %s", entry, host)
		}
		p := Peer{ID: int32(n), Addr: HostPort(host, port)}
		for _, o := range out {
			switch {
			case o.ID == p.ID:
				return nil, fmt.Errorf("%q: node %d is listed twice", entry, p.ID)
			case o.Addr == p.Addr:
				return nil, fmt.Errorf("%q: node %d has the same address", entry, o.ID)
			}
		}
		out = append(out, p)
	}
	return out, nil
}
