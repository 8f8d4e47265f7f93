// Package link runs cluster links: it finds the source's topics, promotes mirrors, and reverses the roles of two
// clusters. Package mirror copies the records, and package linksync everything else.
//
// Each node has one actor. On the metadata leader it has a runner for each link; elsewhere it only answers the leader's calls.
// A cluster without links and mirrors has no timer here.
//
//   - Owns: nothing durable. Links and the steps of promotions are in the metadata.
//   - Receives: LinksChanged from the broker; peerlink.Request with admin calls and the leader's polls.
//   - Sends: CmdAlterLink; DescribeMirrors to the mirror managers; Kafka requests and admin calls to the source.
//
// A promotion takes these steps:
//
//	Mirroring, Forwarding  wait for a small lag; copy configs, ACLs and offsets       promotion.go
//	Draining               fence the source; wait for equal, stable ends              drain.go, fence.go
//	Promoting              wait until each partition has logged it                    finish.go
//	Promoted               fence a lost primary; watch the source's ends              finish.go
//
// checklist.go collects what the parts of a link report, and admits a promotion or not. On a Chronik source, peer.go
// sets and releases the fence, and rejoin.go turns fenced topics into mirrors. demote.go and drill.go give writable
// topics back to the source. orphans.go keeps and prunes the mirrors of topics that the source has deleted, and
// survivors.go tells such deletions from a wiped source.
//
// # Invariants
//
//  1. A command that changes a topic carries the revision read before its preconditions were checked. So a deposed
//     leader, a late reply or a concurrent command cannot promote it.
//  2. A fence is released only after its attempt is durably abandoned, and an abandoned attempt is never promoted.
//     Without --force, at most one side of a fenced topic is therefore writable.
//  3. A fenced topic becomes a mirror in place only if each partition ends where the other cluster promoted it.
//  4. No topic is deleted or overwritten because of what a source has or lacks, unless an operator has set an age for
//     pruning orphans and the link has a survivor. Only an operator ends a drill.
//  5. What is unknown is reported as unknown, never as 0.
//  6. A writable topic is fenced only on an operator's command: here, or on the cluster that takes it over.
package link
