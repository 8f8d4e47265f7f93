package netio

import (
	"cmp"
	"context"
	"net"
	"time"
)

const (
	// lookupTimeout lets a resolver try three name servers, at its usual 5 seconds each.
	lookupTimeout = 20 * time.Second
	// maxAddresses bounds how many of a name's addresses one dial tries.
	maxAddresses = 8
)

type lookupFunc func(ctx context.Context, host string) ([]string, error)

// dialTCP connects to the first address of a host that answers. timeout applies to each address and excludes the
// lookup, so that an unreachable node is noticed quickly although DNS may be slow.
func dialTCP(lookup lookupFunc, addr string, timeout time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	ips, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	var first error
	for _, ip := range ips[:min(len(ips), maxAddresses)] {
		c, err := net.DialTimeout("tcp", net.JoinHostPort(ip, port), timeout)
		if err == nil {
			return c, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or(first, error(&net.DNSError{Err: "no addresses", Name: host}))
}
