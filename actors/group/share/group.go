package share

import (
	"maps"
	"slices"

	"chronik/actors/group/consumer"
	"chronik/protocol/kafka"
)

// Profile is what a member says about itself.
type Profile struct {
	Rack       *string
	ClientID   string
	ClientHost string
	Topics     []string // sorted
}

func (p *Profile) equal(o *Profile) bool {
	return (p.Rack == nil) == (o.Rack == nil) && (p.Rack == nil || *p.Rack == *o.Rack) && p.ClientID == o.ClientID && p.ClientHost == o.ClientHost &&
		slices.Equal(p.Topics, o.Topics)
}

// Current is the target that a member has received.
type Current struct {
	Epoch    int32
	Previous int32
	Assigned consumer.Set
}

// Member is one member. It is immutable: a change makes a new one.
type Member struct {
	ID string
	Profile
	Current
}

func (m *Member) String() string { return "member " + m.ID + " (" + m.ClientID + ")" }

// Topic is what the group knows of a topic: its name and some of its partitions, sorted.
type Topic struct {
	Name       string
	Partitions []int32
	StorageID  kafka.TopicID // zero unless the topic has one; it needs feature level 4
}

// State lists the partitions for which the share coordinator keeps state. It is immutable once it is in a
// fact.
type State struct {
	Initializing map[kafka.TopicID]Topic
	Initialized  map[kafka.TopicID]Topic
	Deleting     map[kafka.TopicID]string // names
}

func newState() *State {
	return &State{Initializing: map[kafka.TopicID]Topic{}, Initialized: map[kafka.TopicID]Topic{}, Deleting: map[kafka.TopicID]string{}}
}

func (s *State) clone() *State {
	return &State{maps.Clone(s.Initializing), maps.Clone(s.Initialized), maps.Clone(s.Deleting)}
}

// Group is what is stored of one group. Only Apply changes it.
type Group struct {
	Exists      bool
	Epoch       int32
	Hash        int64 // HashOf its topics when Epoch was raised
	TargetEpoch int32
	TargetAt    int64 // Unix time in ms at which the target was made
	Members     map[string]*Member
	Target      map[string]consumer.Set
	State       *State
}

// NewGroup returns a group of which nothing is stored.
func NewGroup() *Group {
	return &Group{Members: map[string]*Member{}, Target: map[string]consumer.Set{}, State: newState()}
}

// Blank reports whether nothing is stored of the group.
func (g *Group) Blank() bool {
	return !g.Exists && len(g.Members) == 0 && len(g.Target) == 0 && g.TargetEpoch == 0 && g.stateless()
}

func (g *Group) stateless() bool {
	return len(g.State.Initializing)+len(g.State.Initialized)+len(g.State.Deleting) == 0
}

func (g *Group) clone() *Group {
	c := *g
	c.Members, c.Target = maps.Clone(g.Members), maps.Clone(g.Target)
	return &c
}

// Apply applies one fact. It never fails.
func (g *Group) Apply(f *Fact) {
	switch f.Kind {
	case KindGroup:
		g.Exists, g.Epoch, g.Hash = !f.Gone, f.Epoch, f.Hash
	case KindTarget:
		g.TargetEpoch, g.TargetAt = f.Epoch, f.At
	case KindTargetMember:
		if f.Gone {
			delete(g.Target, f.Key)
		} else {
			g.Target[f.Key] = f.Target
		}
	case KindState:
		if g.State = f.State; f.Gone {
			g.State = newState()
		}
	case KindMember:
		if f.Gone {
			delete(g.Members, f.Key)
			return
		}
		m := &Member{ID: f.Key, Profile: *f.Profile}
		if old := g.Members[f.Key]; old != nil {
			m.Current = old.Current
		}
		g.Members[f.Key] = m
	case KindCurrent:
		m := &Member{ID: f.Key}
		if old := g.Members[f.Key]; old != nil {
			m.Profile = old.Profile
		} else if f.Gone {
			return
		}
		if !f.Gone {
			m.Current = *f.Current
		}
		g.Members[f.Key] = m
	}
}

// IDs returns the ids of the members, in order.
func (g *Group) IDs() []string { return slices.Sorted(maps.Keys(g.Members)) }

// Kafka's names for the state of a share group.
const (
	StateEmpty  = "Empty"
	StateStable = "Stable"
)

// StateName returns Kafka's name for what the group is doing.
func (g *Group) StateName() string {
	if len(g.Members) == 0 {
		return StateEmpty
	}
	return StateStable
}

// Settled reports whether every member has the newest target. It is true if there are no members.
func (g *Group) Settled() bool {
	for _, m := range g.Members {
		if m.Epoch != g.Epoch {
			return false
		}
	}
	return true
}

// Subscribed returns, in order, the topics that any member reads.
func (g *Group) Subscribed() []string {
	lists := make([][]string, 0, len(g.Members))
	for _, m := range g.Members {
		lists = append(lists, m.Topics)
	}
	return consumer.Union(lists)
}

func equalSets(a, b consumer.Set) bool { return maps.EqualFunc(a, b, slices.Equal) }
