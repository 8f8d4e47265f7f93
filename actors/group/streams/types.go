package streams

import (
	"maps"
	"slices"
)

// Task is one task of a topology: the part of a subtopology that reads the partitions with one number.
type Task struct {
	Subtopology string
	Partition   int32
}

// Tasks holds tasks by subtopology, sorted. It is immutable once it is in a fact.
type Tasks map[string][]int32

// Timed holds tasks with the epochs in which they were assigned. It is immutable once it is in a fact.
type Timed map[string]map[int32]int32

// Target holds the tasks that a member should have.
type Target struct{ Active, Standby, Warmup Tasks }

// Holding holds the tasks that a member has.
type Holding struct {
	Active          Timed
	Standby, Warmup Tasks
}

// State is what a member waits for. The numbers are those in Kafka's records.
type State int8

const (
	// Stable members have everything that the target of their epoch gives them.
	Stable State = 1
	// Unrevoked members have to give tasks back first.
	Unrevoked State = 2
	// Unreleased members wait for tasks that others have to give back.
	Unreleased State = 3
)

func (s State) String() string {
	switch s {
	case Stable:
		return "stable"
	case Unrevoked:
		return "revoking tasks"
	case Unreleased:
		return "waiting for other members to revoke tasks"
	}
	return "unknown"
}

// Pair is a key with its value.
type Pair struct{ Key, Value string }

// Endpoint is the address at which an instance answers interactive queries.
type Endpoint struct {
	Host string
	Port uint16
}

// Profile is what a member says about itself.
type Profile struct {
	Instance         *string
	Rack             *string
	ClientID         string
	ClientHost       string
	RebalanceTimeout int32 // ms
	TopologyEpoch    int32
	Process          string
	Endpoint         *Endpoint
	Tags             []Pair // sorted
}

// Current is how far a member has moved towards its target.
type Current struct {
	Epoch    int32
	Previous int32
	State    State
	Assigned Holding
	Revoking Holding // to be given back; only then can others get them
}

// Member is one member. It is immutable: a change makes a new one.
type Member struct {
	ID string
	Profile
	Current
}

// Reconciled reports whether a member has everything that the target with this epoch gives it.
func (m *Member) Reconciled(target int32) bool { return m.State == Stable && m.Epoch == target }

func same[T comparable](a, b *T) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

func (p *Profile) equal(o *Profile) bool {
	return same(p.Instance, o.Instance) && same(p.Rack, o.Rack) && p.ClientID == o.ClientID && p.ClientHost == o.ClientHost &&
		p.RebalanceTimeout == o.RebalanceTimeout && p.TopologyEpoch == o.TopologyEpoch && p.Process == o.Process &&
		same(p.Endpoint, o.Endpoint) && slices.Equal(p.Tags, o.Tags)
}

func (t Tasks) equal(o Tasks) bool { return maps.EqualFunc(t, o, slices.Equal) }

func (t Tasks) has(x Task) bool {
	_, ok := slices.BinarySearch(t[x.Subtopology], x.Partition)
	return ok
}

// add adds a task in its place. It must not be called once t is in a fact.
func (t Tasks) add(x Task) {
	if at, found := slices.BinarySearch(t[x.Subtopology], x.Partition); !found {
		t[x.Subtopology] = slices.Insert(t[x.Subtopology], at, x.Partition)
	}
}

// all returns the tasks in order.
func (t Tasks) all() (out []Task) {
	for _, s := range sortedKeys(t) {
		for _, p := range t[s] {
			out = append(out, Task{s, p})
		}
	}
	return out
}

// Tasks returns the tasks without their epochs.
func (t Timed) Tasks() Tasks {
	out := Tasks{}
	for s, ps := range t {
		out[s] = slices.Sorted(maps.Keys(ps))
	}
	return out
}

func (t Timed) has(x Task) bool {
	_, ok := t[x.Subtopology][x.Partition]
	return ok
}

func (t Timed) add(x Task, epoch int32) {
	if t[x.Subtopology] == nil {
		t[x.Subtopology] = map[int32]int32{}
	}
	t[x.Subtopology][x.Partition] = epoch
}

func newTarget() *Target { return &Target{Tasks{}, Tasks{}, Tasks{}} }

func (t *Target) equal(o *Target) bool {
	return t.Active.equal(o.Active) && t.Standby.equal(o.Standby) && t.Warmup.equal(o.Warmup)
}

func newHolding() Holding { return Holding{Timed{}, Tasks{}, Tasks{}} }

func (h *Holding) empty() bool { return len(h.Active)+len(h.Standby)+len(h.Warmup) == 0 }

func (h *Holding) equal(o *Holding) bool {
	return h.Standby.equal(o.Standby) && h.Warmup.equal(o.Warmup) &&
		maps.EqualFunc(h.Active, o.Active, func(a, b map[int32]int32) bool { return maps.Equal(a, b) })
}

func (c *Current) equal(o *Current) bool {
	return c.Epoch == o.Epoch && c.Previous == o.Previous && c.State == o.State && c.Assigned.equal(&o.Assigned) && c.Revoking.equal(&o.Revoking)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
