package link

import (
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// topics is a list of topics from one metadata image.
type topics []*cluster.Topic

func (ts topics) where(keep func(*cluster.Mirror) bool) (out topics) {
	for _, t := range ts {
		if keep(t.Mirror) {
			out = append(out, t)
		}
	}
	return out
}

func (ts topics) in(state cluster.MirrorState) topics {
	return ts.where(func(m *cluster.Mirror) bool { return m.State == state })
}

func (ts topics) copying() topics { return ts.where((*cluster.Mirror).Copying) }

func (ts topics) matching(pattern string) (topics, error) {
	re, err := cluster.TopicPattern(pattern)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(ts), func(t *cluster.Topic) bool { return !re.MatchString(t.Name) }), nil
}

// byAttempt groups the topics that are promoted together.
func (ts topics) byAttempt() (groups []topics) {
	all := map[int64]topics{}
	for _, t := range ts {
		all[t.Mirror.Attempt] = append(all[t.Mirror.Attempt], t)
	}
	for _, attempt := range slices.Sorted(maps.Keys(all)) {
		groups = append(groups, all[attempt])
	}
	return groups
}

func (ts topics) names() []string {
	names := make([]string, len(ts))
	for i, t := range ts {
		names[i] = t.Name
	}
	return names
}

func (ts topics) partitions() (count int) {
	for _, t := range ts {
		count += len(t.Partitions)
	}
	return count
}

func (ts topics) indexes() map[string][]int32 {
	all := map[string][]int32{}
	for _, t := range ts {
		for _, p := range t.Partitions {
			all[t.Name] = append(all[t.Name], int32(p.Index))
		}
	}
	return all
}

// unchanged reports whether every topic still exists in im with the same storage id and mirror revision.
func (ts topics) unchanged(im *cluster.Image) bool {
	return !slices.ContainsFunc(ts, func(t *cluster.Topic) bool {
		now := im.Topics[t.Name]
		return now == nil || now.StoredAs() != t.StoredAs() || mirrorOf(now).Revision != t.Mirror.Revision
	})
}

// edit returns the command that changes the topics' mirror states.
func (ts topics) edit(change func(*cluster.Topic, *cluster.Mirror)) *message.AlterLink {
	c := &message.AlterLink{}
	for _, t := range ts {
		m := mirrorOf(t)
		change(t, &m)
		c.Mirrors = append(c.Mirrors, message.MirrorChange{Topic: t.Name, StoredAs: t.StoredAs(), Mirror: m})
	}
	return c
}

// mirrorOf returns a copy of a topic's Mirror, or the zero value. Promotion is copied too, so the caller may modify it.
func mirrorOf(t *cluster.Topic) (m cluster.Mirror) {
	if t.Mirror != nil {
		m = *t.Mirror
	}
	if m.Promotion != nil {
		m.Promotion = new(*m.Promotion)
	}
	return m
}

func hasLink(m *cluster.Mirror) bool { return m.Link != "" }
