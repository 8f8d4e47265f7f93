package profiling

import (
	"net/http/pprof"

	"chronik/actors/httpserver"
)

// Routes serves /debug/pprof/.
func Routes(*httpserver.Server) httpserver.Routes {
	return httpserver.Routes{
		"GET /debug/pprof/":        pprof.Index,
		"GET /debug/pprof/profile": pprof.Profile,
		"GET /debug/pprof/symbol":  pprof.Symbol,
		"GET /debug/pprof/trace":   pprof.Trace,
	}
}
