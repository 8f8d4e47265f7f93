package streams

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Status codes of KIP-1071, and bounds of this file.
const (
	StaleTopology                = 0
	MissingSourceTopics          = 1
	IncorrectlyPartitioned       = 2
	MissingInternalTopics        = 3
	ShutdownApplication          = 4
	AssignmentDelayed            = 5
	MissingClientTags            = 6
	maxNamed                     = 3 // topics that a status lists by name
	undecided              int32 = 0
)

// Status is a problem of the group that its members are told.
type Status struct {
	Code   int8
	Detail string
}

// Configured is a topology compared with the cluster's topics. It is immutable.
type Configured struct {
	Tasks   map[string]int32 // number of tasks by subtopology; nil: unknown
	Counts  map[string]int32 // partitions of internal topics
	Missing []TopicInfo      // internal topics that must be created, by name
	Problem *Status          // why it cannot run; nil: it can
}

// Ready reports whether tasks can be assigned.
func (c *Configured) Ready() bool { return c != nil && c.Problem == nil }

func problem(code int8, format string, args ...any) *Configured {
	return &Configured{Problem: &Status{code, fmt.Sprintf(format, args...)}}
}

// sizes holds the numbers of partitions that topics have, or will have.
type sizes struct {
	topics  Topics
	decided map[string]int32
}

func (s *sizes) of(topic string) (int32, bool) {
	if _, n, ok := s.topics.Topic(topic); ok {
		return int32(n), true
	}
	n, ok := s.decided[topic]
	return n, ok
}

// maxNames bounds the subtopologies, topics and copartition groups in a topology. Configuring it takes as
// many rounds as its longest chain of repartition topics has links.
const maxNames = 2000

// bounded refuses a topology that costs more than any application needs: one that is too large, or one
// whose subtopologies share a source topic, so that a small request would ask for an enormous number of
// tasks.
func (t *Topology) bounded() error {
	reader, names := map[string]string{}, 0
	for i := range t.Subtopologies {
		sub := &t.Subtopologies[i]
		names += 1 + len(sub.Sources) + len(sub.Repartition) + len(sub.Changelogs) + len(sub.Sinks) + len(sub.Together)
		for _, topic := range sub.sources() {
			if other, ok := reader[topic]; ok && other != sub.ID {
				return invalid("Topic %s is a source of subtopologies %s and %s.", topic, other, sub.ID)
			}
			reader[topic] = sub.ID
		}
	}
	if names > maxNames {
		return invalid("The topology names %d subtopologies and topics, more than %d.", names, maxNames)
	}
	return nil
}

