package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"chronik/actors/budget"
)

// One in busyShare connections may run a request to a service that is not Public, and one in queuedShare
// to one that is Queued.
const busyShare, queuedShare = 4, 2

const queueTimeout = 5 * time.Second

// slots limit the requests that run at a time.
type slots struct {
	budget.Pool
	limit int
	wait  time.Duration
}

// httpConnections bounds the connections of the HTTP port. At the limit, the one that has been quiet for longest
// gives way, so that a health check always gets in. Connections that an authorized request is running on stay.
type httpConnections struct {
	limit            int
	mu               sync.Mutex
	open             []net.Conn // least recently used first
	busy             map[net.Conn]bool
	requests, queued slots // on the busy connections
	// cancel ends a connection's request. net/http does not notice a close while a body is unread.
	cancel map[net.Conn]context.CancelFunc
}

func newHTTPConnections(limit int) *httpConnections {
	return &httpConnections{limit: limit, busy: map[net.Conn]bool{}, cancel: map[net.Conn]context.CancelFunc{},
		requests: slots{limit: limit / busyShare}, queued: slots{limit: limit / queuedShare, wait: queueTimeout}}
}

type connectionKey struct{}

// accepted implements http.Server.ConnContext.
func (h *httpConnections) accepted(ctx context.Context, c net.Conn) context.Context {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.open) >= h.limit {
		at := slices.IndexFunc(h.open, func(c net.Conn) bool { return !h.busy[c] }) // there is one: see busyShare
		oldest := h.open[at]
		h.cancel[oldest]()
		if secure, ok := oldest.(*tls.Conn); ok {
			oldest = secure.NetConn() // closing TLS would wait for the peer
		}
		_ = oldest.Close()
		h.open = slices.Delete(h.open, at, at+1)
	}
	h.open = append(h.open, c)
	ctx, h.cancel[c] = context.WithCancel(ctx)
	return context.WithValue(ctx, connectionKey{}, c)
}

// changed implements http.Server.ConnState.
func (h *httpConnections) changed(c net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if state == http.StateClosed || state == http.StateHijacked {
		delete(h.cancel, c)
	}
	if at := slices.Index(h.open, c); at >= 0 {
		if h.open = slices.Delete(h.open, at, at+1); state != http.StateClosed && state != http.StateHijacked {
			h.open = append(h.open, c)
		}
	}
}

// begin marks a connection as busy, unless too many are, in all or of this user.
func (h *httpConnections) begin(c net.Conn, user string, of *slots) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !of.Take(user, 1, int64(of.limit)) {
		return false
	}
	h.busy[c] = true
	return true
}

func (h *httpConnections) end(c net.Conn, user string, of *slots) {
	h.mu.Lock()
	defer h.mu.Unlock()
	of.Add(user, -1)
	delete(h.busy, c)
}
