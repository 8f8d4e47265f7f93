// Package actortest simulates a whole cluster: 1 to 6 nodes made of the production packages run inside one
// goroutine, on a simulated clock, disk and network. A seeded random source chooses each step, so the same
// seed gives the same run, bit for bit.
//
// The package has no logic of its own for replicas, metadata, groups, connections or the WAL. It owns:
//
//   - the world: scheduler (world.go), mailboxes and dispatcher (mailbox.go), clock (clock.go), network
//     (network.go), nodes and their crashes (cluster.go), dedicated controllers (controllers.go), a second
//     cluster (neighbor.go)
//
//   - what goes wrong: faults (faults.go), disks that are lost (wiper.go) or rot (damager.go), partitions
//     that move (mover.go)
//
//   - Kafka clients, their work and the responses that they got (client.go, workload.go, committer.go,
//     member.go, rereader.go); transactional clients (ledger.go, transactor.go, ledger_reader.go); share
//     groups, in every second seed (sharing.go, sharer.go)
//
//   - what is checked: invariants after every step (invariants.go) and the hash of the trace (hash.go)
//
//   - the steps of scripted tests (scene*.go), and their helpers for Iceberg tables (iceberg_tasks.go,
//     iceberg_catalog.go). The tests of tables are in actors/objectstore/table/simtest.
//
// Package rig runs the replicas of some nodes without brokers, to test single packages.
//
// A step is one message handled by one actor, one packet delivered, or one timer fired. Where an actor
// reads what others publish, another actor of its node may handle a few messages in between, as in
// production (meanwhile, mailbox.go). Nothing here starts a goroutine or reads the real clock.
//
// Only one seed at a time can run in a process, because Raft draws its election jitter from crypto/rand. A
// test seeds that with testing/cryptotest.SetGlobalRandom; a program replaces crypto/rand.Reader before any
// node exists.
//
// # Faults
//
//   - Crashes (faults.go): at once or in the middle of a disk operation, of one node, two, or all.
//
//   - Networks (faults.go, network.go): nodes cut off from all others, in one direction, from clients, from
//     one other node (a bridge), or for moments again and again (flapping). Connections are reset, or end
//     silently with their machine and lose what was sent last.
//
//   - Processes and disks (faults.go): processes that stop for seconds; disks that do not respond or are
//     full for a while; syncs that fail.
//
//   - Slow disks and slow links (slow.go). In half of the seeds, such faults and cuts then last (liveness.go).
//
//   - Clocks (clock.go): wall clocks jump by up to an hour, while monotonic time goes on.
//
//   - The object store (objectstore.go): requests that are slow, fail, stop halfway or take effect after they
//     have failed; outages. Its jobs are coroutines (jobs.go).
//
//   - In a third of the seeds, three racks (racks.go): consumers read nearby, object.store.replication changes, and
//     its objects vanish, are swapped or are corrupt.
//
//   - Leadership that is handed over (faults.go), and partitions that move (mover.go).
//
//   - Bits that rot in the segments and the log of one node, in every third seed (damager.go); lost disks
//     (wiper.go); disks that are rolled back to an older copy (rollback.go).
//
// The seed also draws sizes, limits and delays (knobs.go).
//
// # What is checked, and where
//
//	one leader per group and term, one vote per replica and     invariants.go, at each election and vote
//	  term
//	a replica's term never decreases, not even across crashes   invariants.go, at each election and vote
//	all replicas have the same entry at an index, terms rise    invariants.go, at each applied entry
//	  along a log, entries are applied once and in order
//	nodes that have applied equally much metadata have the      invariants.go, every second
//	  same metadata
//	a replica runs exactly where the metadata place it          invariants.go (Misplaced), at the end
//	the high watermark is committed and never decreases         ends.go, at each response
//	only committed records are read, offsets are dense,         workload.go, at each record read
//	  batches verify
//	an offset holds the same record for ever                    workload.go, at each record read, read
//	                                                              again or acknowledged
//	what is acknowledged is committed                           workload.go, at each acknowledgement
//	every acknowledged record is there, once, in its            workload.go (Verify), at the end
//	  producer's order
//	five batches in flight, retries and new epochs work; old    producer.go, at each response
//	  epochs are refused
//	an acknowledged record is on the disks of a quorum of its   disks.go, at every 256th acknowledgement,
//	  voters                                                      and for all at the end
//	what a power cut leaves is a valid directory (verify.Verify)   disks.go, likewise, and while new file
//	                                                              names are not synced yet
//	replicas that know what is committed have the same on       disks.go, at the end
//	  their disks
//	in two seeds of seven, topics are tiered: a replica         tiered.go, with the disks
//	  deletes only what its checkpoint finds in the store;
//	  new consumers read every record in the end
//	committed offsets are neither lost nor older than           committer.go, at each response
//	  acknowledged
//	a partition has one owner per generation or epoch; epochs   member.go, consumer_member.go, at each
//	  rise                                                        assignment
//	transactions are read as a whole or not at all: never       ledger_reader.go, at each record read;
//	  aborted ones, never early, never in part; all partitions    ledger.go, at the end
//	  agree on the outcome; what was read stays
//	the last stable offset never decreases, and waits for open  ledger.go, at each response and at the end
//	  transactions
//	epochs of transactional ids rise, sequences have no gaps    ledger_reader.go, at each batch read
//	a producer whose transactional id was taken over is fenced  transactor.go, at each response
//	records are copied exactly once: offsets are part of        ledger.go, at the end
//	  transactions
//	a record whose acknowledgement a share group has confirmed  sharing.go, at each delivery
//	  is never delivered again
//	no record is locked by two members under one leader; who    sharing.go, at each delivery and response
//	  has the lock may acknowledge
//	a record that nobody accepts is in the dead-letter topic    sharing.go, at the end
//	delivery counts rise, and stop at the limit                 sharing.go, at each delivery
//	each record is dealt with, or was delivered as often as     sharing.go, at the end
//	  allowed
//	a restore point with a manifest is and stays complete; no   backups.go, every second and at the end
//	  offset is ahead of its data, transactions are whole
//	a table has what a read_committed consumer reads, once;     iceberg.go, every second and at the end
//	  retention and compaction wait for it; snapshots have
//	  their files, and unused files go
//	appends travel through the object store, and leave          racks.go, at the end
//	  nothing there
//	… in order and once, whatever the store does                racks_test.go
//	a partition ends up where it was last moved                 mover.go, at the end
//	every request gets one response, in order, or a closed      client.go, at each response
//	  connection
//	rotten data is never served: it is repaired from other      damager.go, at each read and start, and at
//	  replicas, or refused; no node starts from a rotten log      the end
//	a node whose sync failed ends                               mailbox.go, in the same step
//	mailboxes stay short                                        mailbox.go, at each message
//	actors do not keep each other busy without a pause          world.go, at each step
//	a node starts with what a crash left, also a crash during   cluster.go: a failed start or a panic
//	  recovery                                                    fails the run
//	while cuts and slow nodes last, clients make progress on    liveness.go
//	  each partition that has a connected majority
//	everything works again soon after all faults have ended     simulate.go (Settled)
//	… also without a node that never returns, while there is a  minority_test.go
//	  majority
//	after an unclean election or a recovery, what the survivor  last_resort_test.go
//	  had and what is acknowledged later stays; old members
//	  stay out
//	whatever an operator copies, rolls back, clones, restores   operator_invariants_test.go, at each deleted
//	  or recovers: no record is deleted without consent, and      object and after each action of
//	  health reports explain each one that cannot be read         operator_test.go
//	linked clusters: what either one acknowledged survives a    cutover_test.go
//	  promotion or switchover, once and in order; after a
//	  failover it may be in the diverged topic
//	stories of clusters, as their clients see them              scripts_test.go, testdata/clusters
//	the same seed gives the same run                            simulation_test.go, every 20th seed
//
// # Invariants
//
//  1. Every random choice comes from World.Rand.
//  2. The order of a map never decides anything.
//  3. A crashed node runs no step, and may lose what it had not synced.
//  4. Two runs of a seed have the same Hash after every step.
package actortest
