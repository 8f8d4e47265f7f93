package health

// Severity says how urgent a condition is. The values are those of `cluster doctor`.
type Severity string

// Critical means that records are unreadable or at risk now.
const (
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// Kind is a class of conditions: a row of kinds.
type Kind int

// The kinds of conditions.
const (
	DataCorrupt Kind = iota
	DataLost
	DataSetAside
	ReplicaDiverged
	DiskFull
	ReserveMissing
	ReclaimBlocked
	ErasureOverdue
	OptionIgnored
	ClockJumped
	ClockSkewed
	SettingsDiffer
	RetentionPaused
	MetadataDiverged
	DiskSlow
	NetworkSlow
	LinkSlow
	LinkCut
	MetadataUnreachable
	NodeDead
	VotersMisplaced
	AutopilotPaused
	AutopilotBlocked
	Maintenance
	ConsoleOIDCFailing
	ConsoleRegistryFailing
	DeadLettersBlocked
	RegistryUnavailable
	RegistryFull
	RegistryIncomplete
	SchemaViolations
	ValidationUnavailable
	PrefixFenced
	ObjectUnreadable
	ObjectMissing
	CredentialsStale
	ObjectUnexplained
	UploadFailing
	SweepBlocked
	BackupOverdue
	BackupPartial
	BackupCorrupt
	BackupWithoutStore
	BackupClockSkew
	RestoreNeedsSource
	RestoreIncomplete
	ClusterLinkFailing
	ClusterLinkIncomplete
	MirrorStopped
	MirrorLagging
	MirrorUnlinked
	PromotionStalled
	SourceWritten
	SourceUnfenced
	TopicDiverged
	TableStalled
	TableLagging
	TableGap
	TableFilesMissing
	TableBadRows
	TableUnpublished
	RetryBacklogFull
	TopicRuleBroken
	GroupsClaimMissing
	SyncSlow // and the kinds before MemoryPressure are Measured
	SyncVerySlow
	DiskLow
	DiskVeryLow
	CertificateDue
	CertificateExpiring
	StoreUnavailable
	StoreUnusable
	BackupFailing
	ReplicasTooFew
	AddressShared
	MemoryPressure // and all later kinds are Strict
	TaskBehind
	TransactionHanging
	CertificateNotYetValid
	LimitNear
	LimitReached
	MirrorOrphaned
	MirrorRestarted
	DeletedTopicEvicted
	NodeNotJoined
	KafkaSetupIgnored
	GroupRecordsExpired
	GroupRecordsDiscarded
	GroupNearRetention
	GroupUnassigned
	GroupUncommitted
	GroupBeyondEnd
	GroupLagUnknown
	GroupOffsetsExpiring
	BackupRepackDeferred
	ReplicasMisplaced
	ReplicationDirect
	kindCount
)

// Strict reports whether a kind changes doctor's exit code only with --strict. That holds for all kinds newer than
// release 0.5.0, so that an upgrade does not make scripts fail.
func (k Kind) Strict() bool { return k >= MemoryPressure }

// Measured reports whether doctor derives a kind from measurements, as it must for older nodes and for Apache Kafka.
// A Report omits these kinds, so that the doctor of every release shows each fault once.
func (k Kind) Measured() bool { return k >= SyncSlow && k < MemoryPressure }

// KindInfo describes a kind.
type KindInfo struct {
	Name     string // a label value of chronik_conditions; never renamed
	Check    string // the check of `cluster doctor` that shows it
	Severity Severity
	Meaning  string // for the manual
}

var kinds = [kindCount]KindInfo{
	DataCorrupt:     {"data_corrupt", "storage", Critical, "A local file is corrupt or missing, and is not repaired yet."},
	DataLost:        {"data_lost", "storage", Warning, "A repair has given up records."},
	DataSetAside:    {"data_set_aside", "storage", Warning, "Local data that the node cannot use or explain is kept."},
	ReplicaDiverged: {"replica_diverged", "storage", Critical, "A replica has committed entries that its leader lacks."},
	DiskFull:        {"disk_full", "disk", Critical, "The node rejects writes because its disk is full."},
	ReserveMissing:  {"reserve_missing", "disk", Warning, "The space reserved for a full disk is not allocated."},
	ReclaimBlocked:  {"reclaim_blocked", "disk", Warning, "The space of deleted records cannot be reclaimed."},
	ErasureOverdue:  {"erasure_overdue", "disk", Warning, "Deleted records are still on disk after their deadline."},
	OptionIgnored:   {"option_ignored", "settings", Warning, "An option or setting of the node has no effect."},
	ClockJumped:     {"clock_jumped", "nodes", Warning, "The node's clock has jumped, and expiry does not follow it yet."},
	Maintenance:     {"maintenance", "nodes", Warning, "The node is in maintenance, and avoids leadership."},

	ClockSkewed:      {"clock_skewed", "nodes", Warning, "The node's clock differs from that of the majority."},
	SettingsDiffer:   {"settings_differ", "settings", Warning, "Nodes disagree on a setting of the whole cluster."},
	RetentionPaused:  {"retention_paused", "storage", Warning, "Retention and compaction are paused."},
	MetadataDiverged: {"metadata_diverged", "nodes", Critical, "A node has committed metadata that the metadata leader lacks."},

	DiskSlow:    {"disk_slow", "disk", Warning, "The node syncs much more slowly than its peers, and gives up leadership."},
	NetworkSlow: {"network_slow", "nodes", Warning, "Most of the node's links are slow, and it gives up leadership."},
	LinkSlow:    {"link_slow", "nodes", Warning, "The link between two nodes is much slower than the others."},
	LinkCut:     {"link_cut", "nodes", Warning, "Two nodes reach each other only through a third."},

	SyncSlow:     {"sync_slow", "fsync", Warning, "Writing and syncing the log takes over 50 ms on average."},
	SyncVerySlow: {"sync_very_slow", "fsync", Critical, "Writing and syncing the log takes over 500 ms on average."},
	DiskLow:      {"disk_low", "disk", Warning, "Under 10% of the disk is free."},
	DiskVeryLow:  {"disk_very_low", "disk", Critical, "Under 3% of the disk is free."},

	CertificateDue:         {"certificate_due", "certificates", Warning, "A certificate is due for renewal."},
	CertificateExpiring:    {"certificate_expiring", "certificates", Critical, "A certificate is about to expire, or has expired."},
	CertificateNotYetValid: {"certificate_not_yet_valid", "certificates", Critical, "A certificate is dated in the future."},

	StoreUnavailable: {"store_unavailable", "object-store", Warning, "The object store is unreachable or detached."},
	StoreUnusable:    {"store_unusable", "object-store", Critical, "The node's object store is missing or misconfigured."},
	BackupFailing:    {"backup_failing", "backup", Critical, "Three restore points in a row have failed."},
	ReplicasTooFew:   {"replicas_too_few", "redundancy", Warning, "One failed node would take topics or the metadata offline."},
	AddressShared:    {"address_shared", "addresses", Critical, "Two brokers advertise the same addresses."},

	TransactionHanging: {"transaction_hanging", "transactions", Critical, "A transaction has outlasted transaction.max.timeout.ms by over a minute."},

	TaskBehind:     {"task_behind", "tasks", Warning, "A background task does not keep up, or has made no progress for ten minutes."},
	MemoryPressure: {"memory_pressure", "nodes", Warning, "The node's heap is nearly full, so it buffers less and may throttle producers."},

	LimitNear:    {"limit_near", "nodes", Warning, "A limit will soon refuse new clients or topics."},
	LimitReached: {"limit_reached", "nodes", Critical, "A limit refuses new clients or topics."},

	BackupRepackDeferred: {"backup_repack_deferred", "backup", Warning, "Restore points succeed, but deleted records stay in the store."},
	ReplicasMisplaced:    {"replicas_misplaced", "redundancy", Warning, "One failed rack would take partitions offline."},

	DeletedTopicEvicted: {"deleted_topic_evicted", "storage", Warning, "A deleted topic was purged early, to make room."},

	MetadataUnreachable: {"metadata_unreachable", "nodes", Warning, "The node cannot refresh its ACLs."},

	NodeDead:         {"node_dead", "nodes", Warning, "A node is down for longer than autopilot.dead.node.timeout.ms."},
	VotersMisplaced:  {"voters_misplaced", "redundancy", Warning, "Metadata voters share a rack, are dead, or are too few."},
	AutopilotPaused:  {"autopilot_paused", "redundancy", Warning, "Nothing is healed, because many nodes are down."},
	AutopilotBlocked: {"autopilot_blocked", "redundancy", Warning, "Replicas cannot leave a dead or departing node."},

	ConsoleOIDCFailing:     {"console_oidc_failing", "settings", Warning, "The console cannot use its identity provider."},
	ConsoleRegistryFailing: {"console_registry_failing", "schemas", Warning, "The console cannot use its outside schema registry."},

	DeadLettersBlocked: {"dead_letters_blocked", "settings", Warning, "A share group cannot write its dead letters."},
	RetryBacklogFull:   {"retry_backlog_full", "settings", Warning, "Records that wait for a retry hold up a share group."},

	TopicRuleBroken: {"topic_rule_broken", "settings", Warning, "Existing topics break a rule for their name prefix."},

	NodeNotJoined:     {"node_not_joined", "nodes", Warning, "A configured voter, or a node with --join, has never joined the cluster."},
	KafkaSetupIgnored: {"kafka_setup_ignored", "settings", Warning, "The node ignores a volume on which Kafka would keep its data."},

	GroupRecordsExpired:   {"group_records_expired", "groups", Warning, "Retention has deleted records that a group had not read."},
	GroupRecordsDiscarded: {"group_records_discarded", "groups", Warning, "A share group has discarded records at its delivery limit."},
	GroupNearRetention:    {"group_near_retention", "groups", Warning, "Retention will soon delete records that a group has not read."},
	GroupUnassigned:       {"group_unassigned", "groups", Warning, "A subscribed partition has unread records, but no consumer."},
	GroupUncommitted:      {"group_uncommitted", "groups", Warning, "A subscribed partition has new records, but no offset."},
	GroupBeyondEnd:        {"group_beyond_end", "groups", Warning, "A group's offset is beyond the end of its partition."},
	GroupLagUnknown:       {"group_lag_unknown", "groups", Warning, "A partition that a group reads does not answer."},
	GroupOffsetsExpiring:  {"group_offsets_expiring", "groups", Warning, "The offsets of a stopped group with unread records will soon expire."},

	GroupsClaimMissing: {"groups_claim_missing", "settings", Warning, "No node reads the groups of tokens, so each Deny for a group applies to all OAuth logins."},

	RegistryUnavailable: {"registry_unavailable", "nodes", Critical, "The schema registry cannot load, write or answer."},
	RegistryFull:        {"registry_full", "schemas", Warning, "The schema registry has no memory or no ids left."},
	RegistryIncomplete:  {"registry_incomplete", "storage", Critical, "Registered versions have lost their schemas."},

	SchemaViolations:      {"schema_violations", "schemas", Warning, "Produced records fail a topic's schema validation."},
	ValidationUnavailable: {"validation_unavailable", "nodes", Warning, "Produced records cannot be checked against schemas."},

	PrefixFenced:      {"prefix_fenced", "object-store", Critical, "Another copy of the cluster owns the prefix."},
	ObjectUnreadable:  {"object_unreadable", "object-store", Critical, "A tiered object is corrupt or missing."},
	ObjectMissing:     {"object_missing", "object-store", Critical, "The store lacks tiered objects that a partition names."},
	CredentialsStale:  {"credentials_stale", "object-store", Warning, "The object store's credentials still work, but cannot be renewed or expire soon."},
	ObjectUnexplained: {"object_unexplained", "object-store", Warning, "Objects that the cluster cannot explain are kept."},
	UploadFailing:     {"upload_failing", "object-store", Warning, "Segments cannot be uploaded, and stay on disk."},
	ReplicationDirect: {"replication_direct", "object-store", Warning, "Appends cross racks directly despite object.store.replication, which costs money."},
	SweepBlocked:      {"sweep_blocked", "object-store", Warning, "Expired objects cannot be deleted."},

	BackupOverdue:      {"backup_overdue", "backup", Warning, "A scheduled restore point is late, or the store does not serve a point, as when it is archived."},
	BackupPartial:      {"backup_partial", "backup", Warning, "The newest restore point lacks partitions."},
	BackupCorrupt:      {"backup_corrupt", "backup", Critical, "A restore point has failed verification."},
	BackupWithoutStore: {"backup_without_store", "backup", Critical, "Restore points are scheduled, but cannot be stored."},
	BackupClockSkew:    {"backup_clock_skew", "backup", Warning, "A restore point is dated in the future."},
	RestoreNeedsSource: {"restore_needs_source", "backup", Warning, "Restored data still depends on its source prefix."},
	RestoreIncomplete:  {"restore_incomplete", "backup", Critical, "A restore lacks data."},

	ClusterLinkFailing:    {"cluster_link_failing", "links", Warning, "A link cannot read from its source."},
	ClusterLinkIncomplete: {"cluster_link_incomplete", "links", Warning, "A link omits topics, offsets, ACLs or schemas."},
	MirrorStopped:         {"mirror_stopped", "links", Critical, "A mirror no longer follows its source."},
	MirrorLagging:         {"mirror_lagging", "links", Warning, "A link is paused, or over five minutes behind."},
	MirrorUnlinked:        {"mirror_unlinked", "links", Warning, "Read-only topics have no link."},
	MirrorOrphaned:        {"mirror_orphaned", "links", Warning, "Mirrors are kept although the source has deleted their topics."},
	MirrorRestarted:       {"mirror_restarted", "links", Warning, "A first copy began again, because the source deleted records before they were copied."},
	PromotionStalled:      {"promotion_stalled", "links", Warning, "A promotion has fallen back or cannot finish."},
	SourceWritten:         {"source_written", "links", Critical, "The source has records that a promoted topic lacks."},
	SourceUnfenced:        {"source_unfenced", "links", Warning, "An old primary would still accept writes."},
	TopicDiverged:         {"topic_diverged", "links", Warning, "Records that the new primary lacks are kept."},

	TableStalled:      {"table_stalled", "tables", Warning, "An Iceberg table cannot be committed or maintained."},
	TableLagging:      {"table_lagging", "tables", Warning, "An Iceberg table does not catch up, and retention waits for it."},
	TableFilesMissing: {"table_files_missing", "tables", Critical, "The store lacks files of an Iceberg table."},

	TableBadRows:     {"table_bad_rows", "tables", Warning, "Most new rows of an Iceberg table have a kafka_error."},
	TableGap:         {"table_gap", "tables", Warning, "An Iceberg table has missed records, or has some that the log has lost."},
	TableUnpublished: {"table_unpublished", "tables", Warning, "The outside catalog lacks an Iceberg table's newest version or has an obsolete table, or publishing is paused."},
}

// Info returns the kind's row.
func (k Kind) Info() KindInfo { return kinds[k] }
