// Package keycheck compares the keys of one compacted mirror partition with its source, as `link verify` does. The mirror
// manager spawns an actor for each Job, and stops it after the Result, or to cancel it.
//
// Package logdiff blocks on its reads, so it runs as a coroutine of the actor. The two never run concurrently, so execution is
// deterministic.
//
// # Invariants
//
//  1. A difference is reported only if a second comparison finds one too.
//  2. A log that cannot be read is an error, never equal.
//  3. One read is under way at a time, within the link's rate limit. Keys take at most Job.Memory.
package keycheck
