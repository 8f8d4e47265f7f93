package node

import (
	"fmt"
	"io"
	"net/http"

	"chronik/actors/httpserver"
	"chronik/cmd/chronik-server/console"
	"chronik/protocol/config"
)

// consoleRoutes serves the console once the broker has started.
func (n *server) consoleRoutes(port *httpserver.Server) httpserver.Routes {
	routes := httpserver.Routes{}
	for _, pattern := range console.Paths(n.settings) {
		routes[pattern] = func(w http.ResponseWriter, r *http.Request) {
			if n.started.Load() == nil {
				httpserver.Refuse(w, http.StatusServiceUnavailable, "the node is starting; try again")
				return
			}
			if n.settings.Console != config.ConsoleOff && !port.AwaitBootstrap(r.Context()) {
				httpserver.Refuse(w, http.StatusServiceUnavailable, httpserver.NotJoined)
				return
			}
			n.console.ServeHTTP(w, r)
		}
	}
	return routes
}

func (n *server) startConsole() {
	n.console = console.New(console.Options{Settings: n.settings, Node: n.handle.Node, ProviderCAs: n.auth.ProviderCAs,
		Registry: n.consoleRegistry, Authenticates: func() bool { return !n.auth.Unprotected() }})
}

// printConsole prints the console's line of the banner.
func (n *server) printConsole(w io.Writer) {
	if n.settings.Console != config.ConsoleOff {
		_, _ = fmt.Fprintf(w, "  Console:       %s://%s/\n", n.observer.Scheme,
			reachable(n.observer.Addr, "localhost"))
	}
}
