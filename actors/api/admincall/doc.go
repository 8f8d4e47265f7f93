// Package admincall declares Chronik's admin calls: what Kafka's API cannot ask. Clients and nodes share it.
// It has no behaviour: package extension encodes a call, and package api lists, authorizes and serves it.
//
// # Invariants
//
//  1. A released call keeps its name, carrier and JSON fields.
//  2. Every call needs a permission, except Release. One that needs Alter and changes anything has an audit event.
//     SchemaRegistry leaves both to the routes of package registry.
package admincall
