package httpserver

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

type stoppedClock struct{ env.Clock }

func (stoppedClock) Now() time.Time           { return time.UnixMilli(0) }
func (stoppedClock) Monotonic() time.Duration { return time.Second }

func TestObservationDoesNotOpenMetrics(t *testing.T) {
	cfg, view := config.Default(), cluster.NewView(1, nil)
	cfg.Access.Authorize = true
	im := *view.Image()
	im.Access = &cluster.Access{Observed: map[string]int64{"User:a": 1000}}
	view.Publish(&im)
	view.Confirm(time.Second)
	c := &Caller{gate: &gate.Gate{Config: func() *config.Broker { return cfg }, View: view, Clock: stoppedClock{},
		Log: (*audit.Log)(nil)}}
	n := &Server{Options: Options{Settings: &config.Settings{MetricsAuth: true}, Auth: secured}}
	w := httptest.NewRecorder()
	if n.authorizeHTTP(w, httptest.NewRequest("GET", "/metrics", nil), Service{Access: Monitor}, c) || w.Code != http.StatusForbidden {
		t.Errorf("status %d", w.Code)
	}
	if err := c.gate.Authorize(c.Subject, gate.On(acl.Cluster, acl.Describe), acl.ClusterName); err != nil {
		t.Errorf("the user is not observed: %v", err)
	}
}
