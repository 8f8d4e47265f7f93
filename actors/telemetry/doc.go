// Package telemetry is the actor that receives the metrics that clients push (KIP-714), and shows them at
// /metrics. There is one per node.
//
//   - Owns: the client instances that this node knows, each with its matching subscriptions, the times of
//     its last request and push, and the newest values of its metrics.
//   - Receives: GetTelemetrySubscriptions, PushTelemetry.
//   - Sends: their replies.
//
// Subscriptions are configs in the metadata log, read from cluster.View. A client asks for them and gets an
// instance id and a subscription id; under both it pushes its metrics once per interval. When the
// subscriptions change, its subscription id becomes unknown, and it asks again. Nothing is stored: after a
// restart, or at another node, a client is told UNKNOWN_SUBSCRIPTION_ID and begins again.
//
// # Invariants
//
//  1. The memory that clients can use is bounded: maxInstances clients (the one that was silent longest is
//     dropped), maxSeries series in all and maxOwn per client, limited lengths of names and labels, and
//     maxUnpacked bytes per push. No user can take all clients or series from the others.
//
//  2. Metrics of a client are hidden once it was silent for three intervals, and for at least a minute.
//
//  3. A client that asks or pushes more often than its interval is refused (THROTTLING_QUOTA_EXCEEDED). The
//     exceptions are the last push of a terminating client, and asking again after an unknown subscription
//     or codec.
//
//  4. Readers of /metrics get texts that never change; the actor replaces them.
//
// # Where to change what
//
//	actor.go                           the rules of asking and pushing
//	series.go                          how OpenTelemetry metrics become series
//	protocol/config/client_metrics.go  which clients a subscription matches
package telemetry
