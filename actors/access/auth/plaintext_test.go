package auth

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"chronik/actors/env"
	"chronik/protocol/provision"
)

type plaintextSocket struct {
	env.Socket
	closed bool
}

func (*plaintextSocket) RemoteAddr() string { return "192.0.2.1:1" }
func (s *plaintextSocket) Close()           { s.closed = true }

func TestPlaintextClients(t *testing.T) {
	t.Parallel()
	var p plaintextClients
	var open, silent plaintextSocket
	p.add(&open, 0).identify("open")
	p.add(&silent, 0)
	p.add(&plaintextSocket{}, 0).identify(provision.ClientID)
	visit := func(id string, at time.Duration) {
		c := p.add(&plaintextSocket{}, at)
		c.identify(id)
		c.end(at)
	}
	visit("gone", time.Second)
	visit("open", time.Second)
	want := []provision.PlaintextClient{{Host: "192.0.2.1", ClientID: "gone", Gone: 2 * time.Second},
		{Host: "192.0.2.1", ClientID: "open", Connections: 1}}
	if got := p.list(3 * time.Second); !slices.Equal(got, want) {
		t.Errorf("listed %+v", got)
	}
	for i := range 3 * maxPlaintextClients {
		visit(strconv.Itoa(i), time.Minute)
	}
	if got := p.list(time.Minute); len(got) != maxPlaintextClients+1 || got[0].Host != "" || len(p.conns) != 3 {
		t.Errorf("after a flood: %d entries, the first %+v; %d connections", len(got), got[0], len(p.conns))
	}
	if got := p.list(2 * provision.History); !slices.Equal(got, want[1:]) {
		t.Errorf("much later: %+v", got)
	}
	if n := p.closeAll(); n != 1 || !open.closed || silent.closed {
		t.Errorf("closed %d: open %v, silent %v", n, open.closed, silent.closed)
	}
}
