// Package raftgroup runs a raftnode.Node inside the mailbox of the actor that owns the Raft group.
// Partition replicas and the metadata replica both use it.
//
// It receives RaftMessage, WriteDone, Tick, PeerChanged, LinkDropped and its own flush. It sends WriteLog
// to the WAL writer and RaftMessage to the peer links, and calls its owner through Machine.
//
// Inputs are batched without a timer: the first input of a burst makes the actor send itself flush, which
// queues behind all messages that are already there. flush proposes everything in one message, then handles
// Ready until there is none. WriteDone flushes at once, unless a flush is queued.
//
// # Invariants
//
//  1. Appends go to the WAL writer in order. An append with nothing to write waits for those in flight, and
//     is answered at once when there are none.
//
//  2. Messages that depend on an append (votes, acknowledgements) are sent only after its WriteDone.
//
//  3. A WriteDone of another incarnation is ignored.
//
//  4. Machine's methods are called inside Receive, in log order. Apply sees every committed entry exactly
//     once per incarnation.
//
//  5. Raft gets a snapshot only after Machine.Prepare has stored everything that it stands for. A new
//     replica prepares none before its first write is durable, and with it its birth record.
//
//  6. A new member starts as a learner and votes only once it has caught up (members.go). Voters change by
//     joint consensus, one change at a time, and only while a majority of the future voters is reachable.
//     Each step follows from the group's own configuration, so that any leader can continue.
//
//  7. A change of members is complete when an entry is committed that was proposed after the last step was
//     applied. Every replica that can be elected from then on knows that the change is committed. Only then
//     may removed members forget the group: a replica without that knowledge needs their votes.
//
//  8. While some of the future voters are missing, learners that have caught up replace voters whose disks
//     are lost.
//
//  9. A removed member that is asked for its vote tells what it knows to be committed (commit.go). The
//     candidate may not know yet that it no longer needs this vote, and may have a shorter log.
//
//  10. A quiesced group is not ticked (quiesce.go): a leader quiesces when all replicas that can be reached have
//     the whole log, and no read is unconfirmed. Unless it is busy, it does so at its first idle tick. Any message
//     wakes a replica, except a late heartbeat response or an append from its leader, so a quiesced follower may hold
//     uncommitted entries. Losing the link to a member also wakes it. A woken leader may ignore its first Tick.
//
//  11. After a leader's death the other voters campaign one after the other (election.go). None campaigns
//     while an election in which it voted may still succeed; how long that is depends on how long votes
//     take to become durable.
//
//  12. Only the survivor of an unclean election commits without a majority (revive.go). It does so in a term above
//     all earlier ones, and no message of a replica from before that election reaches Raft afterwards.
//
//  13. A replica that finds that its leader lacks committed entries ignores that leader, and reports
//     it (diverged.go).
//
//  14. Election timeouts grow while this node's CPU or disk delays the group, or elections keep failing
//     (clock.go). They stay finite, and a lost link does not wait for them.
//
//  15. A follower that has agreed to it may not learn of a commit until the next append or heartbeat (lazy_commit.go).
//
//  16. Appends go through the object store only to voters in other racks that are in sync and not probed, and never during a
//     change of leader or members. In the mode one, a commit waits for none of them (route.go).
package raftgroup
