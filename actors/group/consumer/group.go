package consumer

import (
	"maps"
	"slices"
)

// Pattern holds the topics that matched a regular expression when it was last evaluated.
type Pattern struct {
	Topics  []string // sorted
	Version int64    // of the metadata
	At      int64    // Unix time in ms
}

// Group is what is stored of one group. Only Apply changes it.
type Group struct {
	Exists      bool // its own record exists
	Epoch       int32
	Hash        int64 // HashOf its topics when Epoch was raised
	TargetEpoch int32
	TargetAt    int64 // Unix time in ms at which the target was made
	Members     map[string]*Member
	Target      map[string]Set
	Static      map[string]string // group.instance.id → member id
	Patterns    map[string]*Pattern
	OldTopics   bool // it has a record in which Kafka before 4.1 stored topics
}

// NewGroup returns a group of which nothing is stored.
func NewGroup() *Group {
	return &Group{Members: map[string]*Member{}, Target: map[string]Set{}, Static: map[string]string{}, Patterns: map[string]*Pattern{}}
}

// Blank reports whether nothing is stored of the group.
func (g *Group) Blank() bool {
	return !g.Exists && len(g.Members) == 0 && len(g.Target) == 0 && len(g.Patterns) == 0 && g.TargetEpoch == 0 && !g.OldTopics
}

// clone copies what Apply changes; members, sets and patterns are immutable.
func (g *Group) clone() *Group {
	c := *g
	c.Members, c.Target, c.Static, c.Patterns = maps.Clone(g.Members), maps.Clone(g.Target), maps.Clone(g.Static), maps.Clone(g.Patterns)
	return &c
}

// Apply applies one fact. It never fails: after compaction, a log lacks the facts that later ones have
// replaced, and the others may come in a different order from that in which they were made.
func (g *Group) Apply(f *Fact) {
	switch f.Kind {
	case KindGroup:
		g.Exists, g.Epoch, g.Hash = !f.Gone, f.Epoch, f.Hash
	case KindOldTopics:
		g.OldTopics = !f.Gone
	case KindTarget:
		g.TargetEpoch, g.TargetAt = f.Epoch, f.At
	case KindTargetMember:
		if f.Gone {
			delete(g.Target, f.Key)
		} else {
			g.Target[f.Key] = f.Target
		}
	case KindRegex:
		if f.Gone {
			delete(g.Patterns, f.Key)
		} else {
			g.Patterns[f.Key] = f.Pattern
		}
	case KindMember:
		g.applyMember(f)
	case KindCurrent:
		m := g.Members[f.Key]
		if f.Gone {
			if m != nil {
				g.Members[f.Key] = &Member{ID: f.Key, Profile: m.Profile, Current: Current{Epoch: Gone, Previous: Gone}}
			}
			return
		}
		n := &Member{ID: f.Key, Current: *f.Current}
		if m != nil {
			n.Profile = m.Profile
		}
		g.Members[f.Key] = n
	}
}

func (g *Group) applyMember(f *Fact) {
	old := g.Members[f.Key]
	if old != nil && old.Instance != nil && g.Static[*old.Instance] == f.Key {
		delete(g.Static, *old.Instance)
	}
	if f.Gone {
		delete(g.Members, f.Key)
		return
	}
	m := &Member{ID: f.Key, Profile: *f.Profile}
	if old != nil {
		m.Current = old.Current
	}
	g.Members[f.Key] = m
	if m.Instance != nil {
		g.Static[*m.Instance] = f.Key
	}
}

// IDs returns the ids of the members, in order.
func (g *Group) IDs() []string { return slices.Sorted(maps.Keys(g.Members)) }

// Kafka's names for the state of a group.
const (
	StateEmpty       = "Empty"
	StateAssigning   = "Assigning"
	StateReconciling = "Reconciling"
	StateStable      = "Stable"
)

// State returns Kafka's name for what the group is doing.
func (g *Group) State() string {
	switch {
	case len(g.Members) == 0:
		return StateEmpty
	case g.Epoch > g.TargetEpoch:
		return StateAssigning
	}
	for _, m := range g.Members {
		if !m.Reconciled(g.TargetEpoch) {
			return StateReconciling
		}
	}
	return StateStable
}

// Assignor returns the assignor that most members ask for, or "" if none does. A tie goes to the first by
// name.
func (g *Group) Assignor() string {
	votes := map[string]int{}
	for _, m := range g.Members {
		if m.Profile.Assignor != nil {
			votes[*m.Profile.Assignor]++
		}
	}
	best := ""
	for _, name := range slices.Sorted(maps.Keys(votes)) {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// Subscribed returns, in order, the topics that any member reads, by name or by regular expression.
func (g *Group) Subscribed() []string {
	lists := make([][]string, 0, len(g.Members))
	for _, m := range g.Members {
		lists = append(lists, g.subscription(m))
	}
	return Union(lists)
}

// Union returns, in order, the topics that are in any of the lists.
func Union(lists [][]string) []string {
	topics := map[string]bool{}
	for i, list := range lists {
		if i > 0 && slices.Equal(list, lists[i-1]) { // true of most members
			continue
		}
		for _, t := range list {
			topics[t] = true
		}
	}
	return slices.Sorted(maps.Keys(topics))
}

// Reads reports whether any member reads a topic.
func (g *Group) Reads(topic string) bool {
	for _, m := range g.Members {
		if slices.Contains(m.Topics, topic) {
			return true
		}
	}
	for _, p := range g.Patterns {
		if slices.Contains(p.Topics, topic) {
			return true
		}
	}
	return false
}

// subscription returns the topics that a member reads.
func (g *Group) subscription(m *Member) []string {
	p := g.Patterns[m.Pattern]
	if m.Pattern == "" || p == nil {
		return m.Topics
	}
	if len(m.Topics) == 0 {
		return p.Topics
	}
	all := slices.Concat(m.Topics, p.Topics)
	slices.Sort(all)
	return slices.Compact(all)
}

// patternUsers returns the number of members that use a regular expression.
func (g *Group) patternUsers(pattern string) (n int) {
	for _, m := range g.Members {
		if m.Pattern == pattern {
			n++
		}
	}
	return n
}
