// Package remoteio reads tiered data. A node with an object store has one Reader, a blocking actor that owns the cache.
// Downloads and their verification are jobs in the store's Download lane, so neither the Reader nor a segment reader
// ever waits for the store.
//
//   - Receives AwaitRemote, ReadRemote and FindRemoteTimestamp. Replies RemoteReady, ColdRead and TimestampFound.
//
// # Invariants
//
//  1. The cache holds only verified bytes. Replies have copies, so an entry can be evicted at any time between
//     messages. Downloads start, and evict, only after a message has been answered.
//
//  2. An entry exists once, from the first request for it until it is evicted. So readers of one range share a download,
//     and after a failure the store is not asked for that range again for a second.
//
//  3. The cache, with the downloads under way, stays within its limit. An entry counts as at most a quarter of the
//     limit, so that a huge batch can be read at all.
//
//  4. A read returns batches without a gap from its first offset on, or none. It ends at the first unavailable chunk.
//
//  5. Reading ahead never evicts what a reader still needs: it stops when the cache is crowded.
//
// # Where to change what
//
//	reader.go     messages, and requests that wait
//	read.go       finding and copying batches; reading ahead
//	timestamp.go  search by time
//	cache.go      entries and eviction
//	download.go   the queue of downloads, their jobs and errors
//	throttle.go   the rate limit
//	turns.go      the pace of responses beside producers
package remoteio
