package httpserver

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	"chronik/actors/registry"
	"chronik/protocol/schemaapi"
)

// RegistryPath is where the HTTP port serves the schema registry.
const RegistryPath = "/registry"

// StartRegistry is Start for a port that has only the schema registry, at its root.
func StartRegistry(addr string, o Options) (*Server, error) {
	return StartService(addr, o, registryService(""))
}

// registryService returns the schema registry's Service under a path prefix. It declares no Needs: the registry
// authorizes each request by its own table of routes.
func registryService(prefix string) Service {
	paths := []string{prefix + "/"}
	if prefix != "" {
		paths = append(paths, prefix)
	}
	return Service{Paths: paths, Access: PerResource, Queued: true, Refusal: refuseRegistry,
		Routes: func(n *Server) Routes {
			routes := Routes{}
			for _, path := range paths {
				routes[path] = func(w http.ResponseWriter, r *http.Request) {
					serveRegistry(w, r, n.started.Load().Registry, strings.TrimPrefix(r.URL.RequestURI(), prefix))
				}
			}
			return routes
		}}
}

// registryTypes are the accepted content types. Browsers send none of them cross-origin without a CORS preflight.
var registryTypes = []string{schemaapi.ContentType, "application/vnd.schemaregistry+json", "application/json",
	"application/octet-stream"}

func serveRegistry(w http.ResponseWriter, r *http.Request, service *registry.Service, path string) {
	caller, request := CallerOf(r).Subject, schemaapi.Request{Method: r.Method, Path: path}
	if r.Method == http.MethodHead {
		request.Method = http.MethodGet
	}
	if r.Method == http.MethodPost || r.Method == http.MethodPut {
		if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); !slices.Contains(registryTypes, kind) {
			refuseRegistry(w, r, http.StatusUnsupportedMediaType, "Content-Type must be application/json or "+schemaapi.ContentType)
			return
		}
		size := r.ContentLength
		if size < 0 || size > schemaapi.MaxRequest {
			size = schemaapi.MaxRequest
		}
		if !poll(r.Context(), queueTimeout, func() bool { return service.HoldBuffer(caller, size) }) {
			writeRegistry(w, registry.ErrBusy.Response())
			return
		}
		var err error
		request.Body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, schemaapi.MaxRequest))
		service.ReleaseBuffer(caller, size)
		if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
			writeRegistry(w, registry.ErrRequestTooLarge.Response())
			return
		} else if err != nil {
			refuseRegistry(w, r, http.StatusBadRequest, "cannot read the request body: "+err.Error())
			return
		}
	}
	response := service.Do(caller, request)
	const uncounted = 16 << 10 // fits the socket's buffer
	if size := int64(len(response.Body)); size > uncounted {
		if !service.HoldBuffer(caller, size) {
			writeRegistry(w, registry.ErrBusy.Response())
			return
		}
		defer service.ReleaseBuffer(caller, size)
	}
	writeRegistry(w, response)
}

func refuseRegistry(w http.ResponseWriter, _ *http.Request, status int, why string) {
	writeRegistry(w, schemaapi.Errorf(schemaapi.Code(status), "%s", why).Response())
}

func writeRegistry(w http.ResponseWriter, r schemaapi.Response) {
	w.Header().Set("Content-Type", schemaapi.ContentType)
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // fails only if the client has disconnected
}
