// Package validation checks produced records against the schema registry, for topics whose configs ask for it.
//
//		Screen      in a connection; passes batches whose ids are cached, during batch.Validate
//		validator   one per node; schedules all other checks, looks up schemas, and keeps the violations
//		└─ workers  a goroutine each, started on demand; read batches and check payloads
//
//	  - The validator receives Check, Describe and registrycall.ResolveReply.
//	  - It sends CheckReply, DescribeReply and registrycall.Resolve.
//
// Package api keeps a connection's batches in order while they wait. It passes a refusal through
// the replica, which knows whether the batch is a retry of a stored one.
//
// # Invariants
//
//  1. A schema counts as missing only by a look-up that began after the batch arrived. The cache can only accept.
//  2. In enforce mode, a batch passes only if all its records were checked. Report mode works on a copy, and never
//     delays or refuses a batch.
//  3. No payload is checked and no schema is parsed on the actor pool.
//  4. A worker reads a batch at most twice, each time within maxSteps.
//  5. A job belongs to the validator or to one worker. Check.Free is called once, when neither reads its batches.
//
// # Where to change what
//
//	rules.go       subjects, and the limits
//	screen.go      the fast path
//	scan.go        the verdict on one batch
//	job.go         the batches of a request, and their look-ups
//	queue.go       which job runs next
//	violations.go  what operators are shown
package validation
