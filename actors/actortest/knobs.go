package actortest

import (
	"math/rand/v2"
	"strconv"
	"time"

	"chronik/actors/peerlink/transit"
	"chronik/protocol/config"
	"chronik/wal"
)

// Knobs are sizes, limits and delays on which no guarantee depends. The seed draws them, so that rare code
// paths run often.
type Knobs struct {
	WAL                   wal.Options
	FlushBytes, KeepBytes int64
	SnapshotEvery         int
	Memory                int64 // of each node, even below the least node.memory.bytes; 0: as configured
	FetchCache            bool
	LoadBytes             int64         // of the log, for brokers only
	Batch                 int           // maximum number of records in a producer's batch
	Flying                int           // maximum number of its batches in flight
	FetchBytes            int32         // maximum that a consumer requests of a partition
	FetchWait             time.Duration // how long it waits for them
	SegmentMillis         string
	Shares                bool              // a share group reads the topic as well
	DeadLetters           bool              // it has a dead-letter topic
	ShareLock             time.Duration     // how long its records are locked
	Deliveries            int               // maximum number of deliveries of a record
	Backoff               config.Backoff    // how long its failed records wait
	Schemas               bool              // clients use the schema registry
	FaultPause            time.Duration     // maximum time between two faults
	Tier                  map[string]string // the configs that make topics tiered; see Cluster.Tier
	Tables                map[string]string // the configs that give topics tables; see Cluster.UseTables
	TableFileBytes        int64
	Delay                 time.Duration // of the topic that Delayed checks; 0 for none
	Racks                 bool          // see Cluster.UseRacks
	Transit               transit.Sizes
}

// usual returns the knobs for tests of single packages and for scripts of clusters.
func usual() Knobs {
	return Knobs{WAL: wal.Options{FileSize: 128 << 10, FirstFile: 64 << 10, Files: 4, LargeEntry: 100, PurgeAfter: 2 * time.Second},
		FlushBytes: 8 << 10, KeepBytes: 4 << 10, SnapshotEvery: 20,
		Batch: 8, Flying: maxFlying, FetchBytes: 1 << 20, FetchWait: 500 * time.Millisecond, SegmentMillis: "1000", ShareLock: 1500 * time.Millisecond, Deliveries: 5,
		FaultPause: 2 * time.Second}
}

// Turn draws the knobs of a cluster from its seed. Every third seed keeps the usual ones.
func (c *Cluster) Turn() {
	defer c.setShares()
	if c.Seed%3 == 0 {
		return
	}
	r := rand.New(rand.NewPCG(c.Seed, 0xb0661e))
	k := &c.Knobs
	k.WAL.FileSize = 64 << 10 << r.IntN(3)
	k.WAL.FirstFile = k.WAL.FileSize / []int64{1, 2}[r.IntN(2)]
	k.WAL.Files = 2 + r.IntN(5)
	k.FlushBytes = 1 << 10 << r.IntN(6)
	k.KeepBytes = 1 << 10 << r.IntN(5)
	k.SnapshotEvery = []int{3, 5, 20, 100}[r.IntN(4)]
	k.Batch = []int{1, 8, 8, 64}[r.IntN(4)]
	k.Flying = 1 + r.IntN(maxFlying)
	k.FetchBytes = []int32{1, 1 << 10, 1 << 20, 1 << 20}[r.IntN(4)]
	k.FetchWait = []time.Duration{0, 50 * time.Millisecond, 500 * time.Millisecond}[r.IntN(3)]
	k.SegmentMillis = []string{"300", "1000", "5000"}[r.IntN(3)]
	k.ShareLock = []time.Duration{time.Second, 1500 * time.Millisecond, 3 * time.Second}[r.IntN(3)]
	k.Deliveries = []int{2, 5, 10}[r.IntN(3)]
	c.Net.MaxDelay = []time.Duration{300 * time.Microsecond, 2 * time.Millisecond, 2 * time.Millisecond, 20 * time.Millisecond}[r.IntN(4)]
	for _, n := range c.Nodes {
		n.Settings.Kafka["log.cleaner.backoff.ms"] = []string{"100", "400", "2000"}[r.IntN(3)]
		n.Settings.Kafka["group.initial.rebalance.delay.ms"] = []string{"0", "300"}[r.IntN(2)]
	}
	k.WAL.LargeEntry, k.WAL.Crowd = []int{1, 100, 200, 0}[r.IntN(4)], []int{1, 4, 0}[r.IntN(3)]
	k.LoadBytes = []int64{0, 1, 0, 4 << 10, 0}[c.Seed%5]
	k.FaultPause = []time.Duration{500 * time.Millisecond, time.Second, 2 * time.Second}[r.IntN(3)]
	k.FetchCache = r.IntN(3) > 0
	for _, n := range c.Nodes {
		n.Settings.Kafka[config.FetchCacheBytes] = []string{"-1", "100000"}[r.IntN(2)]
		n.Settings.Kafka[config.DefragmentDelay] = []string{"0", "0", "2000"}[r.IntN(3)]
	}
}

// setShares makes every second seed run a share group too, and configures share groups.
func (c *Cluster) setShares() {
	k := &c.Knobs
	k.Shares = c.Seed%2 == 0
	k.DeadLetters = c.Seed%4 == 0
	if c.Seed%10 == 2 || c.Seed%10 == 4 {
		k.Backoff = config.Backoff{First: 700 * time.Millisecond, Max: 2 * time.Second}
	}
	for _, n := range c.Nodes {
		for name, value := range map[string]string{
			"group.share.delivery.count.limit":    strconv.Itoa(k.Deliveries),
			"group.share.record.lock.duration.ms": strconv.FormatInt(k.ShareLock.Milliseconds(), 10),
			"group.share.session.timeout.ms":      "6000",
			"group.share.assignment.interval.ms":  "300",
		} {
			n.Settings.Kafka[name] = value
		}
	}
}
