// Package peerlink is the link between two nodes, and the table of the calls that they make to each other (calls.go).
// Each pair of nodes has one connection, with one actor on each side; it carries the messages of all Raft groups.
//
//   - Owns: the connection to one peer, the handshake, the data waiting to be sent, and the open calls. The node with
//     the lower id dials; the other one dials if it has not been reached for a while.
//
//   - Receives: calls and answers of local actors; one-way messages for the peer, such as RaftMessage, Gossip and
//     SegmentChunk; frames from its socket; Incoming from the broker.
//
//   - Sends: what arrives, to the local actor that it is for; PeerUp, PeerClock and PeerDown to the broker.
//
// # Calls
//
// A caller uses Call.Ask. Its link gives the request a token, and the peer's link sends a Request to the row's Server,
// whose answer returns the same way. A call to the own node goes straight to the Server, and is not encoded.
// contributing.md, "A call between nodes", has the steps to add one.
//
// New calls share one pair of frames, the envelope, in which a peer can refuse a call that it does not know. A peer
// closes the connection at an unknown kind of frame. Calls that were released with frames of their own keep them.
//
// # The handshake
//
// Nodes with a cluster secret first run TLS and prove the secret (secure.go). Then both sides send a hello:
// cluster, node, directory, registration number and a nonce. A peer that is not the expected one is told why
// (refuse), and the connection is closed.
//
// The first release has no TLS, and proves the secret with an HMAC-SHA-256 over both hellos. That is accepted
// while the cluster is at feature level 1. Inside TLS, and without a secret, this proof is empty.
//
// # Frames
//
// A frame is one byte for the format's version, one byte for the kind, and the body. Raft messages and gossip
// (codec.go) and chunks of segments (deliver.go) have a binary form; everything else is rare and sent as JSON.
//
// # Relays
//
// From feature level 4 on, direct peers exchange a Status every second. Two members without a connection open a
// session through a node that reaches both, and keep dialing. Other actors cannot tell a session from a connection:
// each begins with PeerUp and ends with PeerDown.
//
// # Invariants
//
//  1. Nothing from a peer reaches a Raft group before the handshake is complete and both sides belong to
//     the same cluster. A Raft message must come from the registration number that the handshake proved,
//     and be addressed to this node's.
//
//  2. A frame that cannot be decoded changes nothing and closes the link.
//
//  3. Sending never blocks. A congested link reorders: heartbeats and votes go first, segment chunks last. Other messages
//     also overtake appends that go through the object store (package transit).
//     Beyond Budget.PeerQueues for the node, or half of it for the link, entries are dropped and their groups are told
//     (LinkDropped), so that Raft probes instead of streaming.
//
//  4. A link is dead when its socket closes, or when no bytes have come for deadAfter, not counting this node's own
//     delays; PeerDown follows at once. Both sides send something at least every pingEvery.
//
//  5. Injected faults (Shape) drop or delay frames, but never reorder them. Without
//     --enable-fault-injection there are none.
//
//  6. At most one connection or session is up, and nothing of an earlier one is delivered after it has begun. A
//     session ends with either of its hops, and only the process at its other end can replace it.
//
//  7. A call has exactly one result. It fails when its connection ends, and is neither repeated nor answered on a later
//     one. After a timeout or ErrDisconnected, the peer may have carried it out.
//
//  8. At most maxCalls calls wait for a peer. A server that answers later bounds its own requests.
//
// # Where to change what
//
//	calls.go      the table of calls
//	call.go       what callers and servers use
//	exchange.go   the open calls of a link
//	format.go     the envelope; released.go has the older frames
//	serve.go      the calls that the link answers itself
//	turn.go       which node dials
//	dial.go       dialing
//	incoming.go   connections that the peer opens; founders.go: those that a blank founder doubts
//	search.go     other addresses of a peer that is missing
//	keepalive.go  ticks, pings and timeouts
//	clock.go      the time, which some pings carry
//	outbox.go     priorities
//	status.go     statuses and round trips
//	mesh.go       what the links of a node share
//	relay.go      the ends of a session
//	forward.go    the node between them
//	traffic.go    the count of bytes between racks
//	transit.go    appends through the object store
//	shape.go      injected faults
//
// Prefer a call to a new one-way message. That needs a kind in frame.go, a case in Receive (link.go), which sends
// it, and one in deliver (deliver.go), which passes it on.
package peerlink
