//go:build e2e

package console

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/broker"
	"chronik/actors/message"
	"chronik/actors/netio"
	"chronik/actors/node/budget"
	"chronik/actors/objectstore/backend"
	"chronik/protocol/config"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is a standalone node and its console. Each response is checked against the OpenAPI file.
type rig struct {
	t       testing.TB
	console *Console
	spec    *document
	// These are those of the next requests.
	header http.Header
	remote string
	host   string
}

func start(t testing.TB, settings config.Settings) *rig {
	return startWith(t, settings, budget.Budget{})
}

func startWith(t testing.TB, settings config.Settings, memory budget.Budget) *rig {
	port, err := netio.ReservePort()
	check(t, err)
	settings.Mode, settings.NodeID, settings.DataDir = config.Standalone, 1, t.TempDir()
	settings.BindAddr, settings.KafkaPort = "127.0.0.1", port
	log, set, fatal := slog.New(slog.DiscardHandler), metrics.NewSet(), func(why string) { panic(why) }
	e, runtime := netio.NewEnv(log, fatal), actors.NewRuntime(set, log, fatal)
	e.Tables, err = backend.NewTables(&settings, nil)
	check(t, err)
	service, err := auth.Open(e, &settings)
	check(t, err)
	h, err := broker.Start(broker.Options{Settings: &settings, Env: e, Runtime: runtime, Metrics: set, Auth: service,
		Budget: memory})
	check(t, err)
	r := &rig{t: t, header: http.Header{}, remote: "127.0.0.1:1", host: "localhost:9093",
		console: New(Options{Settings: &settings, Node: h.Node, Authenticates: service.Authenticates,
			ProviderCAs: service.ProviderCAs})}
	t.Cleanup(func() {
		r.console.Close()
		stopped := actor.NewFuture(runtime.System, time.Minute)
		runtime.System.Root.Send(h.Broker, &message.Shutdown{ReplyTo: message.ReplyTo{PID: stopped.PID()}})
		check(t, stopped.Wait())
		check(t, runtime.System.Root.StopFuture(h.Broker).Wait())
	})
	data, err := assets.ReadFile("assets/openapi.json")
	check(t, err)
	check(t, json.Unmarshal(data, &r.spec))
	return r
}

// send takes "METHOD PATH", with a path below the API's prefix unless it starts with "//".
func (r *rig) send(request, content string) *httptest.ResponseRecorder {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	path = apiPrefix + path
	if strings.Contains(request, " //") {
		path = path[len(apiPrefix)+1:]
	}
	req := httptest.NewRequestWithContext(r.t.Context(), method, path, strings.NewReader(content))
	req.Header.Set("Content-Type", jsonType)
	for name, values := range r.header {
		req.Header[name] = values
	}
	req.Host, req.RemoteAddr = r.host, r.remote
	w := httptest.NewRecorder()
	r.console.ServeHTTP(w, req)
	_, pattern, _ := strings.Cut(req.Pattern, " "+apiPrefix)
	if op, ok := r.spec.Paths[pattern][strings.ToLower(method)]; ok && w.Header().Get("Content-Type") == jsonType {
		response := op.Responses["default"]
		if w.Code == http.StatusOK {
			response = op.Responses["200"]
		}
		var value any
		check(r.t, json.Unmarshal(w.Body.Bytes(), &value))
		check(r.t, r.spec.validate(response.Content[jsonType].Schema, value, request))
	}
	return w
}

// expect returns the body of a response that has a status.
func (r *rig) expect(status int, request, content string) string {
	r.t.Helper()
	w := r.send(request, content)
	if w.Code != status {
		r.t.Fatalf("%s: status %d, want %d: %.500s", request, w.Code, status, w.Body)
	}
	return w.Body.String()
}

func fetch[T any](r *rig, request, content string) (out T) {
	r.t.Helper()
	check(r.t, json.Unmarshal([]byte(r.expect(http.StatusOK, request, content)), &out))
	return out
}

func (r *rig) client(c credential, opts ...kgo.Opt) *kgo.Client {
	_, base, err := r.console.newClient(c)
	check(r.t, err)
	defer base.Close()
	cl, err := kgo.NewClient(append(append(base.Opts(), kgo.RetryTimeout(time.Minute)), opts...)...)
	check(r.t, err)
	r.t.Cleanup(cl.Close)
	return cl
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %.300s, want %.300s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}
