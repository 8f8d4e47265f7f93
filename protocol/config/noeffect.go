package config

import (
	"cmp"
	"slices"
	"strings"
)

// noEffectGroup is configs that have no effect for the same reason.
type noEffectGroup struct {
	why  string
	rows []row
}

// noEffect lists the broker configs of Kafka 4.4 that are harmless to ignore, with the reason. They are accepted,
// stored and described with Kafka's type, default and update mode.
var noEffect = []noEffectGroup{
	{"Chronik sizes its own thread pools.", []row{
		{name: "background.threads", typ: TypeInt, def: "10", update: clusterWide},
		{name: "group.coordinator.background.threads", typ: TypeInt, def: "2"},
		{name: "group.coordinator.threads", typ: TypeInt, def: "4"},
		{name: "log.cleaner.threads", typ: TypeInt, def: "1", update: clusterWide},
		{name: "num.io.threads", typ: TypeInt, def: "8", update: clusterWide},
		{name: "num.network.threads", typ: TypeInt, def: "3", update: clusterWide},
		{name: "num.recovery.threads.per.data.dir", typ: TypeInt, def: "2", update: clusterWide},
		{name: "num.replica.alter.log.dirs.threads", typ: TypeInt, none: true},
		{name: "share.coordinator.threads", typ: TypeInt, def: "1"},
	}},
	{"Chronik sizes its own buffers and queues.", []row{
		{name: "delete.records.purgatory.purge.interval.requests", typ: TypeInt, def: "1"},
		{name: "fetch.purgatory.purge.interval.requests", typ: TypeInt, def: "1000"},
		{name: "log.cleaner.io.buffer.load.factor", typ: TypeDouble, def: "0.9", update: clusterWide},
		{name: "log.cleaner.io.buffer.size", typ: TypeInt, def: "524288", update: clusterWide},
		{name: "max.request.partition.size.limit", typ: TypeInt, def: "2000"},
		{name: "offsets.load.buffer.size", typ: TypeInt, def: "5242880"},
		{name: "producer.purgatory.purge.interval.requests", typ: TypeInt, def: "1000"},
		{name: "queued.max.requests", typ: TypeInt, def: "500"},
		{name: "share.fetch.purgatory.purge.interval.requests", typ: TypeInt, def: "1000"},
	}},
	{"Sockets use the operating system's settings.", []row{
		{name: "socket.connection.setup.timeout.max.ms", typ: TypeLong, def: "30000"},
		{name: "socket.connection.setup.timeout.ms", typ: TypeLong, def: "10000"},
		{name: "socket.listen.backlog.size", typ: TypeInt, def: "50"},
		{name: "socket.receive.buffer.bytes", typ: TypeInt, def: "102400"},
		{name: "socket.send.buffer.bytes", typ: TypeInt, def: "102400"},
	}},
	{"Partitions are replicated by Raft, which has no fetchers.", []row{
		{name: "num.replica.fetchers", typ: TypeInt, def: "1", update: clusterWide},
		{name: "replica.fetch.backoff.ms", typ: TypeInt, def: "1000"},
		{name: "replica.fetch.max.bytes", typ: TypeInt, def: "1048576"},
		{name: "replica.fetch.min.bytes", typ: TypeInt, def: "1"},
		{name: "replica.fetch.response.max.bytes", typ: TypeInt, def: "10485760"},
		{name: "replica.fetch.wait.max.ms", typ: TypeInt, def: "500"},
		{name: "replica.high.watermark.checkpoint.interval.ms", typ: TypeLong, def: "5000"},
		{name: "replica.socket.receive.buffer.bytes", typ: TypeInt, def: "65536"},
		{name: "replica.socket.timeout.ms", typ: TypeInt, def: "30000"},
	}},
	{"The metadata log is in the data directory and has fixed sizes and timeouts.", []row{
		{name: "broker.heartbeat.interval.ms", typ: TypeInt, def: "2000"},
		{name: "broker.session.timeout.ms", typ: TypeInt, def: "9000"},
		{name: "controller.quorum.append.linger.ms", typ: TypeInt, def: "25"},
		{name: "controller.quorum.auto.join.enable", typ: TypeBoolean, def: "false"},
		{name: "controller.quorum.election.backoff.max.ms", typ: TypeInt, def: "1000"},
		{name: "controller.quorum.election.timeout.ms", typ: TypeInt, def: "1000"},
		{name: "controller.quorum.fetch.max.bytes", typ: TypeInt, def: "1048576"},
		{name: "controller.quorum.fetch.snapshot.max.bytes", typ: TypeInt, def: "1048576"},
		{name: "controller.quorum.fetch.timeout.ms", typ: TypeInt, def: "2000"},
		{name: "controller.quorum.request.timeout.ms", typ: TypeInt, def: "2000"},
		{name: "controller.quorum.retry.backoff.ms", typ: TypeInt, def: "20"},
		{name: "controller.socket.timeout.ms", typ: TypeInt, def: "30000"},
		{name: "early.start.listeners", typ: TypeList, none: true},
		{name: "initial.broker.registration.timeout.ms", typ: TypeInt, def: "60000"},
		{name: "metadata.log.dir", typ: TypeString, none: true},
		{name: "metadata.log.max.record.bytes.between.snapshots", typ: TypeLong, def: "20971520"},
		{name: "metadata.log.max.snapshot.interval.ms", typ: TypeLong, def: "3600000"},
		{name: "metadata.log.segment.bytes", typ: TypeInt, def: "1073741824"},
		{name: "metadata.log.segment.ms", typ: TypeLong, def: "604800000"},
		{name: "metadata.max.idle.interval.ms", typ: TypeInt, def: "500"},
		{name: "metadata.max.retention.bytes", typ: TypeLong, def: "104857600"},
		{name: "metadata.max.retention.ms", typ: TypeLong, def: "604800000"},
	}},
	{"Every write is synced at once, on a majority of the replicas.", []row{
		{name: "group.coordinator.append.linger.ms", typ: TypeInt, def: "-1"},
		{name: "group.coordinator.cached.buffer.max.bytes", typ: TypeInt, def: "1048588", update: clusterWide},
		{name: "log.flush.offset.checkpoint.interval.ms", typ: TypeInt, def: "60000"},
		{name: "log.flush.start.offset.checkpoint.interval.ms", typ: TypeInt, def: "60000"},
		{name: "offsets.topic.compression.codec", typ: TypeInt, def: "0"},
		{name: "share.coordinator.append.linger.ms", typ: TypeInt, def: "-1"},
		{name: "share.coordinator.cached.buffer.max.bytes", typ: TypeInt, def: "1048588", update: clusterWide},
		{name: "share.coordinator.load.buffer.size", typ: TypeInt, def: "5242880"},
		{name: "share.coordinator.snapshot.update.records.per.snapshot", typ: TypeInt, def: "500"},
		{name: "share.coordinator.state.topic.compression.codec", typ: TypeInt, def: "0"},
		{name: "share.coordinator.state.topic.min.isr", typ: TypeShort, def: "2"},
		{name: "share.coordinator.write.timeout.ms", typ: TypeInt, def: "5000"},
		{name: "transaction.state.log.load.buffer.size", typ: TypeInt, def: "5242880"},
		{name: "transaction.state.log.min.isr", typ: TypeInt, def: "2"},
	}},
	{"Timeouts, retries and checks of this kind are fixed.", []row{
		{name: "add.partitions.to.txn.retry.backoff.max.ms", typ: TypeInt, def: "100"},
		{name: "add.partitions.to.txn.retry.backoff.ms", typ: TypeInt, def: "20"},
		{name: "offsets.commit.timeout.ms", typ: TypeInt, def: "5000"},
		{name: "request.timeout.ms", typ: TypeInt, def: "30000"},
		{name: "transaction.partition.verification.enable", typ: TypeBoolean, def: "true", update: clusterWide},
		{name: "transaction.remove.expired.transaction.cleanup.interval.ms", typ: TypeInt, def: "3600000"},
	}},
	{"A node has one data directory.", []row{
		{name: "log.dir.failure.timeout.ms", typ: TypeLong, def: "30000"},
		{name: "replica.alter.log.dirs.io.max.bytes.per.second", typ: TypeLong, def: neverText, update: clusterWide},
	}},
	{"Rates are measured over fixed windows.", []row{
		{name: "alter.log.dirs.replication.quota.window.num", typ: TypeInt, def: "11"},
		{name: "alter.log.dirs.replication.quota.window.size.seconds", typ: TypeInt, def: "1"},
		{name: "replication.quota.window.num", typ: TypeInt, def: "11"},
		{name: "replication.quota.window.size.seconds", typ: TypeInt, def: "1"},
	}},
	{"Metrics are served over HTTP on --metrics-port.", []row{
		{name: "kafka.metrics.polling.interval.secs", typ: TypeInt, def: "10"},
		{name: "kafka.metrics.reporters", typ: TypeList},
		{name: "metric.reporters", typ: TypeList,
			def: "org.apache.kafka.common.metrics.JmxReporter", update: clusterWide},
		{name: "metrics.num.samples", typ: TypeInt, def: "2"},
		{name: "metrics.recording.level", typ: TypeString, def: "INFO"},
		{name: "metrics.sample.window.ms", typ: TypeLong, def: "30000"},
	}},
	{"Tiered storage is built in: it has no plugins, and sizes its own pools and windows.", []row{
		{name: "follower.fetch.last.tiered.offset.enable", typ: TypeBoolean, def: "false", update: clusterWide},
		{name: "remote.log.index.file.cache.total.size.bytes", typ: TypeLong, def: "1073741824", update: clusterWide},
		{name: "remote.log.manager.copier.thread.pool.size", typ: TypeInt, def: "10", update: clusterWide},
		{name: "remote.log.manager.copy.quota.window.num", typ: TypeInt, def: "11"},
		{name: "remote.log.manager.copy.quota.window.size.seconds", typ: TypeInt, def: "1"},
		{name: "remote.log.manager.expiration.thread.pool.size", typ: TypeInt, def: "10", update: clusterWide},
		{name: "remote.log.manager.follower.thread.pool.size", typ: TypeInt, def: "2", update: clusterWide},
		{name: "remote.log.manager.thread.pool.size", typ: TypeInt, def: "2"},
		{name: "remote.log.metadata.custom.metadata.max.bytes", typ: TypeInt, def: "128"},
		{name: "remote.log.metadata.manager.class.name", typ: TypeString,
			def: "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager"},
		{name: "remote.log.metadata.manager.class.path", typ: TypeString, none: true},
		{name: "remote.log.metadata.manager.impl.prefix", typ: TypeString, def: "rlmm.config."},
		{name: "remote.log.metadata.manager.listener.name", typ: TypeString, none: true},
		{name: "remote.log.reader.max.pending.tasks", typ: TypeInt, def: "100"},
		{name: "remote.log.reader.threads", typ: TypeInt, def: "10", update: clusterWide},
		{name: "remote.log.storage.manager.class.name", typ: TypeString, none: true},
		{name: "remote.log.storage.manager.class.path", typ: TypeString, none: true},
		{name: "remote.log.storage.manager.impl.prefix", typ: TypeString, def: "rsm.config."},
	}},
	{"A node always transfers its leaderships before it stops.", []row{
		{name: "controlled.shutdown.enable", typ: TypeBoolean, def: "true"},
	}},
	{"All group protocols and the built-in assignors are always available.", []row{
		{name: "group.coordinator.rebalance.protocols", typ: TypeList, def: "classic,consumer,streams"},
		{name: "group.share.assignors", typ: TypeList, def: "simple"},
	}},
	{"Two-phase commit is not implemented.", []row{
		{name: "transaction.two.phase.commit.enable", typ: TypeBoolean, def: "false"},
	}},
}

