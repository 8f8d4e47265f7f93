// Package console is the web console and its JSON API under /api/v1.
//
// A handler has no access to the broker. It acts through an admin.Client that has logged in with the user's own
// credentials (session.go, dial.go), so its requests pass the authorization gate, quotas and the audit log. What
// Kafka's API cannot tell comes from each node's inspector (inspector.go), through the admin call inspect.
//
// Invariants:
//
//  1. No request has more rights than its user has from the browser's address (hosts.go).
//  2. Only a route whose method is GET runs in read-only mode, besides logging in and out. No GET changes stored
//     state, other than the expiry of its session.
//  3. No request outlives its connection or requestTimeout, except that a resend records what it has sent. A search
//     or tail is a series of bounded requests with a cursor, so the node keeps no state for it.
//  4. Without requests, only the inspector's sample of a few counters runs (history.go), which asks no actor. A
//     session's client is closed when it has been idle for clientIdle.
//  5. Pages build elements and set their text. The content security policy forbids turning a string into markup.
//  6. Records are only read while the call holds memory for that (memory.go).
//  7. Following cursors in either direction yields each record once (pager.go). An unknown figure is -1, and so is a
//     total that includes one.
//  8. No password or OAuth token is stored. The browser has it encrypted, and the cluster has the key
//     (package ticket). A node that reaches the metadata leader accepts no session that has ended.
//  9. Schemas are read with the user's rights, and cached for one request only. No request names a registry: an outside
//     one comes from the node's options, and is filtered by the cluster's ACLs (registry.go). It is never changed.
//  10. A cursor passes offsets only if they were read, or are proven to hold no batch (scan_source.go).
//  11. Pages hide what the user's ACLs refuse (rights.go). That is never the check itself, and unknown rights hide nothing.
//
// An endpoint is a row in routes.go; `go test -tags e2e -run OpenAPI -update` then rewrites assets/openapi.json. The pages are
// plain script modules in assets.
package console
