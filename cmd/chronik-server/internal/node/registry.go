package node

import (
	"fmt"
	"io"
	"net"
	"strconv"

	"chronik/actors/broker"
	"chronik/actors/httpserver"
)

// serveRegistry opens --schema-registry-port, if it is set.
func (n *server) serveRegistry() (err error) {
	s := n.settings
	if s.RegistryPort == 0 {
		return nil
	}
	addr := net.JoinHostPort(s.BindAddr, strconv.Itoa(s.RegistryPort))
	n.registry, err = httpserver.StartRegistry(addr, httpserver.Options{Settings: s, Log: n.log, Auth: n.auth})
	if err != nil {
		return &broker.ListenError{Flag: "--schema-registry-port", Addr: addr, Err: err}
	}
	return nil
}

func (n *server) registryBanner(w io.Writer) {
	server, path := n.registry, ""
	if server == nil {
		server, path = n.observer, httpserver.RegistryPath
	}
	if server != nil {
		_, _ = fmt.Fprintf(w, "  Schemas:       %s://%s%s\n", server.Scheme, reachable(server.Addr, "localhost"), path)
	}
}
