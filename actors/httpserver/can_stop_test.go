package httpserver

import (
	"fmt"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// Otherwise, waiting probes would pile up beyond the limit of connections.
func TestEvictionEndsWaitingProbe(t *testing.T) {
	began, ended := make(chan struct{}), make(chan struct{})
	n := serve(t, unprotected, false, Service{Paths: []string{"/probe"}, Access: Public, Routes: func(n *Server) Routes {
		return Routes{"/probe": func(w http.ResponseWriter, r *http.Request) {
			close(began)
			(&stopProbe{server: n, busy: make(chan struct{}, 1)}).serve(w, r)
			close(ended)
		}}
	}})
	dial := func() net.Conn {
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	await := func(what string, done chan struct{}) {
		select {
		case <-done:
		case <-time.After(20 * time.Second):
			t.Fatal("the probe does not", what)
		}
	}
	_, _ = fmt.Fprint(dial(), "GET /probe?wait=1h HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx")
	await("begin", began)
	for range observerLimit() {
		dial()
	}
	await("end", ended)
}

func TestStopChecksPauseByTheirCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &stopProbe{busy: make(chan struct{}, 1), scan: 100 * time.Millisecond}
		p.busy <- struct{}{}
		for _, want := range []time.Duration{time.Second, stopCheckPause} {
			began := time.Now()
			p.release()
			p.busy <- struct{}{}
			if got := time.Since(began); got != want {
				t.Errorf("paused for %v, want %v", got, want)
			}
		}
	})
}
