package console

import (
	"context"
	"crypto/x509"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors"
	"chronik/actors/httpserver/ticket"
	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	apiPrefix = "/api/v1"
	// Concurrency limits for API requests, logins, and the requests that run the doctor.
	maxRequests = 12
	maxLogins   = 4
	maxDoctors  = 2
	maxBody     = 2 << 20
	// maxLoginBody bounds the body of an unauthenticated request.
	maxLoginBody = 16 << 10

	requestTimeout = 25 * time.Second
	// partTimeout is how long a page waits for one node or one optional part.
	partTimeout = 5 * time.Second

	securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; " +
		"trusted-types 'none'"
)

//go:embed assets
var assets embed.FS

// Options are the console's dependencies on its node.
type Options struct {
	Settings *config.Settings
	Node     *actors.Node
	// Authenticates reports whether the node authenticates clients, which may change while it runs.
	Authenticates func() bool
	// ProviderCAs returns the CAs of a listener's identity provider, or nil for the system's.
	ProviderCAs func(listener string) *x509.CertPool
	// Registry is the result of OutsideRegistry. If it is nil, the console uses the cluster's.
	Registry *schemaclient.Client
}

// Console is the HTTP handler of Paths.
type Console struct {
	Options
	mux                       *http.ServeMux
	public                    publicAddress
	now                       func() time.Time
	sessions                  *ticket.Store
	clients                   clientPool
	discovery                 discovery
	providerCalls             slots
	requests, logins, doctors slots
	readers                   readers
	userSlots                 userSlots
	providerHealth            *dependency
	registryHealth            *dependency
}

// Paths returns the http.ServeMux patterns of the console, which does its own authentication.
func Paths(settings *config.Settings) []string {
	paths := []string{"/{$}", "/assets/", apiPrefix + "/"}
	if prefix := publicAddressOf(settings).prefix; prefix != "" {
		paths = append(paths, prefix, prefix+"/")
	}
	return paths
}

// New returns the console of a started node, and gives the node its inspector.
func New(o Options) *Console {
	s := &Console{Options: o, mux: http.NewServeMux(),
		requests: make(slots, maxRequests), logins: make(slots, maxLogins), readers: newReaders(o.Node.Budget),
		doctors: make(slots, maxDoctors), providerCalls: make(slots, maxLogins), public: publicAddressOf(o.Settings),
		now: time.Now, sessions: ticket.NewStore(o.Node), clients: clientPool{open: map[credential]*sharedClient{}}}
	if o.Settings.Console == config.ConsoleOff {
		return s
	}
	s.providerHealth = &dependency{conditions: &o.Node.Health.Conditions, kind: health.ConsoleOIDCFailing,
		advice: "check the identity provider and the --console-oidc options, then log in at this node"}
	s.registryHealth = &dependency{conditions: &o.Node.Health.Conditions, kind: health.ConsoleRegistryFailing,
		advice: "check the registry and the --console-registry options, then open this node's Schemas page"}
	startInspector(o.Node)
	s.mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { serveAsset(w, r, "index.html") })
	s.mux.HandleFunc("GET /assets/{name...}", func(w http.ResponseWriter, r *http.Request) {
		serveAsset(w, r, r.PathValue("name"))
	})
	s.mux.HandleFunc("GET "+apiPrefix+"/openapi.json", func(w http.ResponseWriter, r *http.Request) {
		serveAsset(w, r, "openapi.json")
	})
	for _, rt := range routes {
		s.mux.HandleFunc(rt.method+" "+apiPrefix+rt.path, func(w http.ResponseWriter, r *http.Request) {
			s.serveAPI(w, r, &rt)
		})
	}
	s.mux.HandleFunc(apiPrefix+"/", func(w http.ResponseWriter, _ *http.Request) {
		writeError(w, refuse(http.StatusNotFound, "no such endpoint or method; see %s/openapi.json", apiPrefix))
	})
	return s
}

func (s *Console) loginRequired() bool {
	return s.Authenticates() || s.Node.View.Image().Security != nil
}

// Close closes the Kafka clients, and ends the sampling.
func (s *Console) Close() {
	s.clients.closeAll()
	if pid := s.Node.Inspector.Load(); pid != nil {
		s.Node.Runtime.System.Root.Send(pid, &stopSampling{})
	}
}

// ServeHTTP accepts paths with and without the prefix of --console-url, since a proxy may or may not strip it.
func (s *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch prefix := s.public.prefix; {
	case prefix != "" && r.URL.Path == prefix:
		http.Redirect(w, r, prefix+"/", http.StatusFound)
	case strings.HasPrefix(r.URL.Path, prefix+"/"):
		http.StripPrefix(prefix, http.HandlerFunc(s.serve)).ServeHTTP(w, r)
	default:
		s.serve(w, r)
	}
}

