package config

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// Groups has the broker's defaults and bounds for groups of the newer protocols: consumer groups
// (KIP-848), share groups (KIP-932) and streams groups (KIP-1071). Group is the configuration of a single
// group.
type Groups struct {
	Share                        ShareGroups
	Streams                      StreamsGroups
	Assignors                    []string // the first one is the default
	MaxSize                      int
	Upgrade, Downgrade           bool // whether groups with members may change to the consumer protocol, and back to the classic one
	Defaults                     Group
	minAssignment, maxAssignment time.Duration
	minHeartbeat, maxHeartbeat   time.Duration
	minSession, maxSession       time.Duration
}

// Group is the effective configuration of one group.
type Group struct {
	AssignmentInterval time.Duration
	HeartbeatInterval  time.Duration
	SessionTimeout     time.Duration
	Share              ShareGroup
	Streams            StreamsGroup
}

func groups(set func(*Groups) *time.Duration) func(*Broker, value) {
	return func(b *Broker, v value) { *set(&b.Groups) = clampDuration(v.num, ms) }
}

// brokerGroupRows are the broker configs of consumer groups.
var brokerGroupRows = []row{
	{name: "group.consumer.assignment.interval.ms", typ: TypeInt, def: "1000", check: atLeast(0), update: clusterWide,
		scope:  compared,
		broker: groups(func(g *Groups) *time.Duration { return &g.Defaults.AssignmentInterval }),
		doc:    "Minimum time between two target assignments of a consumer group."},
	{name: "group.consumer.assignors", scope: compared, typ: TypeList, def: "uniform,range", check: assignors,
		broker: func(b *Broker, v value) { b.Groups.Assignors = assignorNames(v.list) },
		doc:    "Server-side assignors of consumer groups, the default first."},
	{name: "group.consumer.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "5000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.Defaults.HeartbeatInterval }),
		doc:    "Heartbeat interval of members of consumer groups."},
	{name: "group.consumer.max.assignment.interval.ms", scope: compared, typ: TypeInt, def: "15000", check: atLeast(0),
		broker: groups(func(g *Groups) *time.Duration { return &g.maxAssignment }),
		doc:    "Maximum assignment interval that a group config may set."},
	{name: "group.consumer.max.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "15000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.maxHeartbeat }),
		doc:    "Maximum heartbeat interval that a group config may set."},
	{name: "group.consumer.max.session.timeout.ms", scope: compared, typ: TypeInt, def: "60000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.maxSession }),
		doc:    "Maximum session timeout that a group config may set."},
	{name: "group.consumer.max.size", scope: compared, typ: TypeInt, def: "2147483647", check: atLeast(1),
		broker: func(b *Broker, v value) { b.Groups.MaxSize = int(v.num) },
		doc:    "Maximum number of members of a consumer group."},
	{name: "group.consumer.migration.policy", typ: TypeString, def: "bidirectional", check: oneOf("disabled", "downgrade", "upgrade", "bidirectional"),
		scope: compared,
		broker: func(b *Broker, v value) {
			b.Groups.Upgrade = v.text == "upgrade" || v.text == "bidirectional"
			b.Groups.Downgrade = v.text == "downgrade" || v.text == "bidirectional"
		},
		doc: "Which groups with members may change their protocol: from classic to consumer (upgrade), back (downgrade), both, or none."},
	{name: "group.consumer.min.assignment.interval.ms", scope: compared, typ: TypeInt, def: "0", check: atLeast(0),
		broker: groups(func(g *Groups) *time.Duration { return &g.minAssignment }),
		doc:    "Minimum assignment interval that a group config may set."},
	{name: "group.consumer.min.heartbeat.interval.ms", scope: compared, typ: TypeInt, def: "5000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.minHeartbeat }),
		doc:    "Minimum heartbeat interval that a group config may set."},
	{name: "group.consumer.min.session.timeout.ms", scope: compared, typ: TypeInt, def: "45000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.minSession }),
		doc:    "Minimum session timeout that a group config may set."},
	{name: "group.consumer.session.timeout.ms", scope: compared, typ: TypeInt, def: "45000", check: atLeast(1),
		broker: groups(func(g *Groups) *time.Duration { return &g.Defaults.SessionTimeout }),
		doc:    "Time without a heartbeat after which a member of a consumer group is removed."},
}