func noEffectRows(groups []noEffectGroup) (out []row) {
	for _, g := range groups {
		for _, r := range g.rows {
			r.noEffect, r.doc = true, g.why
			out = append(out, r)
		}
	}
	return out
}

// retiredBrokerConfigs are the configs that Kafka 4.0 and earlier releases removed, besides zookeeper.*. They have no
// effect and are not described.
var retiredBrokerConfigs = strings.Fields(`auto.include.jmx.reporter broker.id.generation.enable
	control.plane.listener.name controlled.shutdown.max.retries controlled.shutdown.retry.backoff.ms
	group.coordinator.new.enable inter.broker.protocol.version leader.imbalance.per.broker.percentage
	log.message.downconversion.enable log.message.format.version log.message.timestamp.difference.max.ms
	offsets.commit.required.acks password.encoder.cipher.algorithm password.encoder.iterations
	password.encoder.key.length password.encoder.keyfactory.algorithm password.encoder.old.secret
	password.encoder.secret reserved.broker.max.id`)

// retiredTopicRows are the topic configs that Kafka 4.0 removed. MirrorMaker copies them from older clusters.
var retiredTopicRows = []row{
	{name: "message.downconversion.enable", typ: TypeBoolean, none: true, noEffect: true, doc: retired},
	{name: "message.format.version", typ: TypeString, none: true, noEffect: true, doc: retired},
	{name: "message.timestamp.difference.max.ms", typ: TypeLong, none: true, noEffect: true, doc: retired},
}

