// Package peerlink is the link between two nodes. Each pair of nodes has one connection, with one actor on
// each side; it carries the messages of all Raft groups.
//
//   - Owns: the connection to one peer, the handshake, and the data waiting to be sent. The node with the
//     lower id dials; the other one dials if it has not been reached for a while.
//
//   - Receives: messages for the peer (RaftMessage, Gossip, ForwardMeta, ForwardMetaReply, Adopt, Refuse,
//     MoveLeadership, PeerTransaction, PeerShare, SegmentRequest, SegmentChunk); DescribeAway, which it
//     always answers; Tick; frames from its socket; Incoming from the broker.
//
//   - Sends: what arrives, to the local actor that it is for; PeerUp, PeerClock and PeerDown to the broker.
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
//  3. Sending never blocks. Only a congested link reorders: heartbeats and votes go first, segment chunks last.
//     Beyond maxQueued bytes, or maxWaiting for the node, entries are dropped and their groups are told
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
// # Where to change what
//
//	turn.go       which node dials
//	dial.go       dialing
//	search.go     other addresses of a peer that is missing
//	keepalive.go  ticks, pings and timeouts
//	clock.go      the time, which some pings carry
//	outbox.go     priorities
//	status.go     statuses and round trips
//	mesh.go       what the links of a node share
//	relay.go      the ends of a session
//	forward.go    the node between them
//	ask.go        questions about replicas on the peer; calls to a dedicated controller
//	shape.go      injected faults
//
// A new message between nodes needs a kind in frame.go, a case in Receive (link.go), which sends it, and one
// in deliver (deliver.go), which passes it on.
package peerlink
