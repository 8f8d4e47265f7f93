package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"chronik/actors/audit"
	"chronik/actors/auth"
	"chronik/actors/gate"
	"chronik/cmd/chronik-server/console"
	"chronik/protocol/acl"
)

// One in busyShare connections may run a request other than a health check.
const busyShare = 4

// authorizer decides a request other than a health check, and answers it if it is refused.
type authorizer func(http.ResponseWriter, *http.Request) bool

// authorizeHTTP is the node's authorizer.
func (n *server) authorizeHTTP(w http.ResponseWriter, r *http.Request) bool {
	metrics := r.URL.Path == "/metrics"
	switch open := n.auth.Unprotected(); {
	case metrics && !n.settings.MetricsAuth, open && !metrics:
		n.auditHTTP(r, acl.Anonymous)
		return true
	case open:
		refuseHTTP(w, http.StatusForbidden, auth.NoMetricsUsers)
		return false
	case !n.auth.Authenticates():
		refuseHTTP(w, http.StatusServiceUnavailable, "the node has not joined its cluster, which may need a login; try again")
		return false
	}
	operation := acl.Alter
	if metrics {
		operation = acl.Describe
	}
	user, err := n.auth.AuthenticateHTTP(r)
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	switch h := n.started.Load(); {
	case h == nil || auth.Temporary(err):
		refuseHTTP(w, http.StatusServiceUnavailable, "cannot verify credentials now; try again")
	case err != nil:
		why := "invalid credentials; the node's log has the cause"
		if errors.Is(err, auth.ErrNoCredentials) {
			why = "authentication required: send a user's password, a bearer token or a client certificate"
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="chronik", charset="UTF-8"`)
		refuseHTTP(w, http.StatusUnauthorized, why)
	case gate.Of(h.Node).Authorize(gate.Subject{Principal: "User:" + user, Host: host, Action: "HTTP"},
		gate.On(acl.Cluster, operation), acl.ClusterName) != nil:
		refuseHTTP(w, http.StatusForbidden, "the user needs the ACL operation "+operation.String()+" on the cluster")
	default:
		n.auditHTTP(r, "User:"+user)
		return true
	}
	return false
}

// auditHTTP records an authorized request that adds or removes faults. The console's changes are Kafka requests.
func (n *server) auditHTTP(r *http.Request, principal string) {
	h, changes := n.started.Load(), r.Method == http.MethodPost || r.Method == http.MethodDelete
	if h != nil && changes && n.settings.FaultInjection && strings.HasPrefix(r.URL.Path, "/faults") {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		h.Node.Audit.Record(audit.Event{Kind: audit.Change, Principal: principal, Host: host, Action: "alter-faults",
			Detail: r.Method + " " + r.URL.Path, Outcome: "authorized"})
	}
}

// httpConnections bounds the connections of the HTTP port. At the limit, the one that has been quiet for longest
// gives way, so that a health check always gets in. Connections that an authorized request is running on stay.
type httpConnections struct {
	limit int
	mu    sync.Mutex
	open  []net.Conn // least recently used first
	busy  map[net.Conn]bool
}

type connectionKey struct{}

// accepted implements http.Server.ConnContext.
func (h *httpConnections) accepted(ctx context.Context, c net.Conn) context.Context {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.open) >= h.limit {
		at := slices.IndexFunc(h.open, func(c net.Conn) bool { return !h.busy[c] }) // there is one: see busyShare
		oldest := h.open[at]
		if secure, ok := oldest.(*tls.Conn); ok {
			oldest = secure.NetConn() // closing TLS would wait for the peer
		}
		_ = oldest.Close()
		h.open = slices.Delete(h.open, at, at+1)
	}
	h.open = append(h.open, c)
	return context.WithValue(ctx, connectionKey{}, c)
}

// changed implements http.Server.ConnState.
func (h *httpConnections) changed(c net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at := slices.Index(h.open, c); at >= 0 {
		if h.open = slices.Delete(h.open, at, at+1); state != http.StateClosed && state != http.StateHijacked {
			h.open = append(h.open, c)
		}
	}
}

// setBusy reports false if too many connections are busy already.
func (h *httpConnections) setBusy(c net.Conn, busy bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !busy {
		delete(h.busy, c)
	} else if len(h.busy) < h.limit/busyShare {
		h.busy[c] = true
	}
	return h.busy[c] == busy
}

// guard passes health checks on, and other requests if authorize does and there is room. The console has its
// own login and limits; if its requests counted as busy, strangers could keep /metrics out.
func (h *httpConnections) guard(next http.Handler, authorize authorizer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" && r.URL.Path != "/readyz" && !console.Owns(r.URL.Path) {
			if !authorize(w, r) {
				return
			}
			c := r.Context().Value(connectionKey{}).(net.Conn)
			if !h.setBusy(c, true) {
				refuseHTTP(w, http.StatusServiceUnavailable, "too many requests at a time; try again")
				return
			}
			defer h.setBusy(c, false)
		}
		next.ServeHTTP(w, r)
	})
}
