package config

import (
	"slices"
	"time"
)

// StreamsGroups has the broker's settings and bounds for streams groups (KIP-1071).
type StreamsGroups struct {
	MaxSize      int
	Descriptions bool // members are asked to describe their topologies (KIP-1331)

	minAssignment, maxAssignment time.Duration
	minHeartbeat, maxHeartbeat   time.Duration
	minSession, maxSession       time.Duration
	maxStandbys                  int64
}

// StreamsGroup is the effective configuration of one streams group.
type StreamsGroup struct {
	AssignmentInterval time.Duration
	HeartbeatInterval  time.Duration
	InitialDelay       time.Duration // how long a group that was empty waits for more members
	SessionTimeout     time.Duration
	Standbys           int      // number of standby tasks for each stateful task
	RackTags           []string // client tags that members should have
}

// StreamsAssignor is the name of the task assignor.
const StreamsAssignor = "sticky"

const rackTagsDoc = "Client tags whose absence is reported to a member of a streams group. " +
	"As in Kafka, the sticky assignor ignores them."

func tagKeys(name string, v value) error {
	if slices.Contains(v.list, "") || len(slices.Compact(slices.Sorted(slices.Values(v.list)))) < len(v.list) {
		return refuse(name, "%s must not contain empty or duplicate tag keys.", name)
	}
	return nil
}

func streamsSpan(set func(*StreamsGroups) *time.Duration) func(*Broker, value) {
	return func(b *Broker, v value) { *set(&b.Groups.Streams) = clampDuration(v.num, ms) }
}

func streamsOwn(set func(*StreamsGroup) *time.Duration) func(*Broker, value) {
	return func(b *Broker, v value) { *set(&b.Groups.Defaults.Streams) = clampDuration(v.num, ms) }
}

// brokerStreamsRows are the broker configs of streams groups.
var brokerStreamsRows = []row{
	{name: "group.streams.assignors", typ: TypeList, def: StreamsAssignor,
		only: []string{StreamsAssignor, "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor"},
		why:  "Java plugins cannot be loaded", doc: "Task assignors of streams groups."},
	{name: "group.streams.rack.aware.assignment.tags", scope: compared, typ: TypeList, check: tagKeys,
		broker: func(b *Broker, v value) { b.Groups.Defaults.Streams.RackTags = v.list },
		doc:    rackTagsDoc},
	{name: "group.streams.topology.description.plugin.class", scope: compared, typ: TypeClass, none: true,
		check:  oneOf("org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"),
		broker: func(b *Broker, v value) { b.Groups.Streams.Descriptions = v.text != "" },
		doc: "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin makes coordinators collect " +
			"the topology descriptions of streams groups."},
	{name: "group.streams.assignment.interval.ms", typ: TypeInt, def: "1000", check: atLeast(0), update: clusterWide,
		scope:  compared,
		broker: streamsOwn(func(g *StreamsGroup) *time.Duration { return &g.AssignmentInterval }),
		doc:    "Minimum time between two target assignments of a streams group."},
	{name: "group.streams.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "5000", check: atLeast(1),
		broker: streamsOwn(func(g *StreamsGroup) *time.Duration { return &g.HeartbeatInterval }),
		doc:    "Heartbeat interval of members of streams groups."},
	{name: "group.streams.initial.rebalance.delay.ms", scope: compared, typ: TypeInt, def: "3000", check: atLeast(0),
		broker: streamsOwn(func(g *StreamsGroup) *time.Duration { return &g.InitialDelay }),
		doc:    "Time that a streams group waits for more members before its first assignment."},
	{name: "group.streams.max.assignment.interval.ms", scope: compared, typ: TypeInt, def: "15000", check: atLeast(0),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.maxAssignment }),
		doc:    "Maximum assignment interval that a streams group config may set."},
	{name: "group.streams.max.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "15000", check: atLeast(1),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.maxHeartbeat }),
		doc:    "Maximum heartbeat interval that a streams group config may set."},
	{name: "group.streams.max.session.timeout.ms", scope: compared, typ: TypeInt, def: "60000", check: atLeast(1),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.maxSession }),
		doc:    "Maximum session timeout that a streams group config may set."},
	{name: "group.streams.max.size", scope: compared, typ: TypeInt, def: "2147483647", check: atLeast(1),
		broker: func(b *Broker, v value) { b.Groups.Streams.MaxSize = int(v.num) },
		doc:    "Maximum number of members of a streams group."},
	{name: "group.streams.max.standby.replicas", scope: compared, typ: TypeInt, def: "2", check: atLeast(0),
		broker: func(b *Broker, v value) { b.Groups.Streams.maxStandbys = v.num },
		doc:    "Maximum number of standby replicas that a streams group config may set."},
	{name: "group.streams.min.assignment.interval.ms", scope: compared, typ: TypeInt, def: "0", check: atLeast(0),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.minAssignment }),
		doc:    "Minimum assignment interval that a streams group config may set."},
	{name: "group.streams.min.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "5000", check: atLeast(1),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.minHeartbeat }),
		doc:    "Minimum heartbeat interval that a streams group config may set."},
	{name: "group.streams.min.session.timeout.ms", scope: compared, typ: TypeInt, def: "45000", check: atLeast(1),
		broker: streamsSpan(func(g *StreamsGroups) *time.Duration { return &g.minSession }),
		doc:    "Minimum session timeout that a streams group config may set."},
	{name: "group.streams.num.standby.replicas", scope: compared, typ: TypeInt, def: "0", check: atLeast(0),
		broker: func(b *Broker, v value) { b.Groups.Defaults.Streams.Standbys = int(v.num) },
		doc:    "Number of standby replicas per stateful task."},
	{name: "group.streams.session.timeout.ms", scope: compared, typ: TypeInt, def: "45000", check: atLeast(1),
		broker: streamsOwn(func(g *StreamsGroup) *time.Duration { return &g.SessionTimeout }),
		doc:    "Time without a heartbeat after which a member of a streams group is removed."},
}

