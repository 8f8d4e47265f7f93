package link

import (
	"errors"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kerror"
)

// endDrill replaces the topics that a drill has promoted with new mirrors. Those that the source has deleted become orphans.
func (s *service) endDrill(req *admincall.LinkSelection, reply func(admincall.LinkOutcome, error)) {
	r, err := s.unpaused(req.Name)
	if err != nil {
		reply(admincall.LinkOutcome{}, err)
		return
	}
	e := drillEnd{r: r, out: admincall.LinkOutcome{Topics: []string{}}}
	s.withSource(r, req.Topics, func(err error) { reply(e.out, err) }, func(c *kafkaclient.Client, found []*sourceTopic,
		roles admincall.LinkRolesResponse, done func(error)) {
		drilled, err := r.linked.ofDrills().matching(req.Topics)
		if err != nil || len(drilled) == 0 {
			done(err)
			return
		}
		indexes := drilled.indexes()
		found = slices.DeleteFunc(found, func(x *sourceTopic) bool { return indexes[x.Name] == nil || x.relation != promoted })
		e.source, e.roles = byName(found), roles
		sequence(done,
			func(next func(error)) { readConfigs(c, newConfigMapper(s.node.Config(), r.link), found, next) },
			func(next func(error)) {
				suspects := slices.DeleteFunc(drilled.in(cluster.Promoted), func(t *cluster.Topic) bool {
					return e.source[t.Name] != nil || !r.image().AtLeast(cluster.Level7)
				})
				confirmDeleted(c, suspects, func(deleted topics) {
					e.deleted = deleted
					drilled = slices.DeleteFunc(drilled, func(t *cluster.Topic) bool { return slices.Contains(deleted, t) })
					next(nil)
				})
			},
			func(next func(error)) {
				c.EpochEnds(drilled.indexes(), lastEpochs(drilled), func(ends map[kafkaclient.Partition]kafkaclient.Offset) {
					e.ends = ends
					next(nil)
				})
			},
			func(next func(error)) {
				command := e.plan(drilled)
				if len(command.Discard)+len(command.Mirrors) == 0 {
					next(nil)
					return
				}
				s.follow(r.named(command), req.DryRun, func(results []message.TopicResult, err error) {
					e.noteRefusals(results)
					next(err)
				})
			})
	})
}

// ofDrills returns the discardable topics of drills, plus the topics of the same attempts whose mirrors were not intact.
func (ts topics) ofDrills() topics {
	attempts := map[int64]bool{}
	for _, t := range ts {
		attempts[t.Mirror.Attempt] = attempts[t.Mirror.Attempt] || t.Mirror.Discardable
	}
	return ts.where(func(m *cluster.Mirror) bool { return m.Drill && attempts[m.Attempt] })
}

func lastEpochs(ts topics) map[kafkaclient.Partition]int32 {
	epochs := map[kafkaclient.Partition]int32{}
	for _, t := range ts {
		for i, at := range t.Mirror.Cutover.Partitions {
			epochs[kafkaclient.Partition{Topic: t.Name, Index: int32(i)}] = int32(at.Epoch)
		}
	}
	return epochs
}

// drillEnd is the state of a LinkEndDrill call: the source's view of the drill's topics, and the outcome.
type drillEnd struct {
	r       *runner
	deleted topics
	source  map[string]*sourceTopic
	roles   admincall.LinkRolesResponse
	ends    map[kafkaclient.Partition]kafkaclient.Offset // of the last epochs that were copied
	out     admincall.LinkOutcome
}

// plan returns the command that discards a drill's topics and creates new mirrors. Each mirror keeps the local configs and at
// least the replication factor of the topic that it replaces.
func (e *drillEnd) plan(drilled topics) *message.AlterLink {
	c := e.deleted.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		// With the drill's records it must never follow a restored source, so it loses its SourceID.
		*m = cluster.Mirror{State: cluster.Orphaned, Link: m.Link, Cluster: m.Cluster, Revision: m.Revision,
			Attempt: m.Attempt, SurvivorsBelow: m.SurvivorsBelow}
		markDeleted(e.r, t, m)
	})
	c.Passive = new(false)
	e.out.Orphaned = e.deleted.names()
	for _, t := range drilled {
		if err := e.checkOriginal(t); err != nil {
			e.out.Skipped = append(e.out.Skipped, admincall.LinkSkipped{Topic: t.Name, Problem: err.Error()})
			continue
		}
		next := e.source[t.Name].SourceTopic
		next.Configs = cluster.FollowConfigs(t.Configs, next.Configs)
		next.ReplicationFactor = max(next.ReplicationFactor, int16(metadata.Factor(t)))
		if e.r.image().AtLeast(cluster.Level7) {
			next.FirstGroup = t.FirstGroup()
		}
		c.Discard = append(c.Discard, message.MirrorChange{Topic: t.Name, StoredAs: t.StoredAs(), Mirror: *t.Mirror})
		c.Follow = append(c.Follow, next)
		e.out.Topics = append(e.out.Topics, t.Name)
	}
	return c
}

func (e *drillEnd) noteRefusals(results []message.TopicResult) {
	for _, r := range results {
		if r.Code != kerror.None {
			e.out.Skipped = append(e.out.Skipped, admincall.LinkSkipped{Topic: r.Name,
				Problem: "its new mirror has to wait, and will have the source's configs: " + r.Message})
		}
	}
}

// checkOriginal verifies that a drill's topic is safe to delete: the source is still its primary, and has not truncated any
// records that were copied.
func (e *drillEnd) checkOriginal(t *cluster.Topic) error {
	m := t.Mirror
	s := e.source[t.Name]
	role := e.roles.Topics[t.Name]
	switch {
	case !m.Discardable:
		return errors.New("its mirror was stopped or offline when the drill began, and may have records that the source lacks")
	case m.State != cluster.Promoted || m.Cutover == nil:
		return errors.New("its promotion is not complete; try again")
	case s == nil:
		return &advisedError{"the source no longer has the topic that was copied", remedy.Advise(
			"save what you need, then end its drill with %s", remedy.DeleteTopic.Losing("the last copy of its records", t.Name))}
	case s.err != nil:
		return s.err
	case follows(role, t):
		return errors.New("the source has become this cluster's standby since")
	}
	for i, at := range m.Cutover.Partitions {
		if at.Epoch < 0 { // it had no batch
			continue
		}
		end := e.ends[kafkaclient.Partition{Topic: t.Name, Index: int32(i)}]
		if end.Err != nil {
			return fmt.Errorf("the end of partition %d at the source is unknown: %w", i, end.Err)
		}
		// A source that has lost the whole epoch answers with the end of an earlier one, which may be longer.
		if end.Epoch < int32(at.Epoch) || end.Offset < int64(at.End) {
			return fmt.Errorf("the source may have truncated partition %d, which was copied up to offset %d", i, at.End)
		}
	}
	return nil
}
