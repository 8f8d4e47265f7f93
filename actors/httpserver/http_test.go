package httpserver

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// TestObserversAreLimited checks that many connections to the metrics port take no file descriptors that the
// log needs, and keep no health check out.
func TestObserversAreLimited(t *testing.T) {
	running, release := make(chan bool), make(chan bool)
	slow := func(http.ResponseWriter, *http.Request) { running <- true; <-release }
	o := serve(t, unprotected, false, oneRoute("/slow", Operator, slow), oneRoute("/api/v1/session", Public, slow))
	send := func(text string) net.Conn {
		c, err := net.Dial("tcp", o.Addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if _, err := io.WriteString(c, text); err != nil {
			t.Fatal(err)
		}
		return c
	}
	status := func(c net.Conn) int {
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return 0
		}
		return resp.StatusCode
	}
	const rest = " HTTP/1.1\r\nHost: chronik\r\n\r\n"
	send("POST /api/v1/session" + rest) // the console takes no slot
	<-running
	var busy []net.Conn
	for range observerLimit() / busyShare {
		busy = append(busy, send("GET /slow"+rest))
		<-running
	}
	idle := send("GET /slow" + rest)
	if got := status(idle); got != http.StatusServiceUnavailable {
		t.Errorf("one request too many got status %d", got)
	}
	for range 2 * observerLimit() {
		send("")
	}
	if got := status(send("GET /healthz" + rest)); got != http.StatusOK {
		t.Errorf("the health check got status %d", got)
	}
	if _, err := io.Copy(io.Discard, idle); err != nil {
		t.Errorf("the oldest idle connection was not closed: %v", err)
	}
	close(release)
	for _, c := range busy {
		if got := status(c); got != http.StatusOK {
			t.Errorf("a running request got status %d", got)
		}
	}
}

func TestOneUserLeavesRequests(t *testing.T) {
	h, n := newHTTPConnections(64, 0), 0
	for n < 64 && h.begin(&httpConnection{}, "greedy", &h.requests) {
		n++
	}
	if n != 14 || !h.begin(&httpConnection{}, "modest", &h.requests) {
		t.Errorf("no room for another user after %d requests", n)
	}
}
