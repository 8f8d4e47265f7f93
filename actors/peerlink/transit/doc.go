// Package transit carries Raft's appends to followers through the object store, whose traffic is free between zones.
// It is only a transport: nothing is ever recovered from an object.
//
//  1. A leader gives each message a route (raftgroup/route.go).
//  2. The Sender of the peer link numbers the appends with message.RouteStore, and keeps them until they are confirmed.
//  3. The node's Packer gathers the appends of all links into one object, with an encrypted section for each link.
//  4. The Sender passes the section's name, range and key over the peer connection, in an Offer.
//  5. The Receiver downloads the section, delivers its appends in order, and answers with a Receipt.
//  6. The Packer deletes the object once no Sender can still be waiting for it.
//
// # Fallbacks
//
// The only recovery is to send unconfirmed appends directly; Raft ignores duplicates. That happens at two scopes:
//
//   - A message with another route recalls the queued appends of its group, and follows them. So a group needs no
//     protocol to stop using the store, and does not disturb the others.
//   - A failure or a timeout ends the stream, which recalls all groups. The next stream starts after a Pause.
//
// Whether there is enough traffic is decided for the whole node, by the Packer.
//
// # Invariants
//
//  1. Only a follower's fsync counts for a commit. Losing any object at any time loses nothing.
//  2. No append overtakes an earlier one of its group, or the follower would reject it and Raft would repeat both. An
//     empty append is dropped while its group has others queued; heartbeats carry the commit index meanwhile.
//  3. Only appends with entries go through the store. Heartbeats, votes, responses and snapshots go directly.
//  4. No append waits longer than confirmWithin and one tick. Queues and downloads end with their connection.
//  5. Each section has a new key from crypto/rand, which is never stored or logged. The store can neither read nor forge
//     a message, and leftovers need no erasure.
//  6. A queue holds less than its link's outbox accepts. Queues, uploads and downloads share Budget.Transit.
//
// # Where to change what
//
//	sender.go    the queue of a link
//	receiver.go  the downloads of a link
//	packer.go    objects: sizes, uploads and deletions
//	section.go   encryption, and the messages between links
//	sweep.go     leftovers of crashed nodes
//	report.go    metrics and the condition
package transit
