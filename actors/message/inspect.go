package message

import "time"

// Inspect asks a node's inspector for what Kafka's API cannot tell. The console defines query and answer.
type Inspect struct {
	ReplyTo
	Query []byte
}

// InspectReply answers Inspect.
type InspectReply struct {
	Answered
	Answer []byte
}

// DescribeConnection asks a connection who its client is.
type DescribeConnection struct{ ReplyTo }

// DescribeConnectionReply answers DescribeConnection. ClientID and Software are those of the ApiVersions request.
type DescribeConnectionReply struct {
	Answered
	Principal, Address, Listener, ClientID, Software string
	// Protocol is the security protocol that the connection uses, whatever its listener is named.
	Protocol string
}

// ProduceTrace has the monotonic times at which a sampled batch passed each stage. It travels with AppendBatch and
// its reply, belongs to whoever has that message, and ends at the inspector.
type ProduceTrace struct {
	Sent         time.Duration // by the connection
	Appended     time.Duration // to the leader's log, in memory
	Written      time.Duration // to the file, before the sync; 0 if that is unknown
	Durable      time.Duration // on the leader's disk; 0 if the followers made a quorum before that
	Acknowledged time.Duration // by the replica
	Answered     time.Duration // back at the connection
}

// DescribeLag asks the lag monitor for the last hour of lag samples of a group that this node coordinates.
type DescribeLag struct {
	ReplyTo
	Group string
}

// DescribeLagReply answers DescribeLag.
type DescribeLagReply struct {
	Answered
	Samples []LagSample // oldest first
}

// LagSample is a group's lag some time ago.
type LagSample struct {
	Age     time.Duration
	Records int64
}
