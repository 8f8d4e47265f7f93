package peerlink

import (
	"bytes"
	"encoding/json"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

var (
	errOlderPeer  = extension.Errorf(kerror.UnsupportedVersion, "the node does not know this call; upgrade it")
	errBadRequest = extension.Errorf(kerror.InvalidRequest, "the request has a value that cannot be encoded as JSON")
	errBadAnswer  = extension.Errorf(kerror.UnknownServerError, "malformed response from the node")
)

// format is the wire encoding of a call's requests and responses.
type format[Req, Resp any] struct {
	// encodeRequest returns nil if the request cannot be encoded, which only happens in the envelope format.
	encodeRequest func(token uint64, req Req) []byte
	// decodeRequest reports whether a request frame belongs to this call, and decodes it.
	decodeRequest func(*callFrame) (Req, bool, error)
	// encodeResponse returns nil if the format cannot represent the error. The caller then times out.
	encodeResponse func(token uint64, req Req, resp Resp, err *extension.Error) []byte
	decodeResponse func(*callFrame) (Resp, error)
}

// callFrame is a request or an answer as it was received.
type callFrame struct {
	kind   byte // of the request, also in an answer
	token  uint64
	answer bool
	size   int

	// Only the body of the frame's kind is set.
	describe     describe
	described    described
	forward      message.ForwardMeta
	forwardReply message.ForwardMetaReply
	transaction  transactionFrame
	share        message.PeerShare
	registry     message.PeerRegistry
	poll         pollFrame
	backup       BackupStepRequest
}

func decodeCall(kind byte, body []byte) (*callFrame, error) {
	f, err := &callFrame{kind: kind, size: 2 + len(body)}, errMalformed
	switch kind {
	case kindDescribe:
		err = json.Unmarshal(body, &f.describe)
		f.token = f.describe.Token
	case kindDescribed:
		err = json.Unmarshal(body, &f.described)
		f.kind = kindDescribe
		f.token, f.answer = f.described.Token, true
	case kindForward:
		err = json.Unmarshal(body, &f.forward)
		f.token = f.forward.ID
	case kindForwardReply:
		err = json.Unmarshal(body, &f.forwardReply)
		f.token = f.forwardReply.ID
		if f.token != 0 { // otherwise it is a notice
			f.kind, f.answer = kindForward, true
		}
	case kindTransaction:
		err = json.Unmarshal(body, &f.transaction)
		f.token, f.answer = f.transaction.Token, f.transaction.Answer
	case kindShare:
		err = json.Unmarshal(body, &f.share)
		f.token, f.answer = f.share.Token, f.share.Answer
	case kindRegistry:
		head, rest, _ := bytes.Cut(body, []byte("\n"))
		err = json.Unmarshal(head, &f.registry)
		f.registry.Body = bytes.Clone(rest)
		f.token, f.answer = f.registry.Token, f.registry.Result != nil
	case kindAutopilot:
		err = json.Unmarshal(body, &f.poll)
		if r := f.poll.Report; r != nil {
			f.token, f.answer = r.ID.Seq, true
		}
	case kindBackup:
		err = json.Unmarshal(body, &f.backup)
		f.token, f.answer = uint64(f.backup.Seq), f.backup.Answer != nil
	}
	if err != nil { // its text may quote the frame
		return nil, errMalformed
	}
	return f, nil
}

type envelopeRequest struct {
	Service string          `json:"Service"`
	Body    json.RawMessage `json:"Body"`
}

type envelopeResult struct {
	Reason  kerror.Code     `json:"Reason,omitempty"`
	Message string          `json:"Message,omitempty"`
	Body    json.RawMessage `json:"Body,omitempty"`
}

// envelope is the format of all new calls: a name and JSON. It needs feature level 4.
func envelope[Req, Resp any](name string) *format[Req, Resp] {
	return &format[Req, Resp]{
		encodeRequest: func(token uint64, req Req) []byte {
			body, err := json.Marshal(&req)
			if err != nil {
				return nil
			}
			return encodeJSON(kindDescribe, &describe{Token: token, Call: &envelopeRequest{name, body}})
		},
		decodeRequest: func(f *callFrame) (req Req, ok bool, err error) {
			if c := f.describe.Call; c != nil && c.Service == name {
				ok, err = true, json.Unmarshal(c.Body, &req)
			}
			return req, ok, err
		},
		encodeResponse: func(token uint64, _ Req, resp Resp, refusal *extension.Error) []byte {
			if refusal != nil {
				return refusedCall(token, refusal)
			}
			body, err := json.Marshal(&resp)
			if err != nil {
				return refusedCall(token, extension.ErrorFor(kerror.UnknownServerError, err.Error()))
			}
			return encodeJSON(kindDescribed, &described{Token: token, Result: &envelopeResult{Body: body}})
		},
		decodeResponse: func(f *callFrame) (resp Resp, err error) {
			switch r := f.described.Result; {
			case r == nil: // an older peer mistook the request for DescribeReplica
				err = errOlderPeer
			case r.Reason != kerror.None:
				err = extension.ErrorFor(r.Reason, r.Message)
			case json.Unmarshal(r.Body, &resp) != nil:
				err = errBadAnswer
			}
			return resp, err
		},
	}
}

func refusedCall(token uint64, err *extension.Error) []byte {
	return encodeJSON(kindDescribed, &described{Token: token, Result: &envelopeResult{Reason: err.Code, Message: err.Message}})
}
