// Package actors is the runtime of the broker's actors. This page is the map: which actors there are, who
// talks to whom, and how they run.
//
//	broker ─┬─ WAL writer ── disks   one per data directory; a goroutine per round under way, one creates files
//	        ├─ segment writer ── freer   a goroutine each; the freer deletes the files of removed segments
//	        ├─ segment readers ── prefetchers   several, a goroutine each
//	        ├─ remote reader         with an object store; a goroutine; caches tiered data
//	        ├─ cleaner               a goroutine; compacts segments
//	        ├─ scrubber              a goroutine; verifies segments
//	        ├─ uploader, sweeper     with an object store; write and delete tiered data
//	        ├─ metadata replica      the Raft group of __meta
//	        ├─ partition replicas    one per partition that this node holds
//	        ├─ group manager ── shards ── groups; and a lag monitor
//	        ├─ transaction manager ── coordinators
//	        ├─ share manager ── share coordinators, share-partitions and the writer of dead letters
//	        ├─ registry manager ── shard ── checker; and a parser   a goroutine each; the schema registry
//	        ├─ validator ── workers  a goroutine per worker; check produced records against schemas
//	        ├─ mirror manager        a goroutine; fetches from the sources of cluster links, and forwards writes
//	        │   └─ verifier, key checker   a goroutine each; compare mirrors with their sources
//	        ├─ cluster links         a goroutine; beside the metadata leader, creates and promotes mirrors
//	        ├─ autopilot             a goroutine; reports load; beside the metadata leader, heals and balances
//	        ├─ producer ids
//	        ├─ telemetry             a goroutine; metrics pushed by clients
//	        ├─ auth workers          with TLS or SASL; a goroutine each; verify logins, reload certificates
//	        ├─ audit                 a goroutine; the audit log and recent denials
//	        ├─ peer links            one per other node
//	        ├─ store owner ── fence  with an object store; check whose the prefix is
//	        ├─ backup                with an object store; takes and verifies restore points
//	        ├─ tables                a goroutine, once the cluster has one; fills and maintains Iceberg tables
//	        ├─ restorer              during a restore; downloads the segments of replicas
//	        ├─ fault keeper          only with --enable-fault-injection
//	        └─ connections           one per client
//	inspector                        a goroutine; answers the web console (cmd/chronik-server/console)
//
// Each has a Kind (kind.go), under which its mailbox is measured. Addresses has the single ones that others send to.
//
// # How requests travel
//
// Every request passes the same steps in its connection: quota pauses and the order of requests, the login (package
// auth), the memory budget (package budget), then authorization and quotas (api.Row.Serve).
//
// Produce: the connection sends AppendBatch to the partition's replica. The replica's next flush makes one
// proposal of all waiting batches and sends WriteLog to the WAL writer, and at the same time RaftMessage to
// the peers. The WAL writer makes everything in its queue durable with one write and one fdatasync, and
// reports WriteDone. When the acks that the client asked for are there, the replica sends AppendBatchReply,
// and the connection sends its responses in the order of the requests.
//
// Fetch: the connection sends Fetch to the replica. The replica replies with a plan (slices of memory, or a
// range of a segment), or parks the fetch until there is data. The connection has a segment reader read the
// range and sends the response. If the plan names objects instead, the remote reader downloads them first.
//
// Topic changes: an API handler sends MetaCommand to the metadata replica. The metadata leader decides and
// logs the command, and every node applies it. ImagePublished then tells each broker actor to spawn the
// replicas that belong on its node.
//
// Groups, transactions and share-group state are stored in internal topics. A manager starts one shard for
// each of their partitions that its node leads. Package coordinator has what these shards share: how they
// start, load their log and write to it.
//
// # Runtime
//
// Mailboxes are unbounded queues, so a send never blocks and never fails. Memory is bounded by credits at
// the edges: frames in flight per connection, bytes queued per link, and the Backlog of what waits for
// segments. Package budget divides the node's memory among these and the state that clients create.
//
// Non-blocking actors share a pool of workers; blocking actors and the WAL writer have a goroutine each. Those
// to which all replicas send (broker, metadata, links) empty their mailbox in each turn; the others take turns
// of a few messages. A panic in a connection closes that connection; a panic anywhere else is a bug and ends
// the process.
//
// # Where goroutines, locks and channels are allowed
//
//   - actors/mailbox.go, actors/system.go and actors/warm_dispatcher.go: the mailbox lock, the dispatchers
//   - actors/node/replicaload/replicaload.go: the locks of the replicas' sizes and traffic, until the autopilot takes them
//   - actors/node/traffic/counters.go: the lock of the bytes by partition, which only reports read
//   - actors/node/health/condition.go: the lock of the faults that actors report, which no decision reads
//   - actors/node/health/transactions.go: the lock of the replicas' oldest open transactions, which only reports read
//   - actors/node/budget/pool.go: the lock of the counters by user
//   - actors/node/budget/prefix.go: the lock of the counters by prefix
//   - actors/node/background/scheduler.go: the locks of the rates of background work
//   - actors/node/background/tasks.go: the lock of its progress
//   - actors/node/divergence/divergence.go: the sets of diverged replicas and of objectors, and the lock of their files
//   - actors/api/produce_problems.go: the lock of the refused and expired batches, which only reports read
//   - actors/api/no_leader.go: the lock of the gaps between leaders, which decide only a log level
//   - actors/peerlink/mesh.go: the lock of the table in which each link publishes its own row
//   - actors/registry/cache.go: the lock of the schemas that connections and HTTP requests read
//   - actors/api/fetch_activity.go: the lock of the list of connections that have fetched, which only reports read
//   - actors/netio: a reader per socket, and a writer while data is queued; accept loops, dials, timers
//   - actors/cluster/view.go and actors/broker/peers.go: maps with one writer and many readers (leaders,
//     links); likewise wal/segment/catalog.go (what each group has in segments)
//   - wal/recycle.go: the lock of the drained files that the segment writer offers to the log
//   - wal/segment/streams.go: the lock of the hints that segment readers share, on which no result depends
//   - wal/segment/cache.go: the lock of the recent batches that they share
//   - wal/segment/mappings.go: the lock of the mapped files that they share
//   - actors/httpserver: a goroutine per HTTP connection; the locks of their list, of the last replica survey, of the
//     catalog and of the sessions
//   - actors/objectstore: a goroutine per job under way
//   - wal/vfs: syncs and writes that run in parallel; the lock of the measured size of a tmpfs
//   - cmd, actors/actortest, actors/inprocess, and tests
//
// Package cmd/internal/lint fails on them anywhere else.
package actors
