// Package replica is the actor of a partition replica: a Raft group whose log is a Kafka partition.
//
// A data entry of the Raft log is one record batch, stored as it is. An entry whose first byte is 0xFF is a
// command (command.go): something that the leader decides from its clock and configs, and that all replicas
// must do alike. Raft's own entries have an index but no offset.
//
//   - Owns: the partition's log end offset, high watermark, log start offset and last stable offset; leader
//     epochs, producer state, open and aborted transactions; parked fetches and pending acknowledgements.
//
//   - Receives: AppendBatch, VerifyTransactionReply, Fetch, ListOffsets, FindEpochEnd, DeleteRecords,
//     DescribeReplica, ConfigChanged, TargetChanged, MetaCommandReply, DiskState, ReleaseLog, Tick,
//     StopReplica, MirrorChanged, AppendMirrored; Raft's messages through raftgroup.
//
//   - Sends: WriteLog, WriteSegment and RestoreIndex to the disk actors, LeadershipChanged to the broker,
//     MirrorLeads and ForwardBatch to the mirror manager, and replies.
//
// # Invariants
//
//  1. Offsets are counted from the batches in log order; a dropped proposal uses none. A mirror's gaps are
//     skip commands.
//
//  2. The state called end (state.go) follows from the whole log, including proposals that wait for the
//     next flush. After a truncation or a dropped proposal it is rebuilt from flushed and the entries
//     since.
//
//  3. An append is acknowledged by its (index, term): with acks=1 when it is on this node's disk, with
//     acks=all when it is applied and min.insync.replicas voters have it.
//
//  4. Nothing at or above the high watermark is served. The high watermark and the log start offset never
//     decrease.
//
//  5. The state called flushed is that of the last entry in segments, and is stored with it. A start reads
//     it and the rest of the log.
//
//  6. Only the leader uses the clock, and logs what follows from it as a command. The exception is
//     compaction: each replica compacts its own sealed segments by its own clock. Replicas may therefore
//     differ, but only in records that were superseded by newer ones with the same key.
//
//  7. The last stable offset takes only committed markers into account, so it never passes a transaction
//     whose marker may still be lost.
//
//  8. The first batch of a transaction is appended only after the transaction coordinator has confirmed
//     that the partition is part of the transaction. Batches that the producer sent after it are not
//     appended before it (verify.go).
//
//  9. Each abort marker has a row in the .txn file of its segment (package wal). A flush writes the rows
//     with the batches; a copy derives them from the batches that it copies and the transactions open in
//     flushed. Markers whose batches are not in segments yet have their rows in memory. A fetch gets the
//     rows of both. State.Aborted is what older versions left in checkpoints: it describes this replica's
//     segments, so a copy keeps it instead of taking the leader's.
//
//  10. Data that does not verify is not served. A damaged segment is repaired in place with a peer's data.
//     What does verify is replaced only when most replicas agree on something else, and is not served until
//     then. Compacted segments cannot be compared with those of peers, since each replica compacts on its
//     own: when batches of one are damaged, all segments are copied anew from another replica (renew.go).
//     Damaged indexes need no peer: the segment writer rebuilds .txn files always, and .idx files if no peer
//     has the same segment (package corruption).
//
//  11. A copy of a leader's segments that loses its leader continues with the next leader where it stopped,
//     however late, if that has the same records (copy.go). It requests pieces only during a turn (package copyqueue).
//     The manifest covers only finished copies; a separate file
//     records the progress, so that a copy also continues after a restart.
//
//  12. A leader changes the group's members only towards a target that it knows to be current in its own
//     term. It reports the target as reached only after a majority has confirmed that it leads. The members
//     are therefore always among the replicas that the metadata name for the partition, and a replica
//     deletes its data only when the metadata no longer name it (membership.go).
//
//  13. What is committed and not in segments counts in the node's backlog (actors.Backlog), which bounds it.
//     What segments have stays in memory only while another replica may lack it, and the node has room. No replica has a
//     minimum of its own (memory.go).
//
//  14. A segment of a tiered partition is deleted above the log start offset only together with storing a state
//     that names committed objects for it (tier_state.go). Such a segment was uploaded when all of its
//     transactions had ended.
//
//  15. A mirror's batches keep their source's bytes, and its leader's term is above their epochs. It adds nothing
//     and applies no retention until its log has a promotion; no mirrored batch of that generation follows.
//     Of the log and the metadata, the one with the later generation decides (mirror.go).
//
//  16. A forwarded batch is acknowledged only when its copy is committed here (mirror_writes.go).
//
//  17. With a delivery delay, consumers read only what a committed release covers, and neither retention nor compaction
//     touches the rest (delay.go).
//
//  18. A follower never tells a consumer that its position is beyond the log, or diverges from it (fetch.go).
//     With nearby reads, it serves no consumer while its leader reports it out of sync (lagging.go).
//     A leader transfers leadership when a follower dies, if that follower's consumers return only after a leader change.
//
// # Parts
//
// Replica dispatches messages and Raft's callbacks (replica.go, machine.go). Each concern is a type that knows the
// replica only through a view (view.go), which has the partitionLog (log.go), the configs and the role.
//
//	appender       checks of batches (append.go), of producers (producers*.go) and of transactions (verify.go)
//	proposals      from a proposal to its acknowledgement (proposals.go)
//	reader         fetches (fetch.go), offsets and epochs (offsets.go), the object store (remote.go);
//	               parkedFetches, lookups and barriers have the reads that wait
//	retention      rolling and expiry (retention.go); it returns commands, as does pendingDeletes
//	flushing       moving committed entries to segments (flush.go)
//	cleaning       compaction (clean.go), and erasing trimmed records (trim.go)
//	copying        catching up from a leader's segments (copy*.go); snapshot.go and renew.go take its steps
//	inSync         the in-sync replicas (isr.go); membership.go has reassignments and unclean elections
//
// A resting replica gets no ticks (quiesce.go), so whatever tick does needs a deadline in due.go.
//
// # Features
//
// What only some partitions need is a feature (feature.go). It joins when a config, the log or a message calls for
// it, and tells the parts what it needs through the view's limits. A plain partition has none.
//
//	mirror         fences and promotions, batches from the source, and local writes (mirror*.go)
//	capture        positions for restore points (capture.go)
//	tiering        uploads, local retention and adoption (tier*.go); package tierleader decides on them
//	delivery       append times and releases for delivery.delay.ms (delay*.go)
//	table          keeps the records that the Iceberg table has yet to read (table.go)
//	repairs        corrupt segments and indexes (damage.go); package corruption repairs them
package replica
