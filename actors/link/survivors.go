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

// withoutSurvivor returns a link's mirrors of deleted topics, unless a survivor shows that the source was not wiped. A survivor is
// a user topic that the source still has, and that was mirrored before the first of these deletions: producers may create
// topics in the middle of a wipe. source is nil until the source has answered, and then only known deletions count.
func (ts topics) withoutSurvivor(source map[string]*sourceTopic) topics {
	deleted := ts.where((*cluster.Mirror).SourceDeleted)
	below := deleted.survivorsBelow()
	for _, t := range ts {
		survives := !t.Mirror.SourceDeleted() && (source == nil || source[t.Name].isOriginalOf(t))
		if survives && t.FirstGroup() < below && !strings.HasPrefix(t.Name, "_") {
			return nil
		}
	}
	return deleted
}

// suspectsWipe reports whether deletions without a survivor are worth an alarm. After a migration they are expected.
// If the source has no topic ids, a surviving name is enough to stay quiet, though not to prune.
func (r *runner) suspectsWipe(lost topics) bool {
	if len(lost) < 2 || r.link == nil || r.link.Passive {
		return false
	}
	return lost[0].Mirror.SourceID != kafka.TopicID{} || len(r.current().withoutSurvivor(nil)) > 0
}

func (ts topics) survivorsBelow() (first wal.GroupID) {
	for _, t := range ts {
		first = min(cmp.Or(first, t.Mirror.SurvivorsBelow), t.Mirror.SurvivorsBelow)
	}
	return first
}

// planBackdate returns the command that dates deletions without a survivor back to the first one. Otherwise, recovering that topic
// could give the others a survivor.
func planBackdate(lost topics) *message.AlterLink {
	first := lost.survivorsBelow()
	later := lost.where(func(m *cluster.Mirror) bool { return m.SurvivorsBelow > first })
	return later.edit(func(_ *cluster.Topic, m *cluster.Mirror) { m.SurvivorsBelow = first })
}
