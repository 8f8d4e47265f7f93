package config

import "time"

// AutopilotMode says what the autopilot may change.
type AutopilotMode string

// The values of autopilot.mode.
const (
	AutopilotOff     AutopilotMode = "off"
	AutopilotAdvise  AutopilotMode = "advise"
	AutopilotHeal    AutopilotMode = "heal"
	AutopilotBalance AutopilotMode = "balance"
)

// Heals reports whether the autopilot repairs the cluster by itself.
func (m AutopilotMode) Heals() bool { return m == AutopilotHeal || m == AutopilotBalance }

// Autopilot holds the settings of the autopilot.
type Autopilot struct {
	Mode           AutopilotMode // "": the cluster's default
	DeadTimeout    time.Duration
	Settle         time.Duration
	MaxMoves       int
	MoveRate       int64 // bytes per second
	MaxDownPercent int
	Voters         int // 0: as many as the cluster has
}

var autopilotRows = []row{
	{name: "autopilot.mode", level: 4, typ: TypeString, none: true, check: oneOf("off", "advise", "heal", "balance"),
		scope:  firstOf("off", "advise", "heal", "balance").forController(),
		update: clusterWide, own: true, broker: func(b *Broker, v value) { b.Autopilot.Mode = AutopilotMode(v.text) },
		doc: "What the autopilot does: off, advise, heal or balance. Unset: balance, or advise in an upgraded cluster."},
	{name: "autopilot.dead.node.timeout.ms", level: 4, typ: TypeLong, def: "900000", check: atLeast(1000), update: clusterWide,
		scope: highest.forController(),
		own:   true, broker: func(b *Broker, v value) { b.Autopilot.DeadTimeout = clampDuration(v.num, ms) },
		doc: "How long a node must be down before its replicas and its vote are replaced."},
	{name: "autopilot.settle.ms", level: 4, typ: TypeLong, def: "30000", check: atLeast(1000), update: clusterWide,
		scope: highest.forController(),
		own:   true, broker: func(b *Broker, v value) { b.Autopilot.Settle = clampDuration(v.num, ms) },
		doc: "How long balancing waits after a change of the nodes, and a move waits for a target that is down."},
	{name: "autopilot.max.concurrent.moves", level: 4, typ: TypeInt, def: "20", check: between(1, 1000), update: clusterWide,
		scope: lowest.forController(),
		own:   true, broker: func(b *Broker, v value) { b.Autopilot.MaxMoves = int(v.num) },
		doc: "Maximum number of partitions that the autopilot copies at once; balancing uses at most half."},
	{name: keyMoveRate, level: 4, valueNeed: moveRateNeed, typ: TypeLong, def: "67108864", check: atLeast(1 << 20),
		scope:  lowest.forController(),
		update: clusterWide, own: true, broker: func(b *Broker, v value) { b.Autopilot.MoveRate = v.num },
		doc: "Maximum rate at which one node receives the backlog of the autopilot's moves."},
	{name: "autopilot.max.down.percent", level: 4, typ: TypeInt, def: "30", check: between(0, 100), update: clusterWide,
		scope: lowest.forController(),
		own:   true, broker: func(b *Broker, v value) { b.Autopilot.MaxDownPercent = int(v.num) },
		doc: "The autopilot pauses while several nodes, and more than this share of all, are down at once."},
	{name: "autopilot.voters", level: 4, typ: TypeInt, none: true, check: threeOrFive, update: clusterWide,
		scope: highest.forController(),
		own:   true, broker: func(b *Broker, v value) { b.Autopilot.Voters = int(v.num) },
		doc: "Size of the metadata quorum: 3 or 5. Unset: as many voters as the cluster has, and at least three."},
}

func threeOrFive(name string, v value) error {
	if v.num != 3 && v.num != 5 {
		return refuse(name, "Invalid value %d for configuration %s: Value must be 3 or 5", v.num, name)
	}
	return nil
}
