// Package mirror copies the mirror partitions that a node leads from their source clusters, and forwards writes to
// those clusters. Package link decides what is mirrored; package replica stores it.
//
// Each node has one actor, the manager. It receives MirrorLeads, AppendMirroredReply, ForwardBatch and
// FindSourceEpochEnd from replicas, ImagePublished from the broker, and DescribeMirrors. Without mirrors it has no timer
// and no connection.
//
//	manager.go      the actor: which partitions are copied, and through which link
//	source.go       one link: its client, and the lookup of the source's leaders
//	review.go       the periodic check for leader and topic changes that fetches do not reveal
//	fetcher.go      one connection to a source broker, with one request at a time
//	session.go      its incremental fetch session
//	validate.go     the truncation check that precedes fetching
//	batches.go      the checks of fetched batches
//	partition.go    one partition: appends, stops and its report
//	first_copy.go   whether a partition has ever caught up, and its restarts until then
//	stop.go         the reasons to stop
//	progress.go     lag, and the time up to which a mirror is complete
//	tombstones.go   what compaction at the source may have removed before it was copied
//	keys.go         scheduling the key comparisons that detect such losses; package keycheck runs them
//	purge.go        what removes the oldest records at the source
//	limits.go       memory, rate and fetch sizes
//	forward.go      forwarding
//	epoch_ends.go   the truncation check of consumers, which may be ahead of the mirror
//
// A fetcher asks for the next batches while replicas commit the previous ones. Batches stay in the response's buffer
// until their replica has copied them.
//
// # Invariants
//
//  1. A batch is appended only if the partition passed the truncation check on the same socket, and in the same leader
//     epoch of the source.
//  2. An offset is skipped only if the source returned a later batch for it, if the mirror has never had a record, if
//     its log says that it has never caught up, or if a Streams application has purged it from a repartition topic.
//  3. A stop whose cause may become undetectable is stored in the partition's log. The next leader detects other stops anew.
//  4. Requested and uncommitted bytes stay within Budget.Mirrors, apart from one batch per connection: a broker returns
//     the first batch whatever its size. Forwarded batches take at most half as much again.
//  5. A partition that fails or cannot commit leaves the fetch session, so it does not block the others.
//  6. Every ForwardBatch and FindSourceEpochEnd gets one reply. A partition's batches are sent in order, and never twice.
//  7. A compacted mirror that may have missed a tombstone reports this until its keys are verified. KeysDoubted is
//     logged before the batches that raise it, and a log without that value counts as unverified.
package mirror
