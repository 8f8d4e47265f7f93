// Package logdiff compares a partition with its mirror while both are written, trimmed and compacted.
//
// It compares the checksums of batches. Each side compacts by itself, so if those of a compacted topic differ, it
// compares committed records instead: those at equal offsets, and the newest of each key.
//
// Invariants:
//  1. Only offsets that both logs still have are compared.
//  2. A record that only one side has is a difference, unless compaction explains it.
//  3. Memory is bounded: more than Options.MaxKeys keys are compared in several passes.
package logdiff
