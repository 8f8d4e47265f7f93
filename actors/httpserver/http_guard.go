package httpserver

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"chronik/actors/access/auth"
	"chronik/actors/access/gate"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// guard passes a request on if it meets the Access of its service and a request slot is free. If public requests counted
// as busy, unauthenticated clients could starve /metrics.
func (n *Server) guard(next http.Handler, h *httpConnections) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s := serviceOf(n.Services, r.URL.Path); s.Access != Public {
			caller := n.newCaller(r, s)
			if !n.authorizeHTTP(w, r, s, caller) {
				return
			}
			c := r.Context().Value(connectionKey{}).(*httpConnection)
			user := ""
			if n.Auth.Authenticates() {
				user = caller.Subject.Principal
			}
			slots := h.slotsFor(s, c)
			if !poll(r.Context(), slots.wait, func() bool { return h.begin(c, user, slots) }) {
				s.refuse(w, r, http.StatusServiceUnavailable, "too many requests at a time; try again")
				return
			}
			defer h.end(c, user, slots)
			r = r.WithContext(context.WithValue(r.Context(), callerKey{}, caller))
		}
		next.ServeHTTP(w, r)
	})
}

// Reauthorize repeats the login of a long-running request, so that it does not outlive its credentials. If the request
// would now be refused, it returns nil, the status and the reason.
func (n *Server) Reauthorize(r *http.Request) (c *Caller, status int, why string) {
	s := serviceOf(n.Services, r.URL.Path)
	s.Refusal = func(_ http.ResponseWriter, _ *http.Request, code int, text string) { status, why = code, text }
	c = n.newCaller(r, s)
	if !n.authorizeHTTP(noResponse{}, r, s, c) {
		return nil, status, why
	}
	return c, http.StatusOK, ""
}

// noResponse discards the headers of a refusal.
type noResponse struct{ http.ResponseWriter }

func (noResponse) Header() http.Header { return http.Header{} }

// newCaller returns a caller that has not logged in.
func (n *Server) newCaller(r *http.Request, s Service) *Caller {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	c := &Caller{Subject: gate.Subject{Principal: acl.Anonymous, Host: host, Action: "HTTP"}, needs: s.Needs}
	if h := n.started.Load(); h != nil {
		c.gate = gate.Of(h.Node)
	}
	return c
}

// authorizeHTTP decides a request, and answers it if it is refused.
func (n *Server) authorizeHTTP(w http.ResponseWriter, r *http.Request, s Service, c *Caller) bool {
	access := s.Access
	metrics := access == Monitor
	if !metrics && c.gate != nil && (s.Queued || n.Settings.Mode == config.Standalone) {
		n.AwaitBootstrap(r.Context())
	}
	switch open := n.Auth.Unprotected(); {
	case access == PerResource && c.gate == nil:
		s.refuse(w, r, http.StatusServiceUnavailable, errStarting.Error())
		return false
	case n.Settings.Role == config.ControllerOnly && !n.Auth.Authenticates() && (!metrics || n.Settings.MetricsAuth):
		// It cannot tell whether the brokers require a login.
		s.refuse(w, r, http.StatusForbidden, "a dedicated controller has no logins; use --metrics-tls with client certificates")
		return false
	case metrics && !n.Settings.MetricsAuth:
		return true
	case open && !metrics:
		return n.admitOrigin(w, r, s)
	case open:
		s.refuse(w, r, http.StatusForbidden, auth.NoMetricsUsers)
		return false
	case !n.Auth.Authenticates():
		s.refuse(w, r, http.StatusServiceUnavailable, NotJoined)
		return false
	case s.Credentials != nil && !s.Credentials(n, w, r):
		return false
	case access == PerResource && r.Header.Get("Authorization") == "" && n.Auth.Migrating():
		return n.admitOrigin(w, r, s) // with the rights of a plaintext Kafka client
	}
	if !n.login(w, r, s, c) {
		return false
	}
	if access == PerResource {
		return true
	}
	operation := acl.Alter
	if metrics {
		operation = acl.Describe
	}
	if !c.gate.Permits(c.Subject, gate.On(acl.Cluster, operation), acl.ClusterName) {
		s.refuse(w, r, http.StatusForbidden, "the user needs the ACL operation "+operation.String()+" on the cluster")
		return false
	}
	return true
}

// NotJoined is why a request is refused after AwaitBootstrap has failed.
const NotJoined = "the node has not joined its cluster, which may need a login; try again"

const bootstrapTimeout = 5 * time.Second

// AwaitBootstrap waits until the node knows whether it needs a login. A new standalone node learns that a moment after
// it has printed its banner, and scripts do not expect a refusal in between. The registry also waits in a new cluster:
// its Go clients do not retry a 503, or retry without the body.
func (n *Server) AwaitBootstrap(ctx context.Context) (known bool) {
	return poll(ctx, bootstrapTimeout, func() bool { return n.Auth.Unprotected() || n.Auth.Authenticates() })
}

// poll calls try until it succeeds, at least once, and reports whether it did in time.
func poll(ctx context.Context, timeout time.Duration, try func() bool) bool {
	const pause = 10 * time.Millisecond
	for ; !try(); timeout -= pause {
		if timeout <= 0 || ctx.Err() != nil {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// login sets the caller's principal, or answers the request.
func (n *Server) login(w http.ResponseWriter, r *http.Request, s Service, c *Caller) bool {
	user, claim, err := n.Auth.AuthenticateHTTP(r)
	switch {
	case c.gate == nil || auth.Temporary(err):
		s.refuse(w, r, http.StatusServiceUnavailable, "cannot verify credentials now; try again")
	case err != nil:
		why := "invalid credentials; the node's log has the cause"
		if errors.Is(err, auth.ErrNoCredentials) {
			why = "authentication required: send a user's password, a bearer token or a client certificate"
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="chronik", charset="UTF-8"`)
		s.refuse(w, r, http.StatusUnauthorized, why)
	default:
		c.Subject.Principal, c.Subject.Claim = "User:"+user, claim
		return true
	}
	return false
}