const retired = "Removed in Kafka 4.0."

// findRetired returns the row of a broker config that Kafka has removed, or nil.
func findRetired(name string) *row {
	if strings.HasPrefix(name, "zookeeper.") || slices.Contains(retiredBrokerConfigs, name) {
		return &row{name: name, typ: TypeString, none: true, noEffect: true, doc: retired}
	}
	return nil
}

// findTopic returns the row of a topic config, or nil.
func findTopic(name string) *row {
	return cmp.Or(find(topicRows, name), find(ownTopicRows, name), find(retiredTopicRows, name))
}

// ineffective reports whether a config is accepted without having an effect.
func (r *row) ineffective() bool {
	return r.noEffect || (r.means != "" && find(topicRows, r.means).noEffect)
}

// warning returns a message if the value will not have the effect that an operator expects, or "".
func (r *row) warning(v value) string {
	if r.means != "" {
		r = find(topicRows, r.means)
	}
	if r.warn == nil {
		return ""
	}
	return r.warn(v)
}

// ifTrue returns a function for row.warn that warns about the value true.
func ifTrue(text string) func(value) string {
	return func(v value) string {
		if v.num == 0 {
			return ""
		}
		return text
	}
}

// Ignored is a config that is set and has no effect.
type Ignored struct {
	Name    string
	Why     string
	Warning bool // its value asks for something that will not happen
}

