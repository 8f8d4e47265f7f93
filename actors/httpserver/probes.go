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
			if r := n.ready(); !r.Ready {
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = fmt.Fprintln(w, r.Why)
				return
			}
			_, _ = fmt.Fprintln(w, "ready")
		},
	}
}

// ready asks the broker whether it can serve clients, for /readyz.
func (n *Server) ready() *message.NodeReadyReply {
	h := n.started.Load()
	if h == nil {
		return &message.NodeReadyReply{Why: "starting"}
	}
	reply, err := h.Ask(func(to message.ReplyTo) any { return &message.NodeReady{ReplyTo: to} }, 2*time.Second)
	if err != nil {
		return &message.NodeReadyReply{Why: "the broker is not responding: " + err.Error()}
	}
	return reply.(*message.NodeReadyReply)
}
