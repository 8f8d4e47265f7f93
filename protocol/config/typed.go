package config

import "time"

// Topic is a topic's effective configuration: its own overrides, or else the broker's dynamic or static
// defaults. Durations and sizes of -1 mean "no limit".
type Topic struct {
	Protected              bool // against DeleteTopics and DeleteRecords
	RetentionMs            int64
	RetentionBytes         int64
	DelayMs                int64 // delivery.delay.ms
	SegmentBytes           int64
	SegmentMs              int64
	SegmentJitterMs        int64
	MaxMessageBytes        int32
	MaxRecordBytes         int32 // max.decompressed.message.bytes
	DeadLetters            bool  // share groups may write their dead letters here
	MinInsyncReplicas      int
	CompressionType        string // "producer", "uncompressed" or a codec's name
	GzipLevel              int
	LZ4Level               int
	ZstdLevel              int
	TimestampType          string // CreateTime or LogAppendTime
	TimestampBeforeMaxMs   int64
	TimestampAfterMaxMs    int64
	Compact, Delete        bool // cleanup.policy
	CompactionDeferred     bool // see Agreement; a topic's own policy clears it
	DeleteRetentionMs      int64
	MinCompactionLagMs     int64
	MaxCompactionLagMs     int64
	MinCleanableDirtyRatio float64
	LeaderThrottled        string // replicas to which the leader sends at a limited rate, see Throttles
	FollowerThrottled      string
	Tier                   TopicTier
	Validation             Validation
	Table                  TopicTable
	StoreReplication       StoreReplication

	leaderRacks string // separated by commas, so that Topic stays comparable
}

// MayCompact reports whether new records must be fit for compaction, which drops those without a key.
func (t *Topic) MayCompact() bool { return t.Compact || t.CompactionDeferred }

// CompressionLevel returns the level for the codec in CompressionType, 0 if it has no levels.
func (t *Topic) CompressionLevel() int {
	switch t.CompressionType {
	case "gzip":
		return t.GzipLevel
	case "lz4":
		return t.LZ4Level
	case "zstd":
		return t.ZstdLevel
	}
	return 0
}

// Transactions are the settings of the transaction coordinator.
type Transactions struct {
	MaxTimeout        time.Duration
	Expiration        time.Duration // of unused transactional ids
	EvictAfter        time.Duration // negative: never
	AbortCheck        time.Duration // how often the coordinator looks for transactions to abort
	Partitions        int32
	ReplicationFactor int16 // -1: min(3, voters)
	SegmentBytes      int64
}

// Broker is a node's effective configuration, from static settings and dynamic broker configs. It is
// immutable; after a change, EffectiveBroker creates a new one.
type Broker struct {
	NumPartitions             int32
	DefaultReplicationFactor  int16 // -1: min(3, voters)
	OffsetsPartitions         int32
	OffsetsReplicationFactor  int16 // -1: min(3, voters)
	OffsetsSegmentBytes       int64
	OffsetsRetention          time.Duration
	OffsetsEvictAfter         time.Duration // negative: never
	ReadNewPartitions         bool
	OffsetsRetentionCheck     time.Duration
	OffsetMetadataMaxBytes    int
	AutoCreateTopics          bool
	DeleteTopics              bool
	DeletedTopicRetention     time.Duration
	Cordoned                  bool          // the data directory is in cordoned.log.dirs
	AutoLeaderRebalance       bool          // leadership returns to preferred replicas
	LeaderImbalanceCheck      time.Duration // how often a node looks for leaderships to hand over
	QueuedRequestBytes        int64         // queued.max.request.bytes; 0: derived from the node's memory
	RequestMaxBytes           int
	MaxConnections            int
	ConnectionsMaxIdle        time.Duration // negative: no limit
	ReplicaLagMax             time.Duration
	GroupMinSession           time.Duration
	GroupMaxSession           time.Duration
	GroupInitialRebalanceWait time.Duration
	GroupMaxSize              int
	Groups                    Groups // for the newer group protocols
	ProducerIDExpiration      time.Duration
	Transactions              Transactions
	FetchMaxBytes             int
	RemoteFetch               RemoteFetch
	MaxFetchSessions          int
	RetentionCheck            time.Duration // how often leaders look for segments to delete
	ScrubRate                 int64         // bytes per second to verify
	ScrubRateSet              bool          // an operator has set ScrubRate
	CopyRate                  int64         // bytes per second of replica copies, in each direction
	ScrubInterval             time.Duration // from the start of one pass to the start of the next
	CleanerBufferSet          bool          // an operator has set CleanerBuffer
	CleanerEnabled            bool
	CleanerBackoff            time.Duration // between a replica's checks for something to compact
	CleanerRate               float64       // bytes per second that compaction may read and write; 0: the node decides
	CleanerBuffer             int64         // memory for the keys of a compaction, in bytes
	LeaderThrottle            int64         // bytes per second that leaders send to throttled replicas
	FollowerThrottle          int64         // bytes per second that throttled replicas receive
	ClientRacks               ClientRacks
	RackAwareReads            bool  // consumers that name a rack are sent to an in-sync replica there (KIP-392)
	TelemetryMaxBytes         int   // limit of a client's pushed metrics, in bytes
	Memory                    int64 // node.memory.bytes; 0: not set
	ExporterMetrics           bool  // metrics.kafka.exporter.enable
	Access                    Access
	Tiering                   Tiering
	Backup                    Backup
	TableCatalog              TableCatalog
	StrictTableACLs           bool
	FetchCacheBytes           int64         // -1: derived from the memory budget
	ZeroFillBelow             int64         // bytes per second
	DefragmentDelay           time.Duration // negative: never
	EvictDeletedSubjects      bool
	Autopilot                 Autopilot
	TopicDefaults             Topic

	from     layers
	settings *Settings // that the node was started with; may be nil
}

// layers has the sources of a broker's values, for DescribeConfigs. Later fields have precedence.
type layers struct {
	identity map[string]string // from the command line: what this node is
	static   map[string]string // from the config file
	cluster  map[string]string // dynamic, for all brokers
	broker   map[string]string // dynamic, for this broker
	agreed   map[string]string // what the cluster uses instead of this node's values; see Agree and ShowSecured
}
