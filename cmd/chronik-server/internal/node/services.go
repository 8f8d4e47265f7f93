package node

import (
	"chronik/actors/httpserver"
	"chronik/actors/httpserver/profiling"
	"chronik/cmd/chronik-server/console"
	"chronik/cmd/chronik-server/restproxy"
)

// services adds the HTTP services that package inprocess does not have.
func (n *server) services() []httpserver.Service {
	more := []httpserver.Service{
		{Paths: []string{"/debug/pprof/"}, Access: httpserver.Operator, Routes: profiling.Routes},
		{Paths: console.Paths(n.settings), Access: httpserver.Public, Routes: n.consoleRoutes}, // has its own login and limits
	}
	if n.settings.RESTProxy {
		more = append(more, n.rest.Service(restproxy.Path))
	}
	return httpserver.Services(more...)
}
