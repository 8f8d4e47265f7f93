package message

import (
	"encoding/json"

	"chronik/protocol/kerror"
)

// ControllerService names what answers a ControllerCall.
type ControllerService string

// The services, with their requests and responses.
const (
	ControllerAutopilot ControllerService = "autopilot" // *PartitionPageRequest; a Page, or for nil a Status
	ControllerBackup    ControllerService = "backup"    // BackupRequest; admincall.BackupTask
	ControllerHealth    ControllerService = "health"    // none; health.Report
	ControllerLinks     ControllerService = "links"     // see package link; any node may ask any other
	ControllerSecure    ControllerService = "secure"    // provision.Request; provision.Status; needs feature level 5
)

// ControllerCall carries an admin call, which a broker has authorized, to a dedicated controller. It goes to the link,
// and on the controller to the service. Any reply but a ControllerReply means that the link is down.
type ControllerCall struct {
	ReplyTo
	ControllerRequest
}

// ControllerRequest is the transmitted part of a ControllerCall. It needs feature level 4.
type ControllerRequest struct {
	Service ControllerService `json:"Service"`
	Body    json.RawMessage   `json:"Body"`
}

// ControllerReply answers ControllerCall.
type ControllerReply struct {
	Answered
	ControllerResult
}

// ControllerResult is the transmitted part of a ControllerReply.
type ControllerResult struct {
	Reason  kerror.Code     `json:"Reason,omitempty"`
	Message string          `json:"Message,omitempty"`
	Body    json.RawMessage `json:"Body,omitempty"`
}

// Reply returns the reply with a response.
func (m *ControllerCall) Reply(response any) *ControllerReply {
	body, err := json.Marshal(response)
	if err != nil {
		return m.Refusal(kerror.UnknownServerError, err.Error())
	}
	return &ControllerReply{Answered{m.Token}, ControllerResult{Body: body}}
}

// Refusal returns the reply with an error.
func (m *ControllerCall) Refusal(code kerror.Code, text string) *ControllerReply {
	return &ControllerReply{Answered{m.Token}, ControllerResult{Reason: code, Message: text}}
}
