package link

import (
	"cmp"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// isOriginalOf reports whether topic ids prove that t was copied from s, which may be nil.
func (s *sourceTopic) isOriginalOf(t *cluster.Topic) bool {
	return s != nil && s.ID != kafka.TopicID{} && s.ID == t.Mirror.SourceID
}

// unwitnessed returns a link's mirrors of deleted topics, unless a witness shows that the source was not wiped. A witness is
// a user topic that the source still has, and that was mirrored before the first of these deletions: producers may create
// topics in the middle of a wipe. source is nil until the source has answered, and then only known deletions count.
func (ts topics) unwitnessed(source map[string]*sourceTopic) topics {
	deleted := ts.where((*cluster.Mirror).SourceDeleted)
	below := deleted.witnessesBelow()
	for _, t := range ts {
		survives := !t.Mirror.SourceDeleted() && (source == nil || source[t.Name].isOriginalOf(t))
		if survives && t.FirstGroup() < below && !strings.HasPrefix(t.Name, "_") {
			return nil
		}
	}
	return deleted
}

func (ts topics) witnessesBelow() (first wal.GroupID) {
	for _, t := range ts {
		first = min(cmp.Or(first, t.Mirror.WitnessesBelow), t.Mirror.WitnessesBelow)
	}
	return first
}

// planWipe returns the command that dates unwitnessed deletions back to the first one. Otherwise, recovering that topic
// could give the others a witness.
func planWipe(lost topics) *message.AlterLink {
	first := lost.witnessesBelow()
	later := lost.where(func(m *cluster.Mirror) bool { return m.WitnessesBelow > first })
	return later.edit(func(_ *cluster.Topic, m *cluster.Mirror) { m.WitnessesBelow = first })
}
