package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	ms    = time.Millisecond
	hours = 3600 * 1000 // in milliseconds
)

// rackAware is the name of the Java class that turns on fetching from the closest replica in Kafka.
const rackAware = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

const defaultPrincipalBuilder = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"

func span(set func(*Broker) *time.Duration, unit time.Duration) func(*Broker, value) {
	return func(b *Broker, v value) { *set(b) = clampDuration(v.num, unit) }
}

// clampDuration returns n units, or a practically infinite duration if that would overflow.
func clampDuration(n int64, unit time.Duration) time.Duration {
	if n > int64(never)/int64(unit) {
		return never
	}
	return time.Duration(n) * unit
}

// brokerRows are the broker configs of Kafka 4.4 that are accepted, by name. The others are in refused.go.
var brokerRows = byName(generalRows, idleRows, listenerRows, controllerRows, securityRows, accessRows, tokenRows, providerRows,
	brokerGroupRows, brokerShareRows, brokerStreamsRows, tieringRows, remoteFetchRows, backupRows, retiredRows,
	autopilotRows, cordonRows, deadLetterRows, tableRows, ruleRows, noEffectRows(noEffect),
	noEffectRows(securityNoEffect), registryRows, diskRows, rackRows)

// generalRows are the broker configs that have no table of their subject.
var generalRows = []row{
	{name: "auto.create.topics.enable", scope: compared, typ: TypeBoolean, def: "true", broker: func(b *Broker, v value) { b.AutoCreateTopics = v.num == 1 },
		doc: "Whether a metadata or produce request for an unknown topic creates it."},
	{name: "auto.leader.rebalance.enable", scope: compared, typ: TypeBoolean, def: "true", broker: func(b *Broker, v value) { b.AutoLeaderRebalance = v.num == 1 },
		doc: "Whether leadership returns to the preferred replica automatically."},
	{name: "broker.id", scope: perNode, typ: TypeInt, none: true, why: identity("--node-id"), doc: "Alias of node.id."},
	{name: "broker.rack", scope: perNode, typ: TypeString, none: true, why: identity("--rack"), doc: "Rack of this node; same as --rack."},
	{name: "compression.gzip.level", scope: compared, typ: TypeInt, def: "-1", means: "compression.gzip.level", update: clusterWide},
	{name: "compression.lz4.level", scope: compared, typ: TypeInt, def: "9", means: "compression.lz4.level", update: clusterWide},
	{name: "compression.type", scope: compared, typ: TypeString, def: "producer", means: "compression.type", update: clusterWide},
	{name: "compression.zstd.level", scope: compared, typ: TypeInt, def: "3", means: "compression.zstd.level", update: clusterWide},
	{name: "connections.max.idle.ms", typ: TypeLong, def: "600000", broker: span(func(b *Broker) *time.Duration { return &b.ConnectionsMaxIdle }, ms),
		scope: perNode,
		doc:   "Idle time after which a connection is closed; negative: never."},
	{name: "default.replication.factor", typ: TypeInt, def: "-1", check: positiveOrAuto,
		scope:  mostReplicas.forController(),
		broker: func(b *Broker, v value) { b.DefaultReplicationFactor = int16(v.num) },
		doc:    "Default replication factor of new topics; -1: three, or the number of nodes if that is lower."},
	{name: "delete.topic.enable", scope: falseWins, typ: TypeBoolean, def: "true", broker: func(b *Broker, v value) { b.DeleteTopics = v.num == 1 },
		doc: "Whether topics can be deleted."},
	{name: DeletedTopicRetention, level: 7, typ: TypeLong, def: "0", check: atLeast(0), update: clusterWide, own: true, scope: highest.forController(),
		guard:  guarded,
		broker: span(func(b *Broker) *time.Duration { return &b.DeletedTopicRetention }, ms),
		doc:    "How long a deleted topic is kept for `topic undelete`. A change applies to later deletions. 0: not kept."},
	{name: "fetch.max.bytes", scope: perNode, typ: TypeInt, def: "57671680", check: atLeast(1024), broker: func(b *Broker, v value) { b.FetchMaxBytes = int(v.num) },
		doc: "Maximum size of a fetch response."},
	{name: "follower.replication.throttled.rate", typ: TypeLong, def: neverText, check: atLeast(0), update: clusterWide,
		scope:  perNode,
		broker: func(b *Broker, v value) { b.FollowerThrottle = v.num },
		doc:    "Bytes per second that this node receives for the replicas in follower.replication.throttled.replicas."},
	{name: "group.initial.rebalance.delay.ms", typ: TypeInt, def: "3000", check: atLeast(0), broker: span(func(b *Broker) *time.Duration { return &b.GroupInitialRebalanceWait }, ms),
		scope: compared,
		doc:   "How long an empty group waits for more members before its first rebalance."},
	{name: "group.max.session.timeout.ms", typ: TypeInt, def: "1800000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.GroupMaxSession }, ms),
		scope: compared,
		doc:   "Maximum session timeout that a member of a classic group may request."},
	{name: "group.max.size", scope: compared, typ: TypeInt, def: "2147483647", check: atLeast(1), broker: func(b *Broker, v value) { b.GroupMaxSize = int(v.num) },
		doc: "Maximum number of members of a classic group."},
	{name: "group.min.session.timeout.ms", typ: TypeInt, def: "6000", check: atLeast(0), broker: span(func(b *Broker) *time.Duration { return &b.GroupMinSession }, ms),
		scope: compared,
		doc:   "Minimum session timeout that a member of a classic group may request."},
	{name: "leader.imbalance.check.interval.seconds", typ: TypeLong, def: "300", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.LeaderImbalanceCheck }, time.Second),
		scope: compared,
		doc:   "Interval between checks for partitions to hand back to their preferred leader."},
	{name: "leader.replication.throttled.rate", typ: TypeLong, def: neverText, check: atLeast(0), update: clusterWide,
		scope:  perNode,
		broker: func(b *Broker, v value) { b.LeaderThrottle = v.num },
		doc:    "Bytes per second that this node sends for the replicas in leader.replication.throttled.replicas."},
	{name: "log.cleaner.backoff.ms", typ: TypeLong, def: "15000", check: atLeast(0), broker: span(func(b *Broker) *time.Duration { return &b.CleanerBackoff }, ms), update: clusterWide,
		scope: perNode,
		doc:   "Interval at which a replica checks whether its log needs compaction."},
	{name: "log.cleaner.dedupe.buffer.size", typ: TypeLong, def: "134217728", check: atLeast(1 << 20), broker: func(b *Broker, v value) { b.CleanerBuffer, b.CleanerBufferSet = v.num, v.set }, update: clusterWide,
		scope: perNode,
		doc:   "Memory for the key maps of compaction, 32 bytes per key; a log with more keys takes several passes. The default shown is Kafka's and is not used: unset means a sixteenth of node.memory.bytes."},
	{name: "log.cleaner.delete.retention.ms", scope: longestRetention, typ: TypeLong, def: "86400000", means: "delete.retention.ms", update: clusterWide},
	{name: "log.cleaner.enable", typ: TypeBoolean, def: "true", broker: func(b *Broker, v value) { b.CleanerEnabled = v.num == 1 },
		scope: falseWins.retaining(),
		doc:   "Whether logs with cleanup.policy=compact are compacted."},
	{name: "log.cleaner.io.max.bytes.per.second", typ: TypeDouble, def: unlimitedRate, check: positive, update: clusterWide,
		scope:  perNode,
		broker: func(b *Broker, v value) { b.CleanerRate = v.real },
		doc:    "Maximum I/O rate of compaction on a node. Below it, compaction yields to producers."},
	{name: "log.cleaner.max.compaction.lag.ms", scope: highest, typ: TypeLong, def: neverText, means: "max.compaction.lag.ms", update: clusterWide},
	{name: "log.cleaner.min.cleanable.ratio", scope: highest, typ: TypeDouble, def: "0.5", means: "min.cleanable.dirty.ratio", update: clusterWide},
	{name: "log.cleaner.min.compaction.lag.ms", scope: longestRetention, typ: TypeLong, def: "0", means: "min.compaction.lag.ms", update: clusterWide},
	{name: "log.cleanup.policy", scope: commonPolicies, typ: TypeList, def: "delete", means: "cleanup.policy", update: clusterWide},
	{name: "log.dir", scope: perNode, typ: TypeList, none: true, why: identity("--data-dir"), doc: "The data directory, unless log.dirs is set."},
	{name: "log.dirs", scope: perNode, typ: TypeList, none: true, why: identity("--data-dir"), doc: "The data directory; same as --data-dir. Only one directory of a list is used."},
	{name: "log.flush.interval.messages", typ: TypeLong, def: neverText, means: "flush.messages", update: clusterWide},
	{name: "log.flush.interval.ms", typ: TypeLong, none: true, means: "flush.ms", update: clusterWide},
	{name: "log.flush.scheduler.interval.ms", typ: TypeLong, def: neverText, means: "flush.ms"},
	{name: "log.index.interval.bytes", typ: TypeInt, def: "4096", means: "index.interval.bytes", update: clusterWide},
	{name: "log.index.size.max.bytes", typ: TypeInt, def: "10485760", means: "segment.index.bytes", update: clusterWide},
	{name: "log.local.retention.bytes", scope: highest, typ: TypeLong, def: "-2", means: "local.retention.bytes", update: clusterWide},
	{name: "log.local.retention.ms", scope: highest, typ: TypeLong, def: "-2", means: "local.retention.ms", update: clusterWide},
	{name: "log.message.timestamp.after.max.ms", scope: compared, typ: TypeLong, def: "3600000", means: "message.timestamp.after.max.ms", update: clusterWide},
	{name: "log.message.timestamp.before.max.ms", scope: compared, typ: TypeLong, def: neverText, means: "message.timestamp.before.max.ms", update: clusterWide},
	{name: "log.message.timestamp.type", scope: firstOf("LogAppendTime", "CreateTime"), typ: TypeString, def: "CreateTime", means: "message.timestamp.type", update: clusterWide},
	{name: "log.preallocate", typ: TypeBoolean, def: "false", means: "preallocate", update: clusterWide},
	{name: "log.retention.bytes", scope: longestRetention, typ: TypeLong, def: "-1", means: "retention.bytes", update: clusterWide},
	{name: "log.retention.check.interval.ms", typ: TypeLong, def: "300000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.RetentionCheck }, ms),
		scope: compared,
		doc:   "Interval at which leaders check for segments to delete."},
	{name: "log.retention.hours", scope: longestRetention, typ: TypeInt, def: "168", check: unlimitedOrPositive, means: "retention.ms"},
	{name: "log.retention.minutes", scope: longestRetention, typ: TypeInt, none: true, check: unlimitedOrPositive, means: "retention.ms"},
	{name: "log.retention.ms", scope: longestRetention, typ: TypeLong, none: true, check: unlimitedOrPositive, means: "retention.ms", update: clusterWide},
	{name: "log.roll.hours", scope: highest, typ: TypeInt, def: "168", check: atLeast(1), means: "segment.ms"},
	{name: "log.roll.jitter.hours", scope: compared, typ: TypeInt, def: "0", check: atLeast(0), means: "segment.jitter.ms"},
	{name: "log.roll.jitter.ms", scope: compared, typ: TypeLong, none: true, means: "segment.jitter.ms", update: clusterWide},
	{name: "log.roll.ms", scope: highest, typ: TypeLong, none: true, means: "segment.ms", update: clusterWide},
	{name: "log.scrub.interval.ms", typ: TypeLong, def: "86400000", check: atLeast(1), broker: func(b *Broker, v value) { b.ScrubInterval = clampDuration(v.num, ms) }, update: clusterWide,
		scope: perNode,
		doc:   "Interval at which a node verifies its segments and compares them with the other replicas. A pass is reported as behind if it exceeds both this and 30 days."},
	{name: "log.scrub.max.bytes.per.second", typ: TypeLong, def: "8388608", check: atLeast(1), broker: func(b *Broker, v value) { b.ScrubRate, b.ScrubRateSet = v.num, v.set }, update: clusterWide,
		scope: perNode,
		doc:   "Bytes per second that a node reads to verify its segments. If unset, a node with much data exceeds the default."},
	{name: "log.segment.bytes", scope: highest, typ: TypeInt, def: "1073741824", means: "segment.bytes", update: clusterWide},
	{name: "log.segment.delete.delay.ms", typ: TypeLong, def: "60000", means: "file.delete.delay.ms", update: clusterWide},
	{name: "max.connections", typ: TypeInt, def: "2147483647", check: atLeast(0), broker: func(b *Broker, v value) { b.MaxConnections = int(v.num) }, update: clusterWide,
		scope: perNode,
		doc:   "Maximum number of client connections; further ones are closed. If unset, 8,192 per GiB of memory."},
	{name: "max.incremental.fetch.session.cache.slots", scope: perNode, typ: TypeInt, def: "1000", check: atLeast(0), broker: func(b *Broker, v value) { b.MaxFetchSessions = int(v.num) },
		doc: "Maximum number of fetch sessions; 0 disables them."},
	{name: "max.decompressed.message.bytes", level: 4, typ: TypeInt, def: "2147483639", check: between(1, 2147483639),
		scope: compared,
		means: "max.decompressed.message.bytes", update: clusterWide},
	{name: "message.max.bytes", scope: compared, typ: TypeInt, def: "1048588", check: atLeast(0), means: "max.message.bytes", update: clusterWide},
	{name: "metrics.kafka.exporter.enable", scope: compared, own: true, typ: TypeBoolean, def: "false",
		broker: func(b *Broker, v value) { b.ExporterMetrics = v.num == 1 },
		doc:    "Also serve kafka_exporter's series under their names, for existing dashboards and alerts."},
	{name: "min.insync.replicas", scope: highest, typ: TypeInt, def: "1", means: "min.insync.replicas", update: clusterWide},
	{name: "node.id", scope: perNode, typ: TypeInt, none: true, why: identity("--node-id"), doc: "Id of this node; same as --node-id."},
	{name: "node.memory.bytes", scope: perNode, own: true, typ: TypeLong, def: "-1", check: minusOneOr(atLeast(leastMemory)),
		broker: func(b *Broker, v value) { b.Memory = max(v.num, 0) },
		doc: "Memory of the node, from which its limits on requests, partitions, groups and producers are derived; " +
			"-1: the lowest of the cgroup's limit, 5/4 of GOMEMLIMIT and the machine's memory."},
	{name: "num.partitions", typ: TypeInt, def: "1", check: between(1, MaxPartitions), broker: func(b *Broker, v value) { b.NumPartitions = int32(v.num) },
		scope: highest.forController(),
		doc:   "Default number of partitions of new topics."},
	{name: "offset.metadata.max.bytes", scope: compared, typ: TypeInt, def: "4096", check: atLeast(0), broker: func(b *Broker, v value) { b.OffsetMetadataMaxBytes = int(v.num) },
		doc: "Maximum size of the metadata of a committed offset."},
	{name: NewPartitionsFromStart, level: 8, typ: TypeBoolean, def: "false", update: clusterWide, own: true, guard: guarded,
		scope: firstOf("true", "false").forController(), broker: func(b *Broker, v value) { b.ReadNewPartitions = v.num == 1 },
		doc: "Whether groups with offsets or running consumers in a topic get offset 0 in the partitions that any client adds."},
	{name: "offsets.retention.check.interval.ms", typ: TypeLong, def: "600000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.OffsetsRetentionCheck }, ms),
		scope: compared,
		doc:   "Interval at which coordinators check for expired offsets."},
	{name: "offsets.topic.num.partitions", scope: highest, typ: TypeInt, def: "50", check: between(1, MaxPartitions), broker: func(b *Broker, v value) { b.OffsetsPartitions = int32(v.num) },
		doc: "Partitions of __consumer_offsets; fixed when the topic is created."},
	{name: "offsets.topic.replication.factor", scope: mostReplicas, typ: TypeShort, def: "-1", check: positiveOrAuto,
		broker: func(b *Broker, v value) { b.OffsetsReplicationFactor = int16(v.num) },
		doc:    "Replicas of __consumer_offsets; -1: three, or the number of nodes if that is lower."},
	{name: "offsets.topic.segment.bytes", scope: highest, typ: TypeInt, def: "104857600", check: atLeast(1), broker: func(b *Broker, v value) { b.OffsetsSegmentBytes = v.num },
		doc: "Segment size of __consumer_offsets; fixed when the topic is created."},
	{name: "principal.builder.class", typ: TypeClass, def: defaultPrincipalBuilder, only: []string{defaultPrincipalBuilder},
		why: "Java plugins cannot be loaded", update: perBroker, doc: "Principals are derived as by Kafka's default class."},
	{name: "producer.id.expiration.ms", typ: TypeInt, def: "86400000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.ProducerIDExpiration }, ms), update: clusterWide,
		scope: longestRetention,
		doc:   "How long the state of an idle idempotent producer is kept."},
	{name: "queued.max.request.bytes", scope: perNode, typ: TypeLong, def: "-1",
		broker: func(b *Broker, v value) { b.QueuedRequestBytes = max(v.num, 0) },
		doc: "Memory for requests that are being read or handled; beyond it, connections are not read. " +
			"-1: an eighth of node.memory.bytes."},
	{name: keyCopyRate, level: 7, typ: TypeLong, def: neverText, check: atLeast(1 << 20), update: clusterWide, own: true,
		scope:  perNode,
		broker: func(b *Broker, v value) { b.CopyRate = v.num },
		doc:    "Maximum rate at which a node copies replicas from peers, and again to them. Below it, copies yield to producers. A reassignment's throttle replaces it."},
	{name: "replica.lag.time.max.ms", typ: TypeLong, def: "30000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.ReplicaLagMax }, ms),
		scope: compared,
		doc:   "A replica that has not caught up with the leader for this long no longer counts as in sync. Metadata omits it after 5 seconds of lag."},
	{name: "replica.selector.class", scope: compared, typ: TypeString, none: true, warn: otherSelector,
		broker: func(b *Broker, v value) { b.RackAwareReads = v.text == rackAware },
		doc:    "With Kafka's RackAwareReplicaSelector, consumers that set client.rack fetch from a replica in their rack while it is in sync. client.racks implies it."},
	{name: "socket.request.max.bytes", scope: perNode, typ: TypeInt, def: "104857600", check: atLeast(1), broker: func(b *Broker, v value) { b.RequestMaxBytes = int(v.num) },
		doc: "Maximum size of a request; a larger one closes the connection."},
	{name: "telemetry.max.bytes", scope: perNode, typ: TypeInt, def: "1048576", check: atLeast(1), broker: func(b *Broker, v value) { b.TelemetryMaxBytes = int(v.num) },
		doc: "Maximum compressed size of a client metrics push."},
	{name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", typ: TypeInt, def: "10000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.Transactions.AbortCheck }, ms),
		scope: compared,
		doc:   "Interval at which coordinators check for timed-out transactions."},
	{name: "transaction.max.timeout.ms", typ: TypeInt, def: "900000", check: atLeast(1), broker: span(func(b *Broker) *time.Duration { return &b.Transactions.MaxTimeout }, ms),
		scope: compared,
		doc:   "Maximum transaction timeout that a producer may request."},
	{name: "transaction.state.log.num.partitions", scope: highest, typ: TypeInt, def: "50", check: between(1, MaxPartitions), broker: func(b *Broker, v value) { b.Transactions.Partitions = int32(v.num) },
		doc: "Partitions of __transaction_state; fixed when the topic is created."},
	{name: "transaction.state.log.replication.factor", typ: TypeShort, def: "-1", check: positiveOrAuto,
		scope:  mostReplicas,
		broker: func(b *Broker, v value) { b.Transactions.ReplicationFactor = int16(v.num) },
		doc:    "Replicas of __transaction_state; -1: three, or the number of nodes if that is lower."},
	{name: "transaction.state.log.segment.bytes", scope: highest, typ: TypeInt, def: "104857600", check: atLeast(1), broker: func(b *Broker, v value) { b.Transactions.SegmentBytes = v.num },
		doc: "Segment size of __transaction_state; fixed when the topic is created."},
	{name: "unclean.leader.election.enable", typ: TypeBoolean, def: "false", means: "unclean.leader.election.enable", update: clusterWide},
}

