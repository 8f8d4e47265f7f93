// Package quota implements Kafka's client quotas: whom they apply to (Entity, Set), and what each client has used
// (Meters). It reads no clock.
//
// # Invariants
//
//  1. A Set never changes once it is published.
//  2. Of the entities that match a client, the most specific one that sets a quota key determines its value (Set.Find).
//  3. A client that waits as long as Meters.Charge says uses no more than its rate, plus one burst and one
//     request.
//  4. Meters has a fixed size, and is safe for concurrent use.
package quota
