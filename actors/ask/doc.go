// Package ask is how an actor waits: for a reply, for a metadata command, or for time to pass.
//
// An actor has one Box, and shows it every message first:
//
//	func (a *counter) Receive(ctx actor.Context) {
//		if a.box.Receive(ctx) {
//			return
//		}
//		...
//		ask.For(a.box, replica, time.Second,
//			func(to message.ReplyTo) *message.DescribeReplica { return &message.DescribeReplica{ReplyTo: to} },
//			func(reply *message.DescribeReplicaReply, err error) { ... })
//	}
//
// The produce and fetch paths keep their own lists, which allocate nothing for a request.
//
// # Invariants
//
//  1. A request has exactly one result, unless it is canceled. A second or late reply is dropped.
//  2. Callbacks run inside Receive, or inside Abort; never inside the call that registers them.
//  3. After Cancel or Close, a callback does not run, even if its timer has already fired.
//  4. There is no goroutine or lock, and nothing depends on the order of a map, so seeds are repeatable.
package ask