// assignors checks a list of assignors. It must not be empty, since its first one is the default for
// members that choose none.
func assignors(name string, v value) error {
	if len(v.list) == 0 {
		return refuse(name, "Configuration '%s' must not be empty.", name)
	}
	return listOf("uniform", "range")(name, value{list: assignorNames(v.list)})
}

// assignorNames replaces the class names of Kafka's own assignors with their short names.
func assignorNames(list []string) (out []string) {
	const pkg = "org.apache.kafka.coordinator.group.assignor."
	short := map[string]string{pkg + "UniformAssignor": "uniform", pkg + "RangeAssignor": "range"}
	for _, name := range list {
		out = append(out, cmp.Or(short[name], name))
	}
	return out
}

// groupRow is one config of a group. means is the broker config that is its default, and set stores a
// value.
type groupRow struct {
	row
	means    string
	min, max func(*Groups) int64
	bounds   [2]string // the broker configs that set min and max
	set      func(*Group, value)
	extra    bool // Kafka lacks it, so it is described only for groups that set it
}

// within returns the value closest to v within the row's bounds.
func (r *groupRow) within(v value, b *Broker) value {
	if r.min != nil {
		v.num = max(r.min(&b.Groups), min(r.max(&b.Groups), v.num))
	}
	return v
}

// groupSpan returns a setter for a duration in a Group.
func groupSpan(to func(*Group) *time.Duration) func(*Group, value) {
	return func(g *Group, v value) { *to(g) = clampDuration(v.num, ms) }
}

func millis(of func(*Groups) time.Duration) func(*Groups) int64 {
	return func(g *Groups) int64 { return of(g).Milliseconds() }
}

// groupRows are the configs of groups (KIP-848, KIP-932, KIP-1071), by name.
var groupRows = slices.Concat([]groupRow{
	{row: row{name: "consumer.assignment.interval.ms", typ: TypeInt, def: "1000", check: atLeast(0),
		doc: "Minimum time between two target assignments."},
		means: "group.consumer.assignment.interval.ms", set: groupSpan(func(g *Group) *time.Duration { return &g.AssignmentInterval }),
		min: millis(func(g *Groups) time.Duration { return g.minAssignment }), max: millis(func(g *Groups) time.Duration { return g.maxAssignment }),
		bounds: [2]string{"group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"}},
	{row: row{name: "consumer.heartbeat.interval.ms", typ: TypeInt, def: "5000", check: atLeast(1),
		doc: "Heartbeat interval of members."},
		means: "group.consumer.heartbeat.interval.ms", set: groupSpan(func(g *Group) *time.Duration { return &g.HeartbeatInterval }),
		min: millis(func(g *Groups) time.Duration { return g.minHeartbeat }), max: millis(func(g *Groups) time.Duration { return g.maxHeartbeat }),
		bounds: [2]string{"group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"}},
	{row: row{name: "consumer.session.timeout.ms", typ: TypeInt, def: "45000", check: atLeast(1),
		doc: "Time without a heartbeat after which a member is removed."},
		means: "group.consumer.session.timeout.ms", set: groupSpan(func(g *Group) *time.Duration { return &g.SessionTimeout }),
		min: millis(func(g *Groups) time.Duration { return g.minSession }), max: millis(func(g *Groups) time.Duration { return g.maxSession }),
		bounds: [2]string{"group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"}},
}, deadLetterGroupRows, shareGroupRows, retryGroupRows, streamsGroupRows)

func findGroup(name string) *groupRow {
	at := slices.IndexFunc(groupRows, func(r groupRow) bool { return r.name == name })
	if at < 0 {
		return nil
	}
	return &groupRows[at]
}

