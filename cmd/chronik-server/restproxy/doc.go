// Package restproxy serves the produce routes and the topic listings of Confluent's REST proxy, versions 2 and 3.
//
// Package httpserver logs a request in. The proxy turns it into Kafka requests, which each partition's leader serves
// on a connection that has the caller's principal and address (peerlink.ClientRequest). So ACLs, quotas, validation
// and the audit log are those of Kafka clients, and no credential leaves the node.
//
//	proxy.go      the table of routes; shutdown
//	call.go       one HTTP request: its body, its topic and its Kafka requests
//	limits.go     memory, and the throttle times of users
//	v2.go, v3.go  the formats of records and results; stream.go has chunked requests of v3
//	listings.go   clusters and topics
//	schemas.go    finds schemas with the caller's rights
//	delivery.go   partitioning, batches and retries; producers.go has the sequence numbers
//
// Invariants:
//
//  1. A record is reported as durable only after an acknowledgement with acks=all, and as refused only if no attempt
//     can have written it. Otherwise its outcome is unknown.
//  2. The records of a request reach each partition in their order, and at most once. An idempotent producer serves
//     one request at a time, with one batch in flight for each partition. After an unknown outcome it takes a new
//     epoch there, so that no later batch is mistaken for a retry.
//  3. A body is read only after the caller was authorized, its throttle time has passed, and memory is held for it.
//     A topic is created only for a valid record.
//  4. Every route that writes needs a content type that browsers do not send to another origin without its consent.
package restproxy
