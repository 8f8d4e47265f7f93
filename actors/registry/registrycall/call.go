// Package registrycall is how other actors call the schema registry, without importing it.
package registrycall

import (
	"time"

	"chronik/actors/access/gate"
	"chronik/actors/message"
	"chronik/protocol/schemaapi"
)

const (
	// RequestTimeout is how long a node tries to get an answer from the shard.
	RequestTimeout = 10 * time.Second
	// ReplyTimeout is how long to wait for the registry's reply.
	ReplyTimeout = RequestTimeout + 2*time.Second
)

// ErrTimeout stands for a reply that did not come.
var ErrTimeout = schemaapi.Errorf(schemaapi.Timeout, "the schema registry did not answer in time; a change may still take effect")

// Call asks the manager, Node.Registry, to serve a request of the REST API.
type Call struct {
	message.ReplyTo
	schemaapi.Request
	Caller gate.Subject
	// Internal marks a request of the broker itself, which ACLs do not apply to. Caller is still audited.
	Internal bool
}

// CallReply answers Call. The body must not be changed.
type CallReply struct {
	message.Answered
	schemaapi.Response
}
