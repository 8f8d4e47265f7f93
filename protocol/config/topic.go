package config

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
)

const (
	never = math.MaxInt64 // Kafka's "never" for intervals

	noUncleanElection = "A replica that lacks committed records is never elected automatically."
)

var neverText = strconv.FormatInt(never, 10)

// topicRows are all topic configs of Kafka 4.4, by name. See row.
var topicRows = []row{
	{name: "cleanup.policy", typ: TypeList, def: "delete", check: listOf("compact", "delete"),
		topic: func(t *Topic, v value) {
			t.Compact, t.Delete = slices.Contains(v.list, "compact"), slices.Contains(v.list, "delete")
			t.CompactionDeferred = false
		},
		doc: "delete discards old segments by retention.ms and retention.bytes; compact keeps the latest record of each key. Both may be given."},
	{name: "compression.gzip.level", typ: TypeInt, def: "-1", check: minusOneOr(between(1, 9)),
		topic: func(t *Topic, v value) { t.GzipLevel = int(v.num) },
		doc:   "Level for compression.type=gzip; -1 is the codec's default."},
	{name: "compression.lz4.level", typ: TypeInt, def: "9", check: between(1, 17),
		topic: func(t *Topic, v value) { t.LZ4Level = int(v.num) },
		doc:   "Level for compression.type=lz4; 9 is the codec's default, which is fast."},
	{name: "compression.type", typ: TypeString, def: "producer", check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		topic: func(t *Topic, v value) { t.CompressionType = v.text },
		doc:   "producer stores batches as received; a codec or uncompressed makes the leader recompress them."},
	{name: "compression.zstd.level", typ: TypeInt, def: "3", check: between(-131072, 22),
		topic: func(t *Topic, v value) { t.ZstdLevel = int(v.num) },
		doc:   "Level for compression.type=zstd; 3 is the codec's default."},
	{name: "delete.retention.ms", typ: TypeLong, def: "86400000", check: atLeast(0),
		topic: func(t *Topic, v value) { t.DeleteRetentionMs = v.num },
		doc:   "How long tombstones are kept after their first compaction."},
	{name: DeadLetterEnable, level: 4, typ: TypeBoolean, def: "false",
		topic: func(t *Topic, v value) { t.DeadLetters = v.num != 0 },
		doc:   "Allows share groups to use the topic as their dead-letter queue."},
	{name: "file.delete.delay.ms", typ: TypeLong, def: "60000", check: atLeast(0), noEffect: true,
		doc: "Deleted files are unlinked at once and their space is freed gradually, or at once if the disk is nearly full."},
	{name: "flush.messages", typ: TypeLong, def: neverText, check: atLeast(1), noEffect: true,
		doc: "Every batch is synced to disk before it is acknowledged."},
	{name: "flush.ms", typ: TypeLong, def: neverText, check: atLeast(0), noEffect: true,
		doc: "Every batch is synced to disk before it is acknowledged."},
	{name: "follower.replication.throttled.replicas", typ: TypeList, check: replicaList, topic: func(t *Topic, v value) { t.FollowerThrottled = v.text },
		doc: "Replicas (PARTITION:NODE, or *) that catch up at follower.replication.throttled.rate; others share replica.copy.max.bytes.per.second."},
	{name: "index.interval.bytes", typ: TypeInt, def: "4096", check: atLeast(0), noEffect: true,
		doc: "Every batch has an index entry."},
	{name: "leader.replication.throttled.replicas", typ: TypeList, check: replicaList, topic: func(t *Topic, v value) { t.LeaderThrottled = v.text },
		doc: "Replicas (PARTITION:NODE, or *) that send catch-up data at leader.replication.throttled.rate while they lead."},
	{name: "local.retention.bytes", typ: TypeLong, def: "-2", check: atLeast(-2),
		topic: func(t *Topic, v value) { t.Tier.LocalBytes = v.num },
		doc:   "Local size of a tiered partition above which uploaded segments leave the disks; -2: retention.bytes."},
	{name: "local.retention.ms", typ: TypeLong, def: "-2", check: atLeast(-2),
		topic: func(t *Topic, v value) { t.Tier.LocalMs = v.num },
		doc:   "An uploaded segment leaves the disks when its newest record is older than this; -2: retention.ms."},
	{name: "max.compaction.lag.ms", typ: TypeLong, def: neverText, check: atLeast(1),
		topic: func(t *Topic, v value) { t.MaxCompactionLagMs = v.num },
		doc:   "Maximum time a record stays uncompacted; the active segment is rolled if needed."},
	{name: "max.decompressed.message.bytes", level: 4, typ: TypeInt, def: "2147483639", check: between(1, 2147483639),
		topic: func(t *Topic, v value) { t.MaxRecordBytes = int32(v.num) },
		doc:   "Maximum size of one record of a compressed batch when it is produced; a larger one gets INVALID_RECORD."},
	{name: "max.message.bytes", typ: TypeInt, def: "1048588", check: atLeast(0),
		topic: func(t *Topic, v value) { t.MaxMessageBytes = int32(v.num) },
		doc:   "Maximum size of a record batch as sent; a larger one gets MESSAGE_TOO_LARGE."},
	{name: "message.timestamp.after.max.ms", typ: TypeLong, def: "3600000", check: atLeast(0),
		topic: func(t *Topic, v value) { t.TimestampAfterMaxMs = v.num },
		doc:   "With CreateTime: how far a record's timestamp may be ahead of the leader's clock, else INVALID_TIMESTAMP."},
	{name: "message.timestamp.before.max.ms", typ: TypeLong, def: neverText, check: atLeast(0),
		topic: func(t *Topic, v value) { t.TimestampBeforeMaxMs = v.num },
		doc:   "With CreateTime: how far a record's timestamp may be behind the leader's clock, else INVALID_TIMESTAMP."},
	{name: "message.timestamp.type", typ: TypeString, def: "CreateTime", check: oneOf("CreateTime", "LogAppendTime"),
		topic: func(t *Topic, v value) { t.TimestampType = v.text },
		doc:   "Whether records keep the producer's timestamp (CreateTime) or get the leader's at append (LogAppendTime)."},
	{name: "min.cleanable.dirty.ratio", typ: TypeDouble, def: "0.5", check: ratio,
		topic: func(t *Topic, v value) { t.MinCleanableDirtyRatio = v.real },
		doc:   "Share of the closed segments that must be uncompacted before compaction starts."},
	{name: "min.compaction.lag.ms", typ: TypeLong, def: "0", check: atLeast(0),
		topic: func(t *Topic, v value) { t.MinCompactionLagMs = v.num },
		doc:   "Minimum time a record stays uncompacted."},
	{name: "min.insync.replicas", typ: TypeInt, def: "1", check: atLeast(1),
		topic: func(t *Topic, v value) { t.MinInsyncReplicas = int(v.num) },
		doc:   "How many replicas must have synced a batch to disk before acks=all is answered; a majority is required besides."},
	{name: "preallocate", typ: TypeBoolean, def: "false", noEffect: true,
		doc: "The write-ahead log is always preallocated, and segments never are."},
	{name: "remote.copy.lag.bytes", level: 4, typ: TypeLong, def: "-1", check: atLeast(-1),
		topic: func(t *Topic, v value) { t.Tier.LagBytes = v.num },
		doc:   "A segment is uploaded before remote.copy.lag.ms once this much data follows it; -1: the local retention size."},
	{name: "remote.copy.lag.ms", level: 4, typ: TypeLong, def: "0", check: atLeast(-1),
		topic: func(t *Topic, v value) { t.Tier.LagMs = v.num },
		doc:   "A closed segment is uploaded when its newest record is this old; -1: the local retention time."},
	{name: "remote.log.copy.disable", typ: TypeBoolean, def: "false",
		topic: func(t *Topic, v value) { t.Tier.CopyDisabled = v.num != 0 },
		doc:   "Stops the uploads of a tiered topic. What was uploaded stays readable until retention deletes it."},
	{name: "remote.log.delete.on.disable", typ: TypeBoolean, def: "false",
		topic: func(t *Topic, v value) { t.Tier.DeleteOnDisable = v.num != 0 },
		doc:   "Required to turn remote.storage.enable off, which deletes the records that only the object store has."},
	{name: "remote.storage.enable", typ: TypeBoolean, def: "false",
		topic: func(t *Topic, v value) { t.Tier.Enabled = v.num != 0 },
		doc:   "Uploads closed segments to the object store. Without --object-store, all data stays on the local disks."},
	{name: "retention.bytes", typ: TypeLong, def: "-1",
		topic: func(t *Topic, v value) { t.RetentionBytes = v.num },
		doc:   "Size of a partition above which its oldest segments are deleted; -1: unlimited."},
	{name: "retention.ms", typ: TypeLong, def: "604800000", check: atLeast(-1),
		topic: func(t *Topic, v value) { t.RetentionMs = v.num },
		doc:   "A segment is deleted when its newest record is older than this; -1: unlimited."},
	{name: "segment.bytes", typ: TypeInt, def: "1073741824", check: atLeast(1 << 20),
		topic: func(t *Topic, v value) { t.SegmentBytes = v.num },
		doc:   "Size at which a segment is rolled."},
	{name: "segment.index.bytes", typ: TypeInt, def: "10485760", check: atLeast(4), noEffect: true,
		doc: "The index grows with its segment."},
	{name: "segment.jitter.ms", typ: TypeLong, def: "0", check: atLeast(0),
		topic: func(t *Topic, v value) { t.SegmentJitterMs = v.num },
		doc:   "Maximum jitter subtracted from segment.ms, so that partitions do not all roll at once."},
	{name: "segment.ms", typ: TypeLong, def: "604800000", check: atLeast(1),
		topic: func(t *Topic, v value) { t.SegmentMs = v.num },
		doc:   "Age at which a segment is rolled."},
	{name: "unclean.leader.election.enable", typ: TypeBoolean, def: "false", noEffect: true,
		warn: ifTrue(noUncleanElection), doc: noUncleanElection},
}

