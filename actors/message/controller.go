package message

import (
	"encoding/json"

	"chronik/protocol/kerror"
)

// ControllerRequest is the envelope of a call between nodes, which was first used for dedicated controllers.
type ControllerRequest struct {
	Service string          `json:"Service"`
	Body    json.RawMessage `json:"Body"`
}

// ControllerResult answers ControllerRequest.
type ControllerResult struct {
	Reason  kerror.Code     `json:"Reason,omitempty"`
	Message string          `json:"Message,omitempty"`
	Body    json.RawMessage `json:"Body,omitempty"`
}
