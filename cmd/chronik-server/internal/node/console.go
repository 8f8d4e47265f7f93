package node

import (
	"fmt"
	"io"
	"net/http"

	"chronik/cmd/chronik-server/console"
	"chronik/protocol/config"
)

// routes adds the paths of the HTTP port that need the broker.
func (n *server) routes(mux *http.ServeMux) {
	n.routeFaults(mux)
	for _, pattern := range []string{"/{$}", "/assets/", "/api/v1/"} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if n.started.Load() == nil {
				refuseHTTP(w, http.StatusServiceUnavailable, "the node is starting; try again")
				return
			}
			n.console.ServeHTTP(w, r)
		})
	}
}

func (n *server) startConsole() {
	n.console = console.New(console.Options{Settings: n.settings, Node: n.handle.Node,
		Authenticates: func() bool { return !n.auth.Unprotected() }})
}

// printConsole prints the console's line of the banner.
func (n *server) printConsole(w io.Writer) {
	if n.settings.Console != config.ConsoleOff {
		_, _ = fmt.Fprintf(w, "  Console:       %s://%s/\n", n.observer.Scheme,
			reachable(n.observer.Addr, "localhost"))
	}
}
