package message

import "encoding/json"

// PeerRegistry carries a query to the schema registry's leader, or its result; package registry defines the fields' formats.
// With neither Query nor Result, it announces the leader's revision. It needs feature level 4.
type PeerRegistry struct {
	Token    uint64          `json:"token,omitempty"` // set by the peer connection
	Revision json.RawMessage `json:"revision"`
	Query    json.RawMessage `json:"query,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
	Body     []byte          `json:"-"` // of the HTTP request or response; it follows the line of JSON
}
