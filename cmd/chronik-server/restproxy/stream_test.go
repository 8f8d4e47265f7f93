package restproxy

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/access/auth"
	"chronik/actors/httpserver"
	"chronik/protocol/config"
)

// pipeResponse applies read deadlines to the pipe that carries the request's body.
type pipeResponse struct {
	*httptest.ResponseRecorder
	body net.Conn
}

func (w pipeResponse) SetReadDeadline(t time.Time) error { return w.body.SetReadDeadline(t) }

func pipeStream(t *testing.T, body net.Conn) (*stream, pipeResponse) {
	w, counter := pipeResponse{httptest.NewRecorder(), body}, &metrics.Counter{}
	port := &httpserver.Server{Options: httpserver.Options{Auth: &auth.Service{}, Settings: &config.Settings{},
		Services: []httpserver.Service{{Paths: []string{"/"}, Access: httpserver.Monitor}}}}
	proxy := &Proxy{stopping: t.Context(), memory: memory{limit: 1 << 20}, durable: counter, refused: counter, unknown: counter}
	return newStream(&call{Proxy: proxy, port: port, w: w, r: httptest.NewRequest(http.MethodPost, "/", body)}), w
}

func TestStreamStatusWithNothingWritten(t *testing.T) {
	for record, problem := range map[string]string{
		`{"valeu":1}`:                             "unknown field",
		`{"value":{"schema_id":0,"data":1}}`:      "from 1 to",
		`{"value":{"schema_version":0,"data":1}}`: "from 1 to",
	} {
		for open, want := range map[time.Duration]int{statusDelay / 2: http.StatusBadRequest, 2 * statusDelay: http.StatusOK} {
			synctest.Test(t, func(t *testing.T) {
				client, body := net.Pipe()
				go func() {
					for _, piece := range []string{record, record, "\n"} {
						_, _ = io.WriteString(client, piece)
					}
					sleep(t.Context(), open)
					_ = client.Close()
				}()
				s, w := pipeStream(t, body)
				f := s.run()
				if f != nil || w.Code != want || strings.Count(w.Body.String(), problem) != 2 {
					t.Errorf("%s, open for %v: %d %s, %v", record, open, w.Code, w.Body, f)
				}
			})
		}
	}
}

func TestStreamOfManyInvalidRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, body := net.Pipe()
		go func() {
			_, _ = io.WriteString(client, strings.Repeat(`{"valeu":1}`, 5000))
			_ = client.Close()
		}()
		s, w := pipeStream(t, body)
		s.memory.limit = 64 << 20
		f := s.run()
		_ = body.Close()
		if f == nil || !strings.Contains(f.message, "too many invalid") || w.Code != http.StatusBadRequest {
			t.Errorf("status %d, %v", w.Code, f)
		}
	})
}

// TestStreamDeadline checks that only a complete record renews the deadline. The records are invalid, so that they
// need no broker.
func TestStreamDeadline(t *testing.T) {
	const gap = streamTimeout * 2 / 5
	for name, c := range map[string]struct {
		pieces  []string // each is sent after the gap
		lasts   time.Duration
		reports int
	}{
		"silence":     {nil, streamTimeout, 0},
		"white space": {[]string{" ", "\n", " "}, streamTimeout, 0},
		"slow record": {[]string{`{"a"`, ":", "1}"}, streamTimeout, 0},
		"records":     {[]string{`{"a":1}`, `{"a":`, `2}{"a"`, ":"}, 3*gap + streamTimeout, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, body := net.Pipe()
			go func() {
				for _, piece := range c.pieces {
					if sleep(t.Context(), gap) {
						_, _ = io.WriteString(client, piece)
					}
				}
			}()
			s, w := pipeStream(t, body)
			began := time.Now()
			f := s.run()
			_ = body.Close()
			reports := strings.Count(w.Body.String(), "\n")
			if f == nil || f.status != http.StatusRequestTimeout || time.Since(began) != c.lasts || reports != c.reports {
				t.Errorf("%s: ended after %v and %d reports: %v", name, time.Since(began), reports, f)
			}
		})
	}
}