// ownTopicRows are the topic configs that Kafka lacks. They are described only for topics that set them.
var ownTopicRows = []row{
	{name: ValidateKeys, level: 4, typ: TypeBoolean, def: "false", guard: validationGuard,
		topic: func(t *Topic, v value) { t.Validation.Checked[0] = v.num != 0 },
		doc:   "Checks that each produced key names a schema that is registered in its subject."},
	{name: KeyStrategy, level: 4, typ: TypeString, def: "TopicNameStrategy", check: knownStrategy,
		topic: func(t *Topic, v value) { t.Validation.Strategy[0] = strategyOf(v) },
		doc:   "Subject of keys: TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy, or Confluent's class name."},
	{name: ValidationContext, level: 4, typ: TypeString, def: "default", check: contextName,
		topic: func(t *Topic, v value) { t.Validation.Context = contextOf(v) },
		doc:   "Context of the schema registry in which validation looks for ids and subjects."},
	{name: ValidateValues, level: 4, typ: TypeBoolean, def: "false", guard: validationGuard,
		topic: func(t *Topic, v value) { t.Validation.Checked[1] = v.num != 0 },
		doc:   "Checks that each produced value names a schema that is registered in its subject."},
	{name: ValueStrategy, level: 4, typ: TypeString, def: "TopicNameStrategy", check: knownStrategy,
		topic: func(t *Topic, v value) { t.Validation.Strategy[1] = strategyOf(v) },
		doc:   "Subject of values: TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy, or Confluent's class name."},
	{name: DeletionProtection, level: 4, typ: TypeBoolean, def: "false", guard: guarded,
		topic: func(t *Topic, v value) { t.Protected = v.num != 0 },
		doc:   "Makes DeleteTopics and DeleteRecords fail with POLICY_VIOLATION. Retention and compaction still apply."},
	{name: DeliveryDelay, level: 5, typ: TypeLong, def: "0", check: between(0, maxDeliveryDelay), guard: guarded,
		topic: func(t *Topic, v value) { t.DelayMs = v.num },
		doc:   "Consumers get a batch only this long after it was appended. Implies message.timestamp.type=LogAppendTime."},
	{name: TableUpgrade, level: 6, typ: TypeBoolean, def: "false",
		topic: func(t *Topic, v value) { t.Table.Values.Upgrade = v.num != 0 },
		doc:   "Gives an Iceberg table from before feature level 6 the rules for columns that new tables have. This cannot be undone."},
	{name: TableInterval, level: 5, typ: TypeLong, def: "60000", check: between(100, 86_400_000),
		topic: func(t *Topic, v value) { t.Table.interval = clampDuration(v.num, ms) },
		doc:   "Time between commits to the topic's Iceberg table, unless it has a backlog."},
	{name: TableEnable, level: 5, typ: TypeBoolean, def: "false", guard: &guard{details: TableConfigs},
		topic: func(t *Topic, v value) { t.Table.Enabled = v.num != 0 },
		doc:   "Keeps the topic's records in an Iceberg table too. Retention and compaction wait for it."},
	{name: TableRetention, level: 5, typ: TypeLong, def: "-1", check: minusOneOr(atLeast(1)),
		topic: func(t *Topic, v value) { t.Table.Retention = clampDuration(v.num, ms) },
		doc:   "A file leaves the Iceberg table when its newest record is older than this; -1: unlimited."},
	{name: TableSnapshots, level: 5, typ: TypeLong, def: "21600000", check: atLeast(1), guard: guarded,
		topic: func(t *Topic, v value) { t.Table.snapshots = clampDuration(v.num, ms) },
		doc:   "Age at which the Iceberg table's earlier snapshots expire. At most 1,000 are kept."},
	{name: TableName, level: 6, typ: TypeString, check: tableName,
		topic: func(t *Topic, v value) { t.Table.Name = v.text },
		doc:   "Name of the Iceberg table in catalogs; empty: the topic's. ACLs still apply to the topic."},
	{name: TableFormat, level: 6, typ: TypeString, def: "auto", check: oneOf(valueFormats...),
		topic: func(t *Topic, v value) { t.Table.Values.Format = valueFormatOf(v) },
		doc:   "How the Iceberg table decodes values: auto; schema-id, in any subject; latest, for values without an id; or raw, not at all."},
	{name: TableMessage, level: 6, typ: TypeString,
		topic: func(t *Topic, v value) { t.Table.Values.Message = v.text },
		doc:   "Protobuf message of values without a schema id; empty: the schema's first."},
	{name: TableSubject, level: 6, typ: TypeString, check: unqualifiedSubject,
		topic: func(t *Topic, v value) { t.Table.Values.Subject = v.text },
		doc:   "Subject whose latest version decodes values without a schema id; empty: TOPIC-value."},
	{name: ObjectStoreReplication, level: 8, typ: TypeString, def: "none", check: oneOf(storeReplications...),
		topic: func(t *Topic, v value) { t.StoreReplication = storeReplicationNamed(v.text) },
		doc:   "Followers in other racks that get records through the object store: none; one, which keeps a majority direct; or all."},
	{name: PreferredLeaderRacks, level: 4, typ: TypeList,
		topic: func(t *Topic, v value) { t.leaderRacks = strings.Join(v.list, ",") },
		doc:   "Racks in which the topic's preferred leaders are placed; empty: any. Other racks lead if these fail."},
	{name: ValidationLevel, level: 4, typ: TypeString, def: "id", check: oneOf("id", "payload"),
		topic: func(t *Topic, v value) { t.Validation.Payload = v.text == "payload" },
		doc:   "id checks the schema's id and subject; payload also checks the data against the schema."},
	{name: ValidationMode, level: 4, typ: TypeString, def: "enforce", check: oneOf("enforce", "report"),
		topic: func(t *Topic, v value) { t.Validation.ReportOnly = v.text == "report" },
		doc:   "enforce refuses a batch that fails schema validation; report stores it, and only counts."},
}