func streamsOwnSpan(set func(*StreamsGroup) *time.Duration) func(*Group, value) {
	return groupSpan(func(g *Group) *time.Duration { return set(&g.Streams) })
}

func streamsBound(of func(*StreamsGroups) time.Duration) func(*Groups) int64 {
	return millis(func(g *Groups) time.Duration { return of(&g.Streams) })
}

// streamsGroupRows are a streams group's own configs.
var streamsGroupRows = []groupRow{
	{row: row{name: "streams.assignment.interval.ms", typ: TypeInt, def: "1000", check: atLeast(0),
		doc: "Minimum time between two target assignments."},
		means: "group.streams.assignment.interval.ms", set: streamsOwnSpan(func(g *StreamsGroup) *time.Duration { return &g.AssignmentInterval }),
		min: streamsBound(func(g *StreamsGroups) time.Duration { return g.minAssignment }), max: streamsBound(func(g *StreamsGroups) time.Duration { return g.maxAssignment }),
		bounds: [2]string{"group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms"}},
	{row: row{name: "streams.assignor.name", level: 4, typ: TypeString, def: StreamsAssignor, check: oneOf(StreamsAssignor),
		doc: "Task assignor of the group; there is only sticky."},
		means: "group.streams.assignors"},
	{row: row{name: "streams.heartbeat.interval.ms", typ: TypeInt, def: "5000", check: atLeast(1),
		doc: "Heartbeat interval of members."},
		means: "group.streams.heartbeat.interval.ms", set: streamsOwnSpan(func(g *StreamsGroup) *time.Duration { return &g.HeartbeatInterval }),
		min: streamsBound(func(g *StreamsGroups) time.Duration { return g.minHeartbeat }), max: streamsBound(func(g *StreamsGroups) time.Duration { return g.maxHeartbeat }),
		bounds: [2]string{"group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"}},
	{row: row{name: "streams.initial.rebalance.delay.ms", typ: TypeInt, def: "3000", check: atLeast(0),
		doc: "Time that a group waits for more members before its first assignment."},
		means: "group.streams.initial.rebalance.delay.ms", set: streamsOwnSpan(func(g *StreamsGroup) *time.Duration { return &g.InitialDelay })},
	{row: row{name: "streams.num.standby.replicas", typ: TypeInt, def: "0", check: atLeast(0),
		doc: "Number of standby replicas per stateful task."},
		means: "group.streams.num.standby.replicas", set: func(g *Group, v value) { g.Streams.Standbys = int(v.num) },
		min: func(*Groups) int64 { return 0 }, max: func(g *Groups) int64 { return g.Streams.maxStandbys },
		bounds: [2]string{"0", "group.streams.max.standby.replicas"}},
	{row: row{name: "streams.rack.aware.assignment.tags", level: 4, typ: TypeList, check: tagKeys, doc: rackTagsDoc},
		means: "group.streams.rack.aware.assignment.tags", set: func(g *Group, v value) { g.Streams.RackTags = v.list }},
	{row: row{name: "streams.session.timeout.ms", typ: TypeInt, def: "45000", check: atLeast(1),
		doc: "Time without a heartbeat after which a member is removed."},
		means: "group.streams.session.timeout.ms", set: streamsOwnSpan(func(g *StreamsGroup) *time.Duration { return &g.SessionTimeout }),
		min: streamsBound(func(g *StreamsGroups) time.Duration { return g.minSession }), max: streamsBound(func(g *StreamsGroups) time.Duration { return g.maxSession }),
		bounds: [2]string{"group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"}},
}
