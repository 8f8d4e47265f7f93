package netio

import (
	"context"
	"net"
	"testing"
	"time"
)

func TestDialGivesDNSItsOwnTime(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	const timeout = 5 * time.Second
	began := time.Now()
	c, err := dialTCP(func(ctx context.Context, _ string) ([]string, error) {
		if deadline, ok := ctx.Deadline(); !ok || deadline.Sub(began) < 3*timeout {
			t.Errorf("the lookup has until %v", deadline)
		}
		return []string{"::1", "127.0.0.1"}, nil // nothing listens on the first
	}, "node.example:"+port, timeout)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}