func ratio(name string, v value) error {
	if v.real < 0 || v.real > 1 {
		return refuse(name, "Invalid value %s for configuration %s: Value must be between 0 and 1", v.text, name)
	}
	return nil
}

// find returns the row with a name, or nil. rows must be sorted by name.
func find(rows []row, name string) *row {
	// By index, since rows are too large to copy for each comparison.
	i, ok := sort.Find(len(rows), func(i int) int { return strings.Compare(name, rows[i].name) })
	if !ok {
		return nil
	}
	return &rows[i]
}

func names(rows []row) []string {
	out := make([]string, len(rows))
	for i := range rows {
		out[i] = rows[i].name
	}
	return out
}

// ValidateTopic checks a topic's own configs, as given at creation or left after an alteration. It
// refuses unknown names, values that are invalid or not supported by this broker, and configs that
// contradict each other. The error is an *Error for INVALID_CONFIG about the first invalid config by
// name.
func ValidateTopic(overrides map[string]string, b *Broker) error {
	if err := sized(overrides); err != nil {
		return err
	}
	t, err := EffectiveTopic(overrides, b)
	if err != nil {
		return err
	}
	if err := checkValidationSwitch(overrides); err != nil {
		return err
	}
	return cmp.Or(t.checkDelay(overrides, b), t.contradiction())
}

