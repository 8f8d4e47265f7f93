// Package api answers Kafka requests: each API has a file of its own and a row in registry.go.
//
// It is not an actor. A handler runs inside the connection actor that received the request (package
// connection). It reads the cluster through cluster.View, asks other actors by message, and answers with
// Call.Reply. Its continuations run inside the same connection actor, one at a time. Handlers know messages
// and kmsg, but not replicas or Raft, and package wal only for its ids.
//
//   - Receives: a decoded request in a Call, and the replies that the handler asked for.
//
//   - Sends: AppendBatch, Fetch, CancelFetch, ListOffsets, FindEpochEnd, DeleteRecords, DescribeReplica, ReadBarrier and
//     TransferLeadership to local replicas; MoveLeadership to the links; ReadCold to the segment readers;
//     AwaitRemote and ReadRemote to the remote reader;
//     MetaCommand to the metadata actor; EnsureTopic to the broker; GroupCall to the group manager; TxnCall
//     and WriteMarker to the transaction manager; the requests of message/share.go to the share manager;
//     AllocateProducerID to the producer id actor; GetTelemetrySubscriptions and PushTelemetry to the
//     telemetry actor; Check and Describe to the validator.
//
// # Invariants
//
//  1. Every call is answered exactly once (Reply, ReplyParts or NoReply), whatever happens to the actors
//     that were asked: a continuation (OnReply) also runs when no reply came in time.
//
//  2. ApiVersions is derived from registry.go, so that nothing is advertised without a handler. The
//     exception is Produce 0-2, explained there.
//
//  3. Partitions are answered in the order of the request. A partition that is named twice is answered
//     twice, except by ListOffsets and Fetch, as in Apache Kafka.
//
//  4. Errors are codes from package kerror. A code that the request's version does not know is replaced by
//     the older one that Apache Kafka sends.
//
//  5. The memory that clients can hold is bounded for the node (Shared.Budget): fetch and share sessions, responses,
//     and batches that were compressed anew.
//
//  6. A handler runs only through Row.Serve, after the rule of its row. It sees no part of a request that the
//     client is not authorized for, unless it only reads and the rule amends the response, or it finds the part
//     with Call.lookup or Call.shareAt, which refuse it.
//
// # Where to change what
//
//	gate*.go       what each API needs, and its refusal; package gate decides
//	throttle.go    what each API is charged; package throttle has the quotas
//	audit.go       when changes are audited; effects.go lists those outside the metadata
//	admin*.go      admin calls: admin.go enforces the calls of package admincall, admin_registry.go names the handlers
//	registry.go    which APIs and versions are served
//	address.go     the addresses of nodes that clients are told
//	produce_problems.go  the refused and expired batches that `topic describe` shows
//	produce_backlog.go  which producers cannot wait for the object store; produce_librdkafka.go adds one kind
//	fetch_rack.go  which consumers are sent to a replica in their rack
//	fetch_wait.go  how a fetch waits for data, and why a response may be empty
//	fetch_position.go  who may tell a consumer that its position does not exist
//	fetch_cold.go  what a fetch reads from segments; fetch_lag.go decides whether that is paced
//	session.go     fetch sessions; session_watch.go has their idle partitions
//
// A new version of an API needs a higher Max in registry.go; Fetch also what protocol/response.go encodes. A
// new API needs a row there, with a rule and an effect, and a file of its own; one that the group coordinator answers
// also a case in group/refuse.go. Then, for both:
//
//  1. Add requests to testdata/wire/AREA.json (testdata/java/GoldenCapture.java lists the fields), and record
//     Apache Kafka's responses with `task goldens:capture`. TestGoldens compares.
//  2. Name the tests with real clients in heldBy of cmd/internal/e2e/wire/api_table_test.go.
//  3. Write the manual's table with go test -tags e2e ./cmd/internal/e2e/wire -run TestAPITable -update.
package api
