// Package connection is the actor of one client connection: it takes in frames and sends responses in the
// order of the requests.
//
//   - Owns: the socket, the queue of unanswered requests, the questions and timers of their handlers
//     (package api), and the client's fetch sessions.
//   - Receives: frames and the end of the socket, as messages from the socket's goroutine; replies of other
//     actors (message.Reply); its own timer.
//   - Sends: what handlers send.
//
// # Invariants
//
//  1. Requests take effect, and responses are sent, in the order of the requests, however long one takes. Only
//     produce requests overlap (order.go).
//
//  2. Every request is answered, or the connection is closed. Each question to another actor has a
//     deadline, so a lost reply does not block the queue.
//
//  3. A frame's structure is checked before anything is decoded (package protocol). A malformed frame
//     closes the connection.
//
//  4. At most maxInflight frames are in flight. A frame's credit is returned when its response has
//     been sent or, with acks=0, when the replicas have copied its batches. Responses that are ready but
//     not sent are bounded by maxUnsent plus one response.
//
//  5. An idle connection holds one timer, for its idle deadline, and no buffer.
//
//  6. A frame's buffer is pooled. Produce requests use it until every replica has copied its batch; all
//     other requests are decoded from a copy.
//
//  7. While the node's segments are behind (actors.Backlog), produce requests wait, and with them all later
//     ones of their connection. If the backlog still grows, so do offset commits. None is refused for that.
//
//  8. What clients make a node hold counts against its memory budget: frames before they are read, decoded
//     requests, decompression, and responses until they are written. Beyond it, requests wait (memory.go).
//
//  9. No user gets all of a shared pool, and no frame holds shared memory while it waits for a quota (quota.go).
//
// # Where to change what
//
//	limits.go  limits
//	memory.go  the node's memory budget
//	backlog.go a user's share of the backlog
//	frame.go   what is done with a frame
//	order.go   when a request may start
//	security.go  TLS and the login (package auth)
//	queue.go   sending responses in order
//	timers.go  deadlines
//	questions.go  replies that are awaited
//	proxied.go connections for the clients of the REST proxy
//	shared.go  what the connections of a node share
package connection
