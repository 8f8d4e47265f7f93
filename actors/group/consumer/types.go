package consumer

import (
	"bytes"
	"maps"
	"slices"

	"chronik/protocol/kafka"
)

// Set holds partitions by topic, sorted. It is immutable once it is in a fact.
type Set map[kafka.TopicID][]int32

// Held holds the partitions of a member, each with the epoch in which the member got it. It is immutable
// once it is in a fact.
type Held map[kafka.TopicID]map[int32]int32

// State is what a member waits for. The numbers are those in Kafka's records.
type State int8

const (
	// Stable members have everything that the target of their epoch gives them.
	Stable State = 0
	// Unrevoked members have to give partitions back first.
	Unrevoked State = 1
	// Unreleased members wait for partitions that others have to give back.
	Unreleased State = 2
)

func (s State) String() string {
	switch s {
	case Stable:
		return "stable"
	case Unrevoked:
		return "revoking partitions"
	case Unreleased:
		return "waiting for other members to revoke partitions"
	}
	return "unknown"
}

// Classic is what is stored of a member that uses the classic protocol.
type Classic struct {
	SessionTimeout int32 // ms
	Protocols      []ClassicProtocol
}

// ClassicProtocol is one assignment protocol of a classic member.
type ClassicProtocol struct {
	Name     string
	Metadata []byte
}

// Profile is what a member says about itself.
type Profile struct {
	Instance         *string
	Rack             *string
	ClientID         string
	ClientHost       string
	Topics           []string // sorted
	Pattern          string   // regular expression of topics, "" for none
	RebalanceTimeout int32    // ms
	Assignor         *string
	Classic          *Classic // nil: it uses the consumer protocol
}

// Current is how far a member has moved towards its target.
type Current struct {
	Epoch    int32
	Previous int32
	State    State
	Assigned Held
	Revoking Held // to be given back; only then can others get them
}

// Member is one member. It is immutable: a change makes a new one.
type Member struct {
	ID string
	Profile
	Current
}

// Epochs with a special meaning: Gone for a member that has left, Away for a static member that will come
// back.
const (
	Gone int32 = -1
	Away int32 = -2
)

func same[T comparable](a, b *T) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

func (p *Profile) equal(o *Profile) bool {
	return same(p.Instance, o.Instance) && same(p.Rack, o.Rack) && p.ClientID == o.ClientID && p.ClientHost == o.ClientHost &&
		slices.Equal(p.Topics, o.Topics) && p.Pattern == o.Pattern && p.RebalanceTimeout == o.RebalanceTimeout &&
		same(p.Assignor, o.Assignor) && p.Classic.equal(o.Classic)
}

func (c *Classic) equal(o *Classic) bool {
	if c == nil || o == nil {
		return c == o
	}
	return c.SessionTimeout == o.SessionTimeout && slices.EqualFunc(c.Protocols, o.Protocols, func(a, b ClassicProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

func (c *Current) equal(o *Current) bool {
	return c.Epoch == o.Epoch && c.Previous == o.Previous && c.State == o.State && c.Assigned.equal(o.Assigned) && c.Revoking.equal(o.Revoking)
}

func (h Held) equal(o Held) bool {
	return maps.EqualFunc(h, o, func(a, b map[int32]int32) bool { return maps.Equal(a, b) })
}

// Set returns the partitions without their epochs.
func (h Held) Set() Set {
	s := Set{}
	for t, ps := range h {
		s[t] = slices.Sorted(maps.Keys(ps))
	}
	return s
}

// Has returns all partitions that a member has, including those that it must give back.
func (m *Member) Has() Set {
	all := Held{}
	m.Assigned.each(all.put)
	m.Revoking.each(all.put)
	return all.Set()
}

func (h Held) has(t kafka.TopicID, p int32) bool {
	_, ok := h[t][p]
	return ok
}

// put adds a partition. It must not be called once h is in a fact.
func (h Held) put(t kafka.TopicID, p, epoch int32) {
	if h[t] == nil {
		h[t] = map[int32]int32{}
	}
	h[t][p] = epoch
}

// each visits all partitions in order.
func (h Held) each(f func(t kafka.TopicID, p, epoch int32)) {
	for _, t := range TopicsOf(h) {
		for _, p := range slices.Sorted(maps.Keys(h[t])) {
			f(t, p, h[t][p])
		}
	}
}

func (s Set) equal(o Set) bool { return maps.EqualFunc(s, o, slices.Equal) }

func (s Set) has(t kafka.TopicID, p int32) bool {
	_, ok := slices.BinarySearch(s[t], p)
	return ok
}

// TopicsOf returns the keys of a map, in order.
func TopicsOf[V any](m map[kafka.TopicID]V) []kafka.TopicID {
	return slices.SortedFunc(maps.Keys(m), func(a, b kafka.TopicID) int { return bytes.Compare(a[:], b[:]) })
}

// Reconciled reports whether a member has everything that the target with this epoch gives it.
func (m *Member) Reconciled(target int32) bool { return m.State == Stable && m.Epoch == target }
