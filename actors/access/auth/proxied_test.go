package auth

import (
	"testing"

	"chronik/actors/node/health"
)

// The node of the proxy may be open while the leader is not.
func TestLeaderRefusesAnonymousProxiedClients(t *testing.T) {
	s := &Service{Listeners: []*Listener{{}}}
	if s.AdmitProxied(true, "127.0.0.1") != nil || s.AdmitProxied(false, "127.0.0.1") == nil {
		t.Error("a node that is not known to be open must serve exactly the clients with a login")
	}
}

func TestReportShowsAnUnencryptedRESTProxy(t *testing.T) {
	x := &Session{service: &Service{http: &Listener{}, restProxyAddr: "0.0.0.0:8082"}}
	var r health.Report
	x.ReportHealth(&r, true)
	if len(r.Ports) != 1 || r.Ports[0] != (health.Port{Name: "REST proxy", Address: "0.0.0.0:8082", Authenticates: true}) {
		t.Errorf("ports: %+v", r.Ports)
	}
}
