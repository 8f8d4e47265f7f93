// Package raftnode is one Raft group as a value: inputs go in (Tick, Step, Propose, …), and Ready says what
// is to be done. It has no clock, goroutine or file, and sends nothing by itself: package raftgroup carries
// out what Ready asks for, inside an actor's mailbox.
//
// It wraps the RawNode of etcd's Raft library, with asynchronous storage writes, and keeps the group's
// recent entries in memory (storage.go). Raft reads nothing else: older entries are in segments, and reach
// a follower as a snapshot.
//
// # Invariants
//
//  1. Entries that were handed out never change; Storage.Entries returns a new slice each time.
//  2. The storage shows an entry as soon as it was handed out for writing. Raft itself tracks what is
//     durable.
//  3. Appends are answered (AppendDone) in the order in which they were handed out, and each one is
//     answered.
//  4. Step refuses messages from the network that only the local storage may send.
//  5. A recovered commit index is never above the last entry: the WAL refuses such a log.
//  6. Release keeps the term, the vote, the log, the configuration and the role. A leadership is resumed only from
//     memory, never after a restart (release.go).
//  7. Only Raft advances the commit index, also for a leader without peers (commit_only.go).
package raftnode
