// Package throttle enforces client quotas and the limits on new connections. Package quota has the entities and the
// meters; package api says what each request is charged.
//
// As in Apache Kafka (KIP-219), a client over its quota gets its response at once, with the time for which it
// should pause, and its connection starts no further request for that long.
//
// Shared is safe for concurrent use. A Client and its Quotas belong to one connection actor.
//
// # Invariants
//
//  1. Connections with the same quota entity share one meter.
//  2. A request allocates nothing here while the image, the principal and the client id stay the same.
//  3. A refused connection is not charged to the rate that refused it.
package throttle
