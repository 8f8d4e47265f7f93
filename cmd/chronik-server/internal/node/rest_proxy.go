package node

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"chronik/actors/broker"
	"chronik/actors/httpserver"
	"chronik/cmd/chronik-server/restproxy"
)

// restProxyDrain is how long a shutdown waits for the REST proxy's requests before it stops the broker.
const restProxyDrain = 2 * time.Second

// serveRESTProxy opens --rest-proxy-port, if it is set.
func (n *server) serveRESTProxy() (err error) {
	s := n.settings
	if s.RESTProxyPort == 0 {
		return nil
	}
	addr := net.JoinHostPort(s.BindAddr, strconv.Itoa(s.RESTProxyPort))
	options := httpserver.Options{Settings: s, Log: n.log, Auth: n.auth}
	n.restPort, err = httpserver.StartService(addr, options, n.rest.Service(""))
	if err != nil {
		return &broker.ListenError{Flag: "--rest-proxy-port", Addr: addr, Err: err}
	}
	return nil
}

func (n *server) restProxyBanner(w io.Writer) {
	server, path := n.restPort, ""
	if server == nil && n.settings.RESTProxy {
		server, path = n.observer, restproxy.Path
	}
	if server != nil {
		_, _ = fmt.Fprintf(w, "  REST proxy:    %s://%s%s\n", server.Scheme, reachable(server.Addr, "localhost"), path)
	}
}
