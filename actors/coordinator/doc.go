// Package coordinator has what the coordinators of groups, transactions and share groups have in common.
// Each coordinator keeps its state in the partitions of an internal topic. A shard is the coordinator of
// one such partition, on the node that leads it, for one leader epoch. What the state means is up to
// packages group, transaction and share.
//
// A manager has
//
//   - Shards: the shards of its node, by partition. One is started when the node is elected, and stopped
//     when the node no longer leads.
//
// A shard has
//
//   - Log: its partition's log in the shard's epoch, with appends and read barriers, and the shard's ask.Box.
//   - Loader: the progress of loading the log, with its requests, retries, chunks and reads from segments.
//   - Reads: replies from memory that wait for a read barrier.
//   - IdleTable: the groups or transactional ids that nobody is using, packed into a string each.
//
// None of these is an actor; each is used only by the actor that it is part of. Their messages:
//
//   - Receives: CoordinatorElected (Shards), and the replies to what they send.
//   - Sends: Resign to shards; DescribeReplica, Fetch, AppendBatch and ReadBarrier to the partition's local
//     replica; ReadCold to the segment reader.
//
// # Invariants
//
//  1. For each partition a node has at most one shard that was not told to resign. It belongs to the latest
//     epoch that the node has heard of.
//
//  2. A log is replayed in order, each record once, from its start to where it ended when loading began,
//     committed or not, into a state that was reset before. It is loaded entirely in the shard's epoch, or
//     not at all.
//
//  3. Only the reply to the newest request continues the loading. After a failure loading begins again,
//     until the shard is stopped. Every beginning but the first follows a pause.
//
//  4. Memory while loading is bounded by the state and one chunk.
//
//  5. No reply to a request of a state that was given up reaches the shard.
//
// # Where to change what
//
//	loader.go  how a log is read
//	log.go     how it is written
//
// What the shards do with what was read (Reset, Replay, Loaded) is in group/load.go, share/load.go and
// transaction/load.go.
package coordinator
