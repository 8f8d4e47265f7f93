package httpserver

import (
	"log/slog"
	"net"
	"testing"

	"chronik/protocol/config"
)

type fakeConn struct {
	net.Conn
	scarce, closed bool
}

func (c *fakeConn) Close() error {
	c.closed = true
	return nil
}

func TestBurstOfRESTProxyClients(t *testing.T) {
	for _, proxy := range []bool{false, true} {
		n, err := Start("127.0.0.1:0", Options{Settings: &config.Settings{RESTProxy: proxy},
			Log: slog.New(slog.DiscardHandler), Auth: unprotected})
		if err != nil {
			t.Fatal(err)
		}
		conns := make([]fakeConn, maxObserving+1)
		for i := range conns {
			n.server.ConnContext(t.Context(), &conns[i])
		}
		n.Close()
		if conns[0].closed == proxy {
			t.Errorf("proxy on: %v; first connection closed: %v", proxy, conns[0].closed)
		}
	}
}

func TestConnectionsOfApplications(t *testing.T) {
	for _, reserved := range []int{0, 64} {
		h := newHTTPConnections(reserved, 1024)
		h.isScarce = func(c net.Conn) bool { return c.(*fakeConn).scarce }
		// connect returns how many of some new clients of the registry stay connected. Their requests never end.
		connect := func(clients int, scarce bool) (open int) {
			conns := make([]fakeConn, clients)
			for i := range conns {
				conns[i].scarce = scarce
				c := h.accepted(t.Context(), &conns[i]).Value(connectionKey{}).(*httpConnection)
				h.begin(c, "", h.slotsFor(registryService(""), c))
			}
			for _, c := range conns {
				if !c.closed {
					open++
				}
			}
			return open
		}
		if open := connect(1200, false); open != reserved+1024 {
			t.Errorf("%d reserved: %d clients are connected", reserved, open)
		}
		if open := connect(200, true); open != reserved {
			t.Errorf("%d reserved: %d clients have scarce descriptors", reserved, open)
		}
		if reserved > 0 && connect(1, true) != 1 {
			t.Error("a health check cannot connect")
		}
	}
}