// GroupOf returns the effective configuration of a group with these configs of its own. Stored values
// that have become out of bounds are replaced by the nearest valid ones.
func GroupOf(own map[string]string, b *Broker) Group {
	g, defaults := b.Groups.Defaults, groupDefaults()
	for i := range groupRows {
		r := &groupRows[i]
		if r.set == nil {
			continue
		}
		if v := defaults[i]; v != nil {
			r.set(&g, *v)
		}
		text := own[r.name]
		if text == "" {
			continue // creating the error would take longer than everything else here
		}
		if v, err := r.parse(text); err == nil {
			r.set(&g, r.within(v, b))
		}
	}
	return g
}

// groupDefaults has the parsed default of each of groupRows, or nil if the broker's config decides.
var groupDefaults = sync.OnceValue(func() []*value {
	all := make([]*value, len(groupRows))
	for i := range groupRows {
		r := &groupRows[i]
		if v, err := r.parse(r.def); r.means == "" && err == nil {
			all[i] = &v
		}
	}
	return all
})

// AlterGroup returns a copy of a group's own configs with one incremental operation applied. The result
// still has to pass ValidateGroup.
func AlterGroup(configs map[string]string, name string, op int8, text string) (map[string]string, error) {
	r := findGroup(name)
	if r == nil {
		return nil, unknownGroupConfig(name)
	}
	return alter(configs, &r.row, configs[name], op, text)
}

func unknownGroupConfig(name string) error {
	return refuse(name, "Unknown group config name: %s", name)
}

// ValidateGroup checks a group's own configs against the broker's bounds, and against each other.
func ValidateGroup(configs map[string]string, b *Broker) error {
	if err := sized(configs); err != nil {
		return err
	}
	for _, name := range sortedKeys(configs) {
		r := findGroup(name)
		if r == nil {
			return unknownGroupConfig(name)
		}
		v, err := r.parse(configs[name])
		if err != nil {
			return err
		}
		switch {
		case r.min == nil:
		case v.num < r.min(&b.Groups):
			return refuse(name, "%s must be greater than or equal to %s", name, r.bounds[0])
		case v.num > r.max(&b.Groups):
			return refuse(name, "%s must be less than or equal to %s", name, r.bounds[1])
		}
	}
	g := GroupOf(configs, b)
	return g.contradiction("")
}

// contradiction returns an error if a session timeout is not longer than the heartbeat interval, since
// every member would then be removed between two heartbeats. prefix begins the names of the broker's
// configs; a group's own have none.
func (g *Group) contradiction(prefix string) error {
	for _, x := range []struct {
		kind               string
		session, heartbeat time.Duration
	}{
		{"consumer", g.SessionTimeout, g.HeartbeatInterval},
		{"share", g.Share.SessionTimeout, g.Share.HeartbeatInterval},
		{"streams", g.Streams.SessionTimeout, g.Streams.HeartbeatInterval},
	} {
		if name := prefix + x.kind; x.session <= x.heartbeat {
			return refuse(name+".session.timeout.ms", "%s.session.timeout.ms must be greater than %s.heartbeat.interval.ms", name, name)
		}
	}
	return nil
}

// DescribeGroup returns all configs of a group with these configs of its own, sorted by name.
func DescribeGroup(own map[string]string, b *Broker) []Described {
	out := make([]Described, 0, len(groupRows))
	for i := range groupRows {
		r := &groupRows[i]
		if _, set := own[r.name]; r.extra && !set {
			continue
		}
		d := Described{Name: r.name, Source: SourceDefault, Type: r.typ, Doc: r.doc}
		text := &r.def
		d.Synonyms = []Synonym{{r.name, text, SourceDefault}}
		if r.means != "" {
			d.Synonyms = b.from.values([]string{r.means})
			text, _ = b.from.resolve(r.means)
		}
		if len(d.Synonyms) > 0 {
			d.Source = d.Synonyms[0].Source
		}
		if v, ok := own[r.name]; ok {
			text, d.Source = &v, SourceDynamicGroup
			d.Synonyms = append([]Synonym{{r.name, &v, SourceDynamicGroup}}, d.Synonyms...)
		}
		d.Value = text
		out = append(out, d)
	}
	return out
}
