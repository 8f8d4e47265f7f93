package connection

import (
	"errors"
	"slices"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/actortest/stage"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
)

// proxiedScene is the broker actor that owns a Proxied, and the handler of its sockets. Spawned connections never run.
type proxiedScene struct {
	*stage.Stage
	proxied                 Proxied
	broker                  actor.Actor
	box                     *ask.Box
	spawned, frames, closed int
	replies                 []error
}

type receiver func()

func (r receiver) Receive(actor.Context) { r() }

func newProxiedScene(t *testing.T) *proxiedScene {
	s := &proxiedScene{Stage: stage.New(t, 1)}
	s.Node.Runtime = &actors.Runtime{Props: func(actors.Kind, func() actor.Actor) *actor.Props { return nil }}
	s.box = s.Node.NewBox()
	s.broker = receiver(func() { s.box.Receive(s) })
	s.Hand(s.broker, &actor.Started{})
	return s
}

func (s *proxiedScene) Frame(env.Frame) { s.frames++ }
func (s *proxiedScene) Closed(error)    { s.closed++ }

func (s *proxiedScene) Spawn(*actor.Props) *actor.PID {
	s.spawned++
	return nil
}

// idle adds an idle socket for a principal.
func (s *proxiedScene) idle(principal string) *proxiedSocket {
	socket := &proxiedSocket{owner: &s.proxied, box: s.box, client: proxiedClient{principal: principal}}
	s.proxied.keep(socket)
	s.box.After(proxiedIdle, socket.expire)
	return socket
}

func (s *proxiedScene) started(principal string, maxFrame int) *proxiedSocket {
	socket := s.idle(principal)
	socket.Start(env.SocketLimits{MaxFrame: maxFrame}, s)
	s.Pass(s.broker, 0)
	s.frames = 0 // Start expects a request, and has delivered an empty one
	return socket
}

func (s *proxiedScene) serve(principal string, size int64) {
	logins := &auth.Service{Listeners: []*auth.Listener{{Listener: config.Listener{Protocol: config.SASLPlaintext}}}}
	s.proxied.Serve(s.box, s.Node, logins, &Shared{},
		peerlink.ProxiedRequest{Principal: principal, Frame: make([]byte, size)},
		func(_ []byte, err error) { s.replies = append(s.replies, err) })
}

func (s *proxiedScene) wantReplies(t *testing.T, want ...error) {
	t.Helper()
	s.Pass(s.broker, 0)
	if !slices.EqualFunc(s.replies, want, errors.Is) {
		t.Fatalf("the replies are %v, want %v", s.replies, want)
	}
	s.replies = nil
}

func TestProxiedConnectionExpiresOnlyWhenIdle(t *testing.T) {
	s := newProxiedScene(t)
	socket := s.started("User:a", 10)
	s.serve("User:a", 1)
	for range 3 {
		s.Pass(s.broker, proxiedIdle)
	}
	socket.Send(nil, nil)
	s.wantReplies(t, nil)
	s.serve("User:a", 1)
	socket.Send(nil, nil)
	s.wantReplies(t, nil)
	s.Pass(s.broker, proxiedIdle)
	if s.closed != 0 || s.spawned != 0 || s.frames != 2 {
		t.Fatalf("in use: %d closed, %d opened, %d frames", s.closed, s.spawned, s.frames)
	}
	s.Pass(s.broker, proxiedIdle)
	if s.closed != 1 || len(s.proxied.idle) != 0 || s.box.Len() != 0 {
		t.Fatalf("idle: %d closed, %d kept, %d timers", s.closed, len(s.proxied.idle), s.box.Len())
	}
	s.serve("User:a", 1)
	if s.spawned != 1 || s.box.Len() != 1 {
		t.Errorf("after the expiry: %d opened, %d timers", s.spawned, s.box.Len())
	}
}

func TestProxiedConnectionServesOneClient(t *testing.T) {
	s := newProxiedScene(t)
	s.started("User:a", 10)
	s.serve("User:b", 1)
	if s.frames != 0 || s.spawned != 1 {
		t.Errorf("%d frames on another user's connection, %d opened", s.frames, s.spawned)
	}
}

func TestProxiedLimits(t *testing.T) {
	s := newProxiedScene(t)
	limit := s.Node.Budget.RESTProxy()
	socket := s.started("User:a", int(limit))
	s.serve("User:a", limit+1)
	s.wantReplies(t, errLargeFrame)

	s.serve("User:a", limit)
	s.serve("User:a", 1)
	s.wantReplies(t, errNoMemory)
	socket.Close()
	s.wantReplies(t, errHungUp)

	socket = s.idle("User:a")
	s.serve("User:a", 1)
	socket.Close() // as a connection does at a limit, before it starts the socket
	s.wantReplies(t, errNotOpened)
	if held := s.proxied.memory.Load(); held != 0 || s.frames != 1 || len(s.proxied.idle) != 0 {
		t.Errorf("%d bytes held, %d frames, %d kept", held, s.frames, len(s.proxied.idle))
	}
}
