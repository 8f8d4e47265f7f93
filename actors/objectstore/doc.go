// Package objectstore is the node's access to the store that --object-store names. It knows keys and bytes, and
// nothing of what they mean.
//
// A Store blocks. An actor therefore never calls one itself: it hands a job to the node's Client, and the job
// posts its result to the actor.
//
//	objects := node.Env.Objects
//	cancel := objects.Go(objectstore.Download, func(ctx context.Context) {
//		err := objects.ReadAt(ctx, key, buffer, offset)
//		box.Post(func() { a.downloaded(buffer, err) })
//	})
//
// In production a job is a goroutine. In a simulation it is a coroutine that is suspended in each request and in
// Client.Sleep, while time passes, leaders change and nodes crash (actortest.ObjectStores). A job may make many
// requests and read local files. It shares no mutable state with its actor.
//
// A job keeps several requests in flight with a Group or a ReadAhead, which Fork it.
//
// # Keys
//
//	owner/      marks the prefix as one cluster's
//	segments/   tiered data
//	backups/    restore points, and data that only they need
//	tables/     Iceberg tables
//	transit/    encrypted appends on their way to followers, for a few seconds
//
// # Invariants
//
//  1. An object is visible whole or not at all, and is durable when Put returns nil.
//  2. A Put or Delete that failed may still take effect, also much later. So a key has only one possible
//     content, and a key that was deleted is never needed again.
//  3. A Client makes no request to its own prefix until that is known to belong to this cluster, and no
//     write that its Fence refuses.
//  4. A job runs exactly once, unless its node ends. A Lane bounds the jobs that run and those that wait.
//  5. No error contains a secret.
//  6. Forks stay within one limit of memory for the node. When that is used up, a job makes one request at a time.
package objectstore
