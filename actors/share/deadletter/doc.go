// Package deadletter writes the records that share groups give up on to their dead-letter topics (KIP-1191).
//
// A node has one writer, a child of the share manager. It keeps no durable state: a record stays Archiving in its group's
// stored state until its share-partition gets a Result for it, so a crash repeats a letter and never loses it.
//
//   - Receives: Job from share-partitions, peerlink.Request from other writers, and the replies to what it sends.
//   - Sends: Result; Fetch and AppendBatch to local replicas; ReadCold, AwaitRemote and ReadRemote to the readers;
//     calls to other nodes; EnsureTopic to the broker; MetaCommand to the metadata replica.
//
// # Invariants
//
//  1. Every Job gets one Result. A success means that the letters were acknowledged as with acks=all, or that current
//     metadata shows the group without a dead-letter topic.
//  2. Letters go only to a topic that has opted in and has the required prefix. Both the sender and the topic's leader
//     check that.
//  3. At most maxActive jobs hold records, one batch each. One group gets half of them.
package deadletter