// identity returns the reason why the configs that identify a node cannot be changed while it runs. They
// are set by flags, or under their Kafka names in the config file (see flags.go).
func identity(flags string) string { return "set it at start with " + flags }

// unlimitedRate is Kafka's default, the largest double, as Java prints it.
const unlimitedRate = "1.7976931348623157E308"

func positive(name string, v value) error {
	if v.real < 1 {
		return refuse(name, "Invalid value %s for configuration %s: Value must be at least 1", v.text, name)
	}
	return nil
}

var positiveOrAuto = minusOneOr(between(1, 1<<15-1))

func unlimitedOrPositive(name string, v value) error {
	if v.num < -1 || v.num == 0 {
		return refuse(name, "Invalid value %d for configuration %s: Value must be -1 (unlimited) or at least 1", v.num, name)
	}
	return nil
}

func otherSelector(v value) string {
	if v.text == "" || v.text == rackAware || strings.HasSuffix(v.text, ".LeaderSelector") {
		return ""
	}
	return "Java plugins cannot be loaded; consumers fetch from the leader."
}

func findBroker(name string) *row {
	if r := find(brokerRows, name); r != nil {
		return r
	}
	if r := listenerRow(name); r != nil {
		return r
	}
	if r := providerRow(name); r != nil {
		return r
	}
	if why, ok := refusedBroker[name]; ok {
		return &row{name: name, typ: TypeString, why: why}
	}
	return findRetired(name)
}

