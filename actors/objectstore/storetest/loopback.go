package storetest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// DialLoopback connects to loopback addresses, and refuses all others without looking them up.
func DialLoopback(ctx context.Context, network, address string) (net.Conn, error) {
	if a, err := netip.ParseAddrPort(address); err != nil || !a.Addr().IsLoopback() {
		return nil, fmt.Errorf("a test must not connect to %s", address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Getenv returns an environment of NAME=VALUE pairs; the last one of a name counts.
func Getenv(variables ...string) func(string) string {
	values := map[string]string{}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		values[name] = value
	}
	return func(name string) string { return values[name] }
}
