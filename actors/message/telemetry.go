package message

import (
	"time"

	"chronik/protocol/kerror"
)

// ClientInstance is the id of a client instance (KIP-714).
type ClientInstance [16]byte

// TelemetryClient is what the connection and the request's header tell about a client.
type TelemetryClient struct {
	ID                            string
	SoftwareName, SoftwareVersion string
	Address                       string
	Port                          int32
	User                          string // as in budget.Pool
}

// GetTelemetrySubscriptions asks which metrics a client should push. An instance that is zero gets an id.
type GetTelemetrySubscriptions struct {
	ReplyTo
	Instance ClientInstance
	Client   TelemetryClient
}

// GetTelemetrySubscriptionsReply answers GetTelemetrySubscriptions.
type GetTelemetrySubscriptionsReply struct {
	Answered
	Reason       kerror.Code
	Instance     ClientInstance
	Subscription int32 // the id of what follows
	Metrics      []string
	Interval     time.Duration
}

// PushTelemetry passes on a client's metrics. Free is called once; Metrics are not used after that.
type PushTelemetry struct {
	ReplyTo
	Instance     ClientInstance
	Client       TelemetryClient
	Subscription int32
	Terminating  bool
	Codec        int8
	Metrics      []byte
	Free         func()
}

// PushTelemetryReply answers PushTelemetry.
type PushTelemetryReply struct {
	Answered
	Reason kerror.Code
}
