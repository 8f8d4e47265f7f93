// Package group is the group coordinator: it keeps membership, rebalances and committed offsets as a state
// machine over the partitions of __consumer_offsets, in Apache Kafka's own record formats. It decides for
// groups of the classic protocol itself; the packages below it decide for consumer groups (KIP-848), share
// groups (KIP-932) and streams groups (KIP-1071), behind the same actors, queue and log.
//
// # Actors
//
//	Manager            one per node; routes GroupCall to the shard of the group's partition, merges ListGroups
//	├─ lag monitor     one per node; groups report their offsets to it, and it asks each partition for its end
//	└─ shard           one per partition that this node leads, for one leader epoch
//	   └─ group        one per group in use; parks joins, syncs, commits and reads until they are decided
//
// Their messages:
//
//   - The manager receives GroupCall, CoordinatorElected and TopicsDeleted; a shard what it asks for while
//     loading; a group AppendBatchReply, ReadBarrierReply, ShareReply, ListOffsetsReply and TopicRefused.
//
//   - They send GroupReply to whoever asked; ShareCall and ShareEnd to the share manager; EnsureTopic to
//     the broker; DescribeReplica, Fetch, AppendBatch and ReadBarrier to the local replica; ReadCold to the
//     segment reader.
//
// Replicas, Raft and the WAL are reached only by message. How a shard loads and writes its log is in
// package coordinator.
//
// # A group
//
// The type machine is one group as a pure value, without clock, randomness or actor. Each input carries the
// time; replies, appends and read barriers come out as an outbox that the actor carries out. The machine
// routes inputs to its parts, and decides only what concerns several of them: a change of kind, deletion,
// expiry and admission. No part knows the machine. Each holds only parts from the rows above it:
//
//	groupIO         io.go          the time and limits of the current input, the outbox, the next wake-up
//	recorder        flight.go      why the group rebalanced
//	logQueue        writes.go      what waits for an append or a read barrier
//	deadlines       deadlines.go   the members' session and rebalance timers, for every kind
//	offsetStore     offsets.go     committed offsets, those of open transactions, and their expiry
//	shareStates     share_state.go the client of the share coordinator (chronik/actors/share)
//	kind            kind.go        classicGroup, consumerGroup, shareGroup and streamsGroup
//
// State is either persistent or soft. Offsets and stored metadata are persistent: only machine.apply changes
// them, so replaying the log gives the same state. Parked requests, timers and a rebalance under way are soft:
// a new coordinator rebuilds them from the stored metadata and the members' next heartbeats.
//
// Offsets committed in a transaction (transaction.go) are pending until TransactionEnded reports that its
// marker is committed in the partition. When the log is replayed, its markers have the same effect.
//
// A classic or consumer group without members has no actor between calls. Its shard keeps it packed (packing.go), and
// wakes it for a call (idle.go) or when offsets are to be deleted (cleanup.go).
//
// # Kinds of groups
//
// A group is of one kind at a time, and classic if it is of no other. Consumer, share and streams groups store
// every change before it takes effect. Their packages make a draft, the kind turns it into a decision (records,
// what follows, a reply; decision.go), and machine.storing takes that through the queue and the log.
//
// A group changes its kind in one append (convert.go). Until that is decided, classic requests wait and the
// members' timers stand still.
//
//   - Classic and consumer groups replace each other when a member of the other protocol joins an empty
//     group, or when one joins or leaves a group that may be upgraded or downgraded with its members.
//
//   - A streams group replaces an empty classic group, and the other way round. The broker is asked to create
//     internal topics (EnsureTopic): success shows in the metadata image, failure is reported by TopicRefused.
//
//   - A share group never changes its kind, and has no committed offsets.
//
// # The classic protocol
//
// This table shows for each state what a message is answered, and what follows. "rebalance" means that
// PreparingRebalance begins, "—" the same as Empty:
//
//	             Empty                  PreparingRebalance      CompletingRebalance     Stable                   Dead
//	join, new    member, rebalance      member, waits           member, rebalance       member, rebalance        15
//	join, known  25                     waits                   same: answer, else      leader or changed:       15
//	                                                            rebalance               rebalance, else answer
//	join, static member, rebalance      replaces, waits         replaces, rebalance     replaces, answer         15
//	sync         25                     27                      leader stores, others   answer                   15
//	                                                            wait
//	heartbeat    25                     27                      0                       0                        15
//	leave        25                     member gone             gone, rebalance         gone, rebalance          15
//	commit       generation < 0: ok     ok                      27                      ok                       15
//	delete       tombstones, Dead       68                      68                      68                       69
//	session end  —                      member gone             gone, rebalance         gone, rebalance          —
//	join timer   —                      next generation         —                       —                        —
//	sync timer   —                      —                       laggards gone,          laggards gone,           —
//	                                                            rebalance               rebalance
//
// The numbers are Kafka's error codes: 15 COORDINATOR_NOT_AVAILABLE, 25 UNKNOWN_MEMBER_ID, 27
// REBALANCE_IN_PROGRESS, 68 NON_EMPTY_GROUP, 69 GROUP_ID_NOT_FOUND.
//
// # Invariants
//
//  1. A generation never decreases. An assignment is given out only after the record that holds it is
//     committed.
//
//  2. A group has at most one undecided append. Whatever must be written meanwhile waits in a FIFO and is
//     decided when its turn comes, against the state at that time. Consecutive offset commits share one
//     append.
//
//  3. A reply about persistent state is sent only after its record is committed, or, for a read, after a
//     Raft read barrier.
//
//  4. Every append carries the leader epoch in which the shard was loaded. Unless it succeeds or is
//     certainly refused, the shard stops its groups and loads again.
//
//  5. A loaded shard has seen every record that was in its replica's log when loading began, committed or
//     not.
//
//  6. Every call gets exactly one reply.
//
//  7. The reasons for a group's last rebalances are kept, in bounded number (flight.go). Clients ask for
//     them with a tag in ConsumerGroupDescribe.
//
//  8. A group has an actor or is packed, never both. Packing changes no reply.
//
// # Where to change what
//
//	records.go, */records.go   record formats; package records has what the kinds of groups share
//	memory.go                  what a group costs, and what is refused when the node's share is used up
//	offset_moves.go            how offsets follow a topic that is soft-deleted or undeleted
//	added_partitions.go        which groups get offset 0 in a topic's new partitions
//	lag_established.go         which groups raise alarms after they stop
//	lag_faults.go              the ways in which a group misses records without its lag showing it
//	offset_copies.go           which offsets of a cluster link a group accepts
//	rebalance.go, timers.go    classic groups: what ends a rebalance, and when members expire
//	consumer_classic.go        consumer groups: members that use the classic protocol
//	*_heartbeat.go             the other kinds: from drafts to decisions, and which timers run
package group
