package httpserver

import (
	"net/http"
	"slices"
	"strings"

	"chronik/actors/access/gate"
)

// Services returns what every node serves, followed by the services of the program that runs it.
func Services(more ...Service) []Service {
	return append([]Service{
		{Paths: []string{"/healthz", "/readyz"}, Access: Public, Routes: probeRoutes},
		{Paths: []string{"/can-stop"}, Access: Public, Routes: stopRoutes},
		{Paths: []string{"/metrics"}, Access: Monitor, Routes: metricsRoutes},
		{Paths: []string{"/faults", "/faults/"}, Access: Operator, Routes: faultRoutes},
		registryService(RegistryPath),
		catalogService(),
	}, more...)
}

// Service is a set of routes, and what they require.
type Service struct {
	// Paths are those that Access applies to, whatever the method. As in http.ServeMux, a final slash includes all
	// paths below, and "/{$}" is the root alone.
	Paths  []string
	Access Access
	// Needs lists every permission that the handlers may ask their Caller for. Asking for another one is a bug.
	Needs []gate.Permission
	// Routes is called once, before the broker has started.
	Routes func(*Server) Routes
	// Refusal, if set, takes the place of Refuse for requests that reach no handler.
	Refusal func(w http.ResponseWriter, r *http.Request, status int, why string)
	// Credentials, if set, translates the service's own forms of credentials into the Authorization header before a
	// login. It needs PerResource. If it returns false, it has answered the request.
	Credentials func(*Server, http.ResponseWriter, *http.Request) bool
	// Queued marks a service that applications call, such as the schema registry. Its requests have their own limit, and
	// wait for their turn.
	Queued bool
}

// Routes are handlers by their http.ServeMux pattern.
type Routes map[string]http.HandlerFunc

// Access says who reaches the handlers of a service.
type Access int

const (
	// Operator needs a user with Alter on the cluster, if the node authenticates clients.
	Operator Access = iota
	// Monitor needs a user with Describe on the cluster, if --metrics-auth is set.
	Monitor
	// PerResource needs a started broker, and a user if the node authenticates clients and is not Migrating. The handler
	// must authorize each resource through CallerOf.
	PerResource
	// Public needs nothing, and does not count against the limit of concurrent requests. It is for probes, and for a
	// service with its own login and limits.
	Public
)

func (s Service) refuse(w http.ResponseWriter, r *http.Request, status int, why string) {
	if s.Refusal != nil {
		s.Refusal(w, r, status, why)
	} else {
		Refuse(w, status, why)
	}
}

func (s Service) owns(path string) bool {
	return slices.ContainsFunc(s.Paths, func(p string) bool {
		return p == path || (strings.HasSuffix(p, "/") && strings.HasPrefix(path, p))
	})
}

// serviceOf returns the service that owns the path of a request.
func serviceOf(services []Service, path string) Service {
	if path == "/" {
		path = "/{$}"
	}
	for _, s := range services {
		if s.owns(path) {
			return s
		}
	}
	return Service{Access: Operator}
}

// mount returns the routes of all services. It panics if one could be reached with the Access of another service.
func (n *Server) mount() *http.ServeMux {
	mux := http.NewServeMux()
	for i, s := range n.Services {
		for j, other := range n.Services {
			if at := slices.IndexFunc(s.Paths, other.owns); at >= 0 && i != j {
				panic("BUG: two HTTP services have the path " + s.Paths[at])
			}
		}
		for pattern, handler := range s.Routes(n) {
			if _, path, _ := strings.Cut(pattern, "/"); !s.owns("/" + path) {
				panic("BUG: the route " + pattern + " is outside the paths of its service")
			}
			mux.Handle(pattern, handler)
		}
	}
	return mux
}
