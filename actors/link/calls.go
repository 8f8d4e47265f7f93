package link

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/api/admincall"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// CallTimeout is how long a caller should wait.
	CallTimeout = 25 * time.Second
	// maxCalls bounds the admin calls under way in the cluster.
	maxCalls = 64
	// conflictRetries is how often a call begins again because its topics changed meanwhile.
	conflictRetries = 3

	// The calls that any node serves. The others have the names of admin calls, and go to the metadata leader.
	pollCall = "poll"
	syncCall = "sync"
)

// envelope is the body of a ControllerCall.
type envelope struct {
	Name string          `json:"Name"`
	Body json.RawMessage `json:"Body"`
}

// NewCall returns the message for an authorized call.
func NewCall[Req any](to message.ReplyTo, name string, req Req) *message.ControllerCall {
	return &message.ControllerCall{ReplyTo: to, ControllerRequest: message.ControllerRequest{
		Service: message.ControllerLinks, Body: mustMarshal(envelope{name, mustMarshal(req)})}}
}

// Address returns where to send calls for a node's link actor, or nil.
func Address(from *actors.Node, id kafka.NodeID) *actor.PID {
	if id == from.View.NodeID {
		return from.ClusterLinks
	}
	if n := from.View.Image().Nodes[id]; n != nil {
		return from.Link(n.Replica)
	}
	return nil
}

type handler func(body json.RawMessage, reply func(json.RawMessage, error))

func typed[Req, Resp any](handle func(*Req, func(Resp, error))) handler {
	return func(body json.RawMessage, reply func(json.RawMessage, error)) {
		var req Req
		if err := json.Unmarshal(body, &req); err != nil {
			reply(nil, err)
			return
		}
		handle(&req, func(resp Resp, err error) { reply(mustMarshal(resp), err) })
	}
}

func (s *service) handler(name string) handler {
	switch name {
	case pollCall:
		return typed(s.describeMirrors)
	case syncCall:
		return s.serveSync
	case admincall.LinkCreate.Name:
		return s.onLeader(typed(s.create))
	case admincall.LinkUpdate.Name:
		return s.onLeader(typed(s.update))
	case admincall.LinkDelete.Name:
		return s.onLeader(typed(s.delete))
	case admincall.LinkForward.Name:
		return s.onLeader(typed(s.forward))
	case admincall.LinkPromote.Name:
		return s.onLeader(typed(s.promote))
	case admincall.LinkDemote.Name:
		return s.onLeader(typed(s.demote))
	case admincall.LinkEndDrill.Name:
		return s.onLeader(typed(s.endDrill))
	case admincall.LinkStatus.Name:
		return s.onLeader(typed(s.status))
	case admincall.LinkPeer.Name:
		return s.onLeader(typed(s.peer))
	case admincall.LinkRoles.Name:
		return s.onLeader(typed(s.roles))
	}
	return func(_ json.RawMessage, reply func(json.RawMessage, error)) { reply(nil, extension.Unsupported(name)) }
}

func (s *service) serve(m *message.ControllerCall) {
	reply := func(body json.RawMessage, err error) {
		if err != nil {
			m.Send(s.box.ctx, m.Refusal(refusalOf(err)))
			return
		}
		m.Send(s.box.ctx, &message.ControllerReply{Answered: message.Answered{Token: m.Token},
			ControllerResult: message.ControllerResult{Body: body}})
	}
	var e envelope
	if err := json.Unmarshal(m.Body, &e); err != nil {
		reply(nil, err)
		return
	}
	s.handler(e.Name)(e.Body, reply)
}

// refusalOf keeps the code of a refusal, so that callers know what to repeat.
func refusalOf(err error) (kerror.Code, string) {
	var refusal *extension.Error
	if !errors.As(err, &refusal) {
		return kerror.InvalidRequest, err.Error()
	}
	return refusal.Code, strings.Replace(err.Error(), refusal.Error(), cmp.Or(refusal.Message, refusal.Code.Text()), 1)
}

// onLeader runs a handler with current metadata and runners.
func (s *service) onLeader(handle handler) handler {
	return func(body json.RawMessage, reply func(json.RawMessage, error)) {
		if s.calls >= maxCalls {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "too many concurrent link requests; try again"))
			return
		}
		s.calls++
		s.try(handle, body, conflictRetries, func(resp json.RawMessage, err error) {
			s.calls--
			reply(resp, err)
		})
	}
}

func (s *service) try(handle handler, body json.RawMessage, retries int, reply func(json.RawMessage, error)) {
	s.barrier(func(err error) {
		s.reconcile()
		if err == nil && s.term == 0 {
			err = errDeposed
		}
		if err != nil {
			reply(nil, err)
			return
		}
		handle(body, func(resp json.RawMessage, err error) {
			if retries > 0 && kafkaclient.RefusedWith(err, kerror.InvalidUpdateVersion) {
				s.try(handle, body, retries-1, reply)
				return
			}
			reply(resp, err)
		})
	})
}

var errDeposed = extension.Errorf(kerror.NotController, "the metadata leader has changed; try again")

func errNoLink(name string) error {
	return extension.ErrorFor(kerror.ResourceNotFound, fmt.Sprintf("link %.70q does not exist; see `link list`", name))
}