// contradiction returns an error if configs that are valid by themselves contradict each other.
func (t *Topic) contradiction() error {
	if t.MinCompactionLagMs <= t.MaxCompactionLagMs {
		return nil
	}
	return refuse("min.compaction.lag.ms", "conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)",
		t.MinCompactionLagMs, t.MaxCompactionLagMs)
}

// EffectiveTopic returns the configuration of a topic with these overrides on this broker. Callers must
// not modify it, since topics without overrides share the broker's. Overrides that this program does not
// accept are skipped, so that a config stored by another version does not make partitions unavailable.
// The error then reports the first of them; the result is valid nevertheless.
func EffectiveTopic(overrides map[string]string, b *Broker) (*Topic, error) {
	if len(overrides) == 0 {
		return &b.TopicDefaults, nil
	}
	t := b.TopicDefaults
	return &t, t.override(overrides)
}

// override applies overrides and returns the first error.
func (t *Topic) override(overrides map[string]string) (problem error) {
	for _, name := range sortedKeys(overrides) {
		var v value
		var err error
		r := findTopic(name)
		if r == nil {
			err = refuse(name, "Unknown topic config name: %s", name)
		} else {
			v, err = r.accept(overrides[name])
		}
		switch {
		case err == nil && r.topic != nil:
			r.topic(t, v)
		case err != nil && problem == nil:
			problem = err
		}
	}
	t.fitDelay(overrides)
	return problem
}

func sortedKeys(m map[string]string) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
