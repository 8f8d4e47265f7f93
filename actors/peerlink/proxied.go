package peerlink

import "chronik/protocol/acl"

// ProxiedRequest is a Kafka request of a client that has logged in at the HTTP port of the calling node.
type ProxiedRequest struct {
	Principal string    `json:"Principal"`
	Claim     acl.Claim `json:"Claim,omitzero"`
	Host      string    `json:"Host"`  // the client's IP address
	Frame     []byte    `json:"Frame"` // without its length; the request must have a response
}