// scaled returns the value of a broker config in the unit of its topic config.
func (r *row) scaled(v value) string {
	scale := r.scale()
	if v.num < 0 || scale == 1 {
		return v.text
	}
	return strconv.FormatInt(int64(clampDuration(v.num, time.Duration(scale))), 10)
}

func (r *row) scale() int64 {
	switch {
	case strings.HasSuffix(r.name, ".hours"):
		return hours
	case strings.HasSuffix(r.name, ".minutes"):
		return 60 * 1000
	}
	return 1
}

// acceptBroker parses the value of a broker config, and refuses it if this broker does not support it.
// The default of a topic config must also be valid for the topic config.
func acceptBroker(name, text string) (*row, value, error) {
	r := findBroker(name)
	if r == nil {
		return nil, value{}, refuse(name, "Unknown broker config name: %s%s", name, didYouMean(name, BrokerConfigNames()))
	}
	if isIdentity(r) {
		return r, value{}, refuse(name, "Configuration %s cannot be changed: %s", name, r.why)
	}
	v, err := r.accept(text)
	if err == nil && r.means != "" {
		t := find(topicRows, r.means)
		if _, err = t.accept(r.scaled(v)); err != nil {
			err = refuse(name, "%s", strings.ReplaceAll(err.Error(), t.name, name))
		}
	}
	return r, v, err
}