// configure compares a topology with the cluster's topics. It returns an error if no topics could fit the
// topology.
func configure(t *Topology, topics Topics) (*Configured, error) {
	if err := t.bounded(); err != nil {
		return nil, err
	}
	var missing []string
	for i := range t.Subtopologies {
		for _, name := range t.Subtopologies[i].Sources {
			if _, _, ok := topics.Topic(name); !ok {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) > 0 {
		return problem(MissingSourceTopics, "Source topics %s are missing.", listed(missing)), nil
	}
	s := &sizes{topics, map[string]int32{}}
	if err := s.repartition(t); err != nil {
		return nil, err
	}
	for _, sub := range t.sorted() {
		for _, group := range sub.Together {
			if bad, err := s.enforce(t, sub.together(group)); bad != nil || err != nil {
				return bad, err
			}
		}
	}
	c := &Configured{Tasks: map[string]int32{}, Counts: s.decided}
	for _, sub := range t.sorted() {
		most := int32(0)
		for _, name := range sub.sources() {
			n, ok := s.of(name)
			if !ok {
				return nil, invalid("No partition count for source topic %s", name)
			}
			most = max(most, n)
		}
		if len(sub.sources()) == 0 {
			return nil, invalid("No source topics found for subtopology %s", sub.ID)
		}
		c.Tasks[sub.ID] = most
		for _, x := range sub.Changelogs {
			s.decided[x.Name] = most
		}
	}
	if bad := c.look(t, topics); bad != nil {
		return bad, nil
	}
	return c, nil
}

func invalid(format string, args ...any) error {
	return consumer.Refuse(kerror.StreamsInvalidTopology, format, args...)
}

// repartition determines the numbers of partitions of repartition topics. Each has the number that the
// topology gives, or that of the widest source of the subtopologies that write to it. These sources may be
// repartition topics, too, so this takes several rounds.
func (s *sizes) repartition(t *Topology) error {
	var open []string
	for _, sub := range t.sorted() {
		for _, r := range sub.Repartition {
			if r.Partitions != undecided {
				s.decided[r.Name] = r.Partitions
			} else if !slices.Contains(open, r.Name) {
				open = append(open, r.Name)
			}
		}
	}
	for len(open) > 0 {
		var left []string
		for _, name := range open {
			n, written := s.widest(t, name)
			switch {
			case !written:
				return invalid("Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
			case n == undecided:
				left = append(left, name)
			default:
				s.decided[name] = n
			}
		}
		if len(left) == len(open) {
			return invalid("Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
		}
		open = left
	}
	return nil
}

func (s *sizes) widest(t *Topology, topic string) (most int32, written bool) {
	for i := range t.Subtopologies {
		sub := &t.Subtopologies[i]
		if !slices.Contains(sub.Sinks, topic) {
			continue
		}
		written = true
		for _, name := range sub.Sources {
			if n, ok := s.of(name); ok {
				most = max(most, n)
			}
		}
		for _, r := range sub.Repartition { // not what the topic has: enforce may have changed that
			most = max(most, s.decided[r.Name])
		}
	}
	return most, written
}

// together returns the topics of a copartition group, in order.
func (s *Subtopology) together(g Together) (out []string) {
	for _, i := range g.Sources {
		if int(i) < len(s.Sources) && i >= 0 {
			out = append(out, s.Sources[i])
		}
	}
	for _, i := range g.Repartition {
		if int(i) < len(s.Repartition) && i >= 0 {
			out = append(out, s.Repartition[i].Name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// enforce gives the topics of a copartition group the same number of partitions: that of the topics whose
// number is fixed.
func (s *sizes) enforce(t *Topology, group []string) (*Configured, error) {
	free, fixed := t.made()
	var outside, settled, open []string
	for _, name := range group {
		switch {
		case free[name]:
			open = append(open, name)
		case fixed[name]:
			settled = append(settled, name)
		default:
			outside = append(outside, name)
		}
	}
	lead := outside
	if len(lead) == 0 {
		lead = settled
	}
	want := int32(0)
	if len(lead) == 0 { // no number is fixed: take the largest
		for _, name := range open {
			n, _ := s.of(name)
			want = max(want, n)
		}
	}
	equal := true
	var told []string
	for _, name := range lead {
		n, ok := s.of(name)
		if !ok {
			return nil, invalid("Number of partitions is not set for topic: %s", name)
		}
		if want == 0 {
			want = n
		}
		equal = equal && n == want
		told = append(told, fmt.Sprintf("%s=%d", name, n))
	}
	if !equal {
		return problem(IncorrectlyPartitioned, "Following topics do not have the same number of partitions: [{%s}]", strings.Join(told, ", ")), nil
	}
	if len(outside) > 0 {
		for _, name := range settled {
			if n, _ := s.of(name); n != want {
				return problem(IncorrectlyPartitioned, "Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", n, name, want), nil
			}
		}
	}
	for _, name := range open {
		s.decided[name] = want
	}
	return nil, nil
}

// made returns the repartition topics whose number of partitions must be determined (free), and those for
// which the topology gives it (fixed).
func (t *Topology) made() (free, fixed map[string]bool) {
	free, fixed = map[string]bool{}, map[string]bool{}
	for i := range t.Subtopologies {
		for _, r := range t.Subtopologies[i].Repartition {
			if r.Partitions == undecided {
				free[r.Name] = true
			} else {
				fixed[r.Name] = true
			}
		}
	}
	return free, fixed
}

// look collects the internal topics that are missing. It returns a problem if one exists with another
// number of partitions.
func (c *Configured) look(t *Topology, topics Topics) *Configured {
	var names []string
	seen := map[string]bool{}
	for _, sub := range t.sorted() {
		for _, x := range slices.Concat(sub.Repartition, sub.Changelogs) {
			if seen[x.Name] || slices.Contains(sub.Sources, x.Name) {
				continue
			}
			seen[x.Name] = true
			x.Partitions = c.Counts[x.Name]
			if _, n, ok := topics.Topic(x.Name); !ok {
				c.Missing = append(c.Missing, x)
				names = append(names, x.Name)
			} else if int32(n) != x.Partitions {
				return problem(IncorrectlyPartitioned, "Existing topic %s has different number of partitions: expected %d, found %d", x.Name, x.Partitions, n)
			}
		}
	}
	if len(names) > 0 {
		slices.SortFunc(c.Missing, func(a, b TopicInfo) int { return strings.Compare(a.Name, b.Name) })
		c.Problem = &Status{MissingInternalTopics, "Internal topics are missing: " + listed(names)}
	}
	return nil
}

// listed returns the names of the topics, or only the first few if there are many.
func listed(names []string) string {
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
}
