package message

// InspectTag is the tagged field of DescribeLogDirs that carries an Inspect query, and its answer.
const InspectTag = 0x6373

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
}
