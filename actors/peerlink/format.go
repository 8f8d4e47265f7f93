//nolint:unused // the linter misses calls through a generic interface
package peerlink

import (
	"bytes"
	"encoding/json"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

var (
	errOlderPeer = extension.Errorf(kerror.UnsupportedVersion, "the node does not know this call; upgrade it")
	errBadAnswer = extension.Errorf(kerror.UnknownServerError, "malformed response from the node")
)

// callFrame is a request or an answer as it was received.
type callFrame struct {
	token  uint64
	answer bool
	size   int
	body   any // points to the type of the frame's kind
}

func encodeCall(kind byte, frame any) []byte {
	b := encodeJSON(kind, frame)
	if m, ok := frame.(*message.PeerRegistry); ok {
		b = append(append(b, '\n'), m.Body...)
	}
	return b
}

func decodeCall(kind byte, body []byte) (*callFrame, error) {
	f := &callFrame{size: 2 + len(body)}
	var err error
	switch kind {
	case kindDescribe:
		f.token = decodeAs[describe](f, body, &err).Token
	case kindDescribed:
		f.token, f.answer = decodeAs[described](f, body, &err).Token, true
	case kindForward:
		f.token = decodeAs[message.ForwardMeta](f, body, &err).ID
	case kindForwardReply:
		f.token = decodeAs[message.ForwardMetaReply](f, body, &err).ID
		f.answer = f.token != 0
	case kindTransaction:
		m := decodeAs[message.PeerTransaction](f, body, &err)
		f.token, f.answer = m.Token, m.Answer
	case kindShare:
		m := decodeAs[message.PeerShare](f, body, &err)
		f.token, f.answer = m.Token, m.Answer
	case kindRegistry:
		head, rest, _ := bytes.Cut(body, []byte("\n"))
		m := decodeAs[message.PeerRegistry](f, head, &err)
		m.Body = bytes.Clone(rest)
		f.token, f.answer = m.Token, m.Result != nil
	case kindAutopilot:
		if r := decodeAs[pollFrame](f, body, &err).Report; r != nil {
			f.token, f.answer = r.ID.Seq, true
		}
	case kindBackup:
		m := decodeAs[BackupStepRequest](f, body, &err)
		f.token, f.answer = uint64(m.Seq), m.Answer != nil
	default:
		err = errMalformed
	}
	return f, err
}

func decodeAs[T any](f *callFrame, body []byte, err *error) *T {
	m := new(T)
	f.body = m
	if json.Unmarshal(body, m) != nil {
		*err = errMalformed
	}
	return m
}

// format is how the requests and responses of a call are sent.
type format[Req, Resp any] interface {
	encodeRequest(token uint64, req Req) []byte
	matches(*callFrame) bool
	decodeRequest(*callFrame) (Req, error)
	encodeAnswer(token uint64, req Req, resp Resp, err *extension.Error) []byte
	decodeAnswer(*callFrame) (Resp, *extension.Error)
}

// frames is a format whose request is the JSON of Q, and whose answer that of A.
type frames[Req, Resp, Q, A any] struct {
	kind, answerKind byte

	is    func(*Q) bool // calls share kinds
	ask   func(token uint64, req Req) *Q
	asked func(*Q) (Req, error)
	// answer returns nil if the frame has no room for the error. The caller then times out.
	answer   func(token uint64, req Req, resp Resp, err *extension.Error) *A
	answered func(*A) (Resp, *extension.Error)
}

func (c frames[Req, Resp, Q, A]) encodeRequest(token uint64, req Req) []byte {
	return encodeCall(c.kind, c.ask(token, req))
}

func (c frames[Req, Resp, Q, A]) matches(f *callFrame) bool {
	q, ok := f.body.(*Q)
	return ok && c.is(q)
}

func (c frames[Req, Resp, Q, A]) decodeRequest(f *callFrame) (Req, error) {
	return c.asked(f.body.(*Q))
}

func (c frames[Req, Resp, Q, A]) encodeAnswer(token uint64, req Req, resp Resp, err *extension.Error) []byte {
	if a := c.answer(token, req, resp, err); a != nil {
		return encodeCall(c.answerKind, a)
	}
	return nil
}

func (c frames[Req, Resp, Q, A]) decodeAnswer(f *callFrame) (Resp, *extension.Error) {
	if a, ok := f.body.(*A); ok {
		return c.answered(a)
	}
	return *new(Resp), errBadAnswer
}

// envelope is the format of all new calls: a name and JSON. It needs feature level 4.
func envelope[Req, Resp any](name string) frames[Req, Resp, describe, described] {
	return frames[Req, Resp, describe, described]{kind: kindDescribe, answerKind: kindDescribed,
		is: func(q *describe) bool { return q.Call != nil && q.Call.Service == name },
		ask: func(token uint64, req Req) *describe {
			return &describe{Token: token, Call: &message.ControllerRequest{Service: name, Body: must.JSON(req)}}
		},
		asked: func(q *describe) (req Req, err error) {
			err = json.Unmarshal(q.Call.Body, &req)
			return req, err
		},
		answer: func(token uint64, _ Req, resp Resp, refusal *extension.Error) *described {
			if refusal != nil {
				return refusedCall(token, refusal)
			}
			body, err := json.Marshal(&resp)
			if err != nil {
				return refusedCall(token, extension.ErrorFor(kerror.UnknownServerError, err.Error()))
			}
			return &described{Token: token, Result: &message.ControllerResult{Body: body}}
		},
		answered: func(a *described) (resp Resp, err *extension.Error) {
			switch {
			case a.Result == nil: // it has taken the frame for a DescribeReplica
				err = errOlderPeer
			case a.Result.Reason != kerror.None:
				err = extension.ErrorFor(a.Result.Reason, a.Result.Message)
			case json.Unmarshal(a.Result.Body, &resp) != nil:
				err = errBadAnswer
			}
			return resp, err
		},
	}
}

func refusedCall(token uint64, err *extension.Error) *described {
	return &described{Token: token, Result: &message.ControllerResult{Reason: err.Code, Message: err.Message}}
}
