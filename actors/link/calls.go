package link

import (
	"encoding/json"
	"fmt"

	"chronik/actors/api/admincall"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

const (
	// maxCalls bounds the admin calls under way in the cluster.
	maxCalls = 64
	// conflictRetries is how many times a call is retried because its topics were modified concurrently.
	conflictRetries = 3

	// The calls that any node serves. The others have the names of admin calls, and go to the metadata leader.
	pollCall = "poll"
	syncCall = "sync"
)

type handler func(body json.RawMessage, reply func(json.RawMessage, error))

func typed[Req, Resp any](handle func(*Req, func(Resp, error))) handler {
	return func(body json.RawMessage, reply func(json.RawMessage, error)) {
		var req Req
		if err := json.Unmarshal(body, &req); err != nil {
			reply(nil, err)
			return
		}
		handle(&req, func(resp Resp, err error) { reply(must.JSON(resp), err) })
	}
}

func (s *service) handler(name string) handler {
	switch name {
	case pollCall:
		return typed(s.describeMirrors)
	case syncCall:
		return s.serveSync
	case message.CopySchemasCall:
		return s.onLeader(typed(s.copySchemas))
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

func (s *service) serve(call message.LinkCall, reply func(json.RawMessage, error)) {
	s.handler(call.Name)(call.Body, reply)
}

// onLeader wraps a handler so that it runs only on the metadata leader, with up-to-date metadata and runners.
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