func (s *Console) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", securityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	if s.Settings.Console == config.ConsoleOff {
		writeError(w, refuse(http.StatusNotFound, "the console is turned off (--console off)"))
	} else if err := s.checkOrigin(r); err != nil {
		writeError(w, err)
	} else {
		s.mux.ServeHTTP(w, r)
	}
}

func serveAsset(w http.ResponseWriter, r *http.Request, name string) {
	data, err := fs.ReadFile(assets, "assets/"+name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	// The system's MIME table may be wrong, and browsers refuse a script module with the wrong content type.
	types := map[string]string{"html": "text/html", "js": "text/javascript", "css": "text/css",
		"json": "application/json", "svg": "image/svg+xml", "LICENSE": "text/plain"}
	w.Header().Set("Content-Type", types[name[strings.LastIndexByte(name, '.')+1:]]+"; charset=utf-8")
	_, _ = w.Write(data)
}

func (s *Console) serveAPI(w http.ResponseWriter, r *http.Request, rt *route) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	if rt.public {
		r.Body = http.MaxBytesReader(w, r.Body, maxLoginBody)
	}
	c := &call{ctx: ctx, console: s, route: rt, r: r}
	defer c.finish()
	if err := c.admit(); err != nil {
		writeError(w, err)
		return
	}
	began := time.Now()
	out, err := rt.handle(c)
	if c.admin != nil && r.Method != http.MethodGet {
		err = c.admin.ExplainLostChange(err, began)
	}
	if err != nil && c.admin != nil && statusOf(err) == http.StatusServiceUnavailable {
		err = c.admin.ExplainAddresses(err)
	}
	if err != nil {
		writeError(w, err)
	} else if file, ok := out.(download); ok {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": file.name}))
		_, _ = w.Write(file.data)
	} else {
		writeJSON(w, http.StatusOK, out)
	}
}

// slots is a counting semaphore.
type slots chan struct{}

// acquire reports whether it got a slot before ctx ended.
func (s slots) acquire(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// failure is the body of every response that is not 200.
type failure struct {
	Message string `json:"error"`
	status  int
}

func (f *failure) Error() string { return f.Message }

func refuse(status int, format string, args ...any) error {
	return &failure{fmt.Sprintf(format, args...), status}
}

func invalid(format string, args ...any) error { return refuse(http.StatusBadRequest, format, args...) }

// explained adds a broker's message to its error.
func explained(err error, message string) error {
	if e, ok := errors.AsType[*kerr.Error](err); ok && message != "" {
		return &failure{e.Message + ": " + message, statusOf(err)}
	}
	return err
}

func statusOf(err error) int {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status
	}
	if refusal, ok := errors.AsType[*schemaapi.Error](err); ok {
		return registryStatus(refusal)
	}
	e, ok := errors.AsType[*kerr.Error](err)
	switch {
	case errors.Is(err, admin.ErrNotFound):
		return http.StatusNotFound
	case errors.Is(err, admin.ErrInvalid):
		return http.StatusBadRequest
	case errors.Is(err, admin.ErrConflict) || e == kerr.TopicAlreadyExists:
		return http.StatusConflict
	case !ok:
		return http.StatusServiceUnavailable
	case e == kerr.SaslAuthenticationFailed:
		return http.StatusUnauthorized
	case strings.HasSuffix(e.Message, "_AUTHORIZATION_FAILED"):
		return http.StatusForbidden
	case e == kerr.UnknownTopicOrPartition || e == kerr.GroupIDNotFound || e == kerr.ResourceNotFound:
		return http.StatusNotFound
	case e.Retriable:
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}

func describe(err error) string {
	if e, ok := errors.AsType[*admin.AddressError](err); ok {
		return describe(e.Err) + "; " + e.Hint
	}
	if errors.Is(err, context.DeadlineExceeded) {
		if schemaclient.Unavailable(err) {
			return "the schema registry did not answer in time"
		}
		if errors.Is(err, admin.ErrLostChange) {
			return "timed out; " + admin.ErrLostChange.Error()
		}
		return "timed out; a node may be down"
	}
	return err.Error()
}

func writeError(w http.ResponseWriter, err error) {
	writeJSON(w, statusOf(err), failure{Message: describe(err)})
}

// writeJSON writes a JSON response. It escapes unprintable characters, since curl may print them to a terminal.
func writeJSON(w http.ResponseWriter, status int, v any) {
	data, err := json.Marshal(v)
	if err != nil {
		http.Error(w, "cannot encode the response: "+err.Error(), http.StatusInternalServerError)
		return
	}
	var b strings.Builder
	for _, r := range string(data) {
		if unicode.IsGraphic(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			_, _ = fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, b.String())
}
