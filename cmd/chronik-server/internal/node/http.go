package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/wal/vfs"
)

// maxObserving is how many connections are open at the same time, so that they take few file descriptors: if the
// log got none for its next file, the process would have to end.
const maxObserving = 64

// observerLimit returns maxObserving, or less if the process has few file descriptors.
func observerLimit() int {
	_, spare := vfs.DescriptorLimit()
	return min(maxObserving, max(spare/8, 4))
}

// observer is the server for /metrics, /healthz, /readyz, /faults and, to find bottlenecks, /debug/pprof.
type observer struct {
	server *http.Server
	Addr   string
	Scheme string
}

// startObserver listens on addr and serves until Close. ready reports whether the node can serve clients,
// and if not, why. more adds paths. secure is nil for plaintext; authorize decides all requests but health checks.
func startObserver(addr string, set *metrics.Set, log *slog.Logger, ready func() (bool, string),
	more func(*http.ServeMux), secure *tls.Config, authorize authorizer) (*observer, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metricsHandler(set))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		ok, why := ready()
		if !ok {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprintln(w, why)
			return
		}
		fmt.Fprintln(w, "ready")
	})
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	more(mux)
	connections := &httpConnections{limit: observerLimit(), busy: map[net.Conn]bool{}}
	o := &observer{Addr: l.Addr().String(), Scheme: "http", server: &http.Server{
		Handler: connections.guard(mux, authorize), ConnContext: connections.accepted, ConnState: connections.changed,
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second,
		IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}}
	if secure != nil {
		l, o.Scheme = tls.NewListener(l, secure), "https"
	}
	go func() {
		if err := o.server.Serve(l); err != nil && !errors.Is(err, http.ErrServerClosed) {
			log.Error("metrics server failed", "error", err)
		}
	}()
	return o, nil
}

// Close closes the server and all connections. It does nothing for a nil observer.
func (o *observer) Close() {
	if o != nil {
		_ = o.server.Close()
	}
}
