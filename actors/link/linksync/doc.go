// Package linksync copies what a cluster link carries besides records: group offsets and configs, ACLs, schemas, users and
// quotas.
//
// A Syncer is part of the link actor on the metadata leader, which schedules its passes. A pass reads one kind of item from
// the source and applies the differences here. Serve is the Syncer's counterpart on the nodes that coordinate groups.
//
// # Invariants
//
//  1. It only reads the source. A failed read changes nothing here.
//  2. A copied offset is stable at the source, and not above the mirror's end. Package group refuses it if the group
//     has members here, or commits of its own for the topic.
//  3. An ACL, member of a user group, credential, quota or group config is changed or removed only if ClusterLink.Copied
//     lists it. It is listed before it is created. A former primary, and an Uncertain link, also list the items that are
//     identical on both clusters; a pure standby does so for orphaned copies (Image.OrphanedCopies).
//  4. The link never locks out this cluster's administrators, and never copies its own fence.
//     The exception is a member whom the source removes from a group that administers both clusters.
//  5. A schema id keeps its meaning; on a standby, a conflicting version moves to another subject, and any other
//     conflict is reported. The subjects of writable topics only get new versions.
//  6. All that a Syncer holds in memory is a cache.
//  7. Whatever a pass leaves out is an item of package checklist.
//  8. An interrupted pass allows only requests that were allowed before it, or would be after it.
//  9. A link does not restore a revoked item that the source copied from here, or that was revoked after a promotion.
//     It does restore its own copies if they were removed while this cluster was a pure standby.
//
// # Where to change what
//
//	offsets.go, offsets_source.go   a pass over the source's groups; its requests
//	offsets_store.go                writing offsets on a coordinator's node
//	acls.go, users.go, plan.go      what to change in the metadata; applying that
//	cluster_acls.go, inherit.go     the ACLs for the cluster resource; what an old primary claims
//	diverged_acls.go                grants that open a diverged topic to more users
//	history.go                      which cluster has revoked an item that only the other has
//	revocations.go                  reporting such items; keeping their mirrors closed
//	access_change.go                the order in which ACLs and members change
//	members.go                      the members of groups of users, as part of the ACLs
//	kafka_users.go                  what Kafka does not let a link copy
//	group_configs.go                copying the configs of groups
//	schemas.go, schema_catalog.go   importing subjects; finding those that differ
//	schema_conflicts.go             moving a standby's own versions aside
//	schema_surplus.go               what the subjects of mirrors have only here
//	schema_ids.go                   skipping ids after a forced promotion
//	registries.go, coroutine.go     the transports to both registries; blocking calls over them
package linksync