// isIdentity reports whether a config identifies the node, so that its value comes from the command line.
func isIdentity(r *row) bool {
	return r.none && !r.honoured() && !r.noEffect && len(r.only) == 0 && r.doc != ""
}

// Honoured returns the sorted names of the configs that take effect by themselves, and not only as the
// default of another.
func Honoured() []string {
	var out []string
	for i := range brokerRows {
		if brokerRows[i].broker != nil {
			out = append(out, brokerRows[i].name)
		}
	}
	for i := range topicRows {
		if topicRows[i].topic != nil {
			out = append(out, topicRows[i].name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// TopicDefault returns the topic config that a broker config is the default of, or "".
func TopicDefault(brokerConfig string) string {
	if r := find(brokerRows, brokerConfig); r != nil {
		return r.means
	}
	return ""
}

// BrokerConfigNames returns the sorted names of the broker configs that have a row.
func BrokerConfigNames() []string { return names(brokerRows) }

// ValidateBroker checks dynamic broker configs: those of one broker, or the cluster's defaults. They also
// have to fit the other configs of b, which is this node. The error is an *Error for INVALID_CONFIG about
// the first invalid config by name.
func ValidateBroker(configs map[string]string, clusterDefault bool, b *Broker) error {
	if err := sized(configs); err != nil {
		return err
	}
	for _, name := range sortedKeys(configs) {
		r, _, err := acceptBroker(name, configs[name])
		switch {
		case err != nil:
			return err
		case r.update == readOnly:
			return refuse(name, "Cannot update these configs dynamically: [%s]%s", name, reloadHint(name))
		case r.update == perBroker && clusterDefault:
			return refuse(name, "Cannot update these configs at default cluster level: [%s]", name)
		case r.scope.clusterOnly && !clusterDefault:
			return refuse(name, "%s cannot be set for one node; set it as the cluster's default", name)
		}
	}
	cluster, own := b.from.cluster, configs
	if clusterDefault {
		cluster, own = configs, nil
	}
	next, _ := EffectiveBroker(&Settings{Kafka: b.from.static}, cluster, own)
	if err := next.Access.contradiction(); err != nil {
		return err
	}
	if err := next.Access.checkListenerOpen(b.from.static); err != nil {
		return err
	}
	return next.TopicDefaults.contradiction()
}

// EffectiveBroker combines the defaults, the settings that the node was started with (may be nil), the
// dynamic configs of the cluster, and those of this broker. Later ones have precedence. Dynamic values
// that this program does not accept are skipped, so that a config stored by a newer version does not stop
// the node. The error then reports one of them; the result is valid nevertheless.
func EffectiveBroker(static *Settings, clusterDefault, own map[string]string) (*Broker, error) {
	return AgreedBroker(static, clusterDefault, own, nil)
}

// AgreedBroker is EffectiveBroker for a member of a cluster: agreed, from Agreement.Overrides, has precedence.
func AgreedBroker(static *Settings, clusterDefault, own, agreed map[string]string) (*Broker, error) {
	b := &Broker{from: layers{cluster: clusterDefault, broker: own, agreed: agreed}}
	if static != nil {
		b.from.identity, b.from.static = static.identity(), static.Kafka
		b.settings = static
		if static.ObjectStore != "" {
			b.useStore()
		}
	}
	b.Access.setListenerLimits(b.from.static, clusterDefault, own)
	var problem error
	for i := range brokerRows {
		r := &brokerRows[i]
		if r.broker == nil {
			continue
		}
		text, source := b.from.resolve(r.name)
		if text == nil {
			continue
		}
		_, v, err := acceptBroker(r.name, *text)
		if err != nil {
			problem = err
			if v, err = r.parse(r.def); err != nil {
				continue
			}
		}
		v.set = source != SourceDefault
		r.broker(b, v)
	}
	for i := range topicRows {
		t := &topicRows[i]
		if t.topic == nil {
			continue
		}
		v, err := t.accept(b.from.topicDefault(t))
		if err != nil {
			problem = err
			if v, err = t.accept(t.def); err != nil {
				panic(fmt.Sprintf("BUG: default of %s: %v", t.name, err))
			}
		}
		t.topic(&b.TopicDefaults, v)
	}
	if err := b.TopicDefaults.contradiction(); err != nil {
		problem = err
	}
	return b, problem
}

// Default returns the configuration of a broker for which nothing was set.
func Default() *Broker {
	b, err := EffectiveBroker(nil, nil, nil)
	if err != nil {
		panic("BUG: defaults: " + err.Error())
	}
	return b
}