// IgnoredTopicConfigs returns those of a topic's configs that have no effect, by name.
func IgnoredTopicConfigs(configs map[string]string) []Ignored { return ignored(configs, findTopic) }

// IgnoredBrokerConfigs returns the given dynamic broker configs that have no effect, sorted by name.
func IgnoredBrokerConfigs(configs map[string]string) []Ignored { return ignored(configs, findBroker) }

func ignored(configs map[string]string, lookup func(string) *row) (out []Ignored) {
	for _, name := range sortedKeys(configs) {
		if r := lookup(name); r != nil && r.ineffective() {
			v, _ := r.parse(configs[name])
			out = append(out, Ignored{name, cmp.Or(r.warning(v), r.reason()), r.warning(v) != ""})
		}
	}
	return out
}

// reason returns a row's documentation. A broker-level default without any uses that of its topic config.
func (r *row) reason() string {
	if r.doc == "" && r.means != "" {
		return find(topicRows, r.means).doc
	}
	return r.doc
}

// description returns a row's text for DescribeConfigs.
func (r *row) description() string {
	switch {
	case r.ineffective():
		return "Has no effect in Chronik. " + r.reason()
	case r.doc == "" && r.means != "":
		return "Default of the topic config " + r.means + ". " + r.reason()
	}
	return r.doc
}
