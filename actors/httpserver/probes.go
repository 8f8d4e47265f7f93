package httpserver

import (
	"fmt"
	"net/http"
	"time"

	"chronik/actors/message"
)

// probeRoutes serves the liveness and readiness probes.
func probeRoutes(n *Server) Routes {
	return Routes{
		"GET /healthz": func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "ok") },
		"GET /readyz": func(w http.ResponseWriter, _ *http.Request) {
			ok, why := n.ready()
			if !ok {
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = fmt.Fprintln(w, why)
				return
			}
			_, _ = fmt.Fprintln(w, "ready")
		},
	}
}

// ready asks the broker whether it can serve clients, for /readyz.
func (n *Server) ready() (bool, string) {
	h := n.started.Load()
	if h == nil {
		return false, "starting"
	}
	reply, err := h.Ask(func(to message.ReplyTo) any { return &message.NodeReady{ReplyTo: to} }, 2*time.Second)
	if err != nil {
		return false, "the broker is not responding: " + err.Error()
	}
	r := reply.(*message.NodeReadyReply)
	return r.Ready, r.Why
}
