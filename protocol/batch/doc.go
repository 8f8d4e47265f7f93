// Package batch implements Kafka's record batch, format v2 (KIP-98): its header, records and compression,
// what a broker must check before it stores one, and how to build one.
//
// It is a set of functions without state, which may be called from any goroutine on different batches. The
// connection actor calls Validate for every produced batch. The replica calls Stamp and, for
// message.timestamp.type=LogAppendTime, StampAppendTime. Coordinators and tests build batches with Builder,
// and read them with Split and Records.
//
// # Invariants
//
//  1. No input makes a function panic. Whatever a batch claims about itself, a call uses at most
//     WorkingMemory and about 50 MiB of buffers, and CPU time for at most Limits.Decompressed bytes. (Records
//     returns single records, however large.)
//
//  2. A batch that Validate returns has a correct CRC, exactly RecordCount records with offset deltas 0, 1,
//     2, …, a correct MaxTimestamp, and nothing after it. Uncompressed batches are validated without an
//     allocation.
//
//  3. A batch is stored as its producer sent it, except for base offset and leader epoch (Stamp; the CRC
//     does not cover them), and where Apache Kafka rewrites it, too: a wrong MaxTimestamp, LogAppendTime,
//     compression.type.
//
// # Where to change what
//
//	header.go                     the layout
//	validate.go                   the rules and their error codes
//	cursor.go                     reading records
//	decompress.go, compress.go    codecs
//	limits.go                     what decompression may cost
//	rewrite.go                    changes to finished batches
//	aborted.go                    what a read_committed consumer skips
//	builder.go                    new batches
package batch
