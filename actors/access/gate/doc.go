// Package gate decides whether a principal may perform an operation on a resource, and writes denials and changes to
// the audit log. It knows no protocol: Kafka requests and HTTP services get the same decisions, events and metrics.
// What each Kafka API needs is in package api.
//
// A Gate is safe for concurrent use. A Cache, and the Grants that use it, belong to one connection actor.
//
// # Invariants
//
//  1. ACLs that may be out of date allow nothing, except to super users.
//  2. A denial of something that the client asked for is recorded. Filtering a listing records nothing.
//  3. An observation (`acl learn`) never allows what would give a principal lasting rights.
//  4. A cached decision is used only with the image, configuration, principal and claim that it was made for.
//  5. A Grant decides only the permissions that were declared for it, and allows them without allocating.
package gate
