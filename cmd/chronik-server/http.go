package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/net/netutil"

	"chronik/wal/vfs"
)

// maxObserving is how many connections are served at the same time. Others are not accepted until one
// ends, so that they take no file descriptor: if the log got none for its next file, the process would
// have to end.
const maxObserving = 100

// observerLimit returns maxObserving, or less if the process has few file descriptors.
func observerLimit() int {
	_, spare := vfs.DescriptorLimit()
	return min(maxObserving, max(spare/8, 4))
}

// observer is the server for /metrics, /healthz, /readyz, /faults and, to find bottlenecks, /debug/pprof.
type observer struct {
	server *http.Server
	Addr   string
}

// startObserver listens on addr and serves until Close. ready reports whether the node can serve clients,
// and if not, why. more adds paths.
func startObserver(addr string, set *metrics.Set, log *slog.Logger, ready func() (bool, string), more func(*http.ServeMux)) (*observer, error) {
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
	o := &observer{Addr: l.Addr().String(), server: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}}
	go func() {
		if err := o.server.Serve(netutil.LimitListener(l, observerLimit())); err != nil && !errors.Is(err, http.ErrServerClosed) {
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
