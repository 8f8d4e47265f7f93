package message

import "encoding/json"

// PeerRegistry is a query to the schema registry's leader, or its result, in parts that package registry defines.
// With neither, it announces the leader's revision. It needs feature level 4.
type PeerRegistry struct {
	Token    uint64          `json:"token,omitempty"` // set by the link
	Revision json.RawMessage `json:"revision"`
	Query    json.RawMessage `json:"query,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
	Body     []byte          `json:"-"` // of the HTTP request or response; it follows the line of JSON
}
