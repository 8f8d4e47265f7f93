package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// mirrorRecord replaces a topic's Mirror.
type mirrorRecord struct {
	Topic  kafka.TopicID  `json:"Topic"`
	Mirror cluster.Mirror `json:"Mirror"`
	// StoredAs lets Salvage tell the topic from an earlier one with its id.
	StoredAs kafka.TopicID `json:"StoredAs"`
}

func applyMirror(d *cluster.Image, r *mirrorRecord) {
	if t := d.ByID[r.Topic]; t != nil {
		changed := *t
		changed.Mirror = new(r.Mirror)
		putTopic(d, &changed)
	}
}

func (d *decider) putMirror(t *cluster.Topic, m cluster.Mirror) {
	m.Revision++
	d.add(record{Mirror: &mirrorRecord{Topic: t.ID, Mirror: m, StoredAs: t.StoredAs()}})
}

// mirrorSteps lists the other states that may follow each state; "" is a topic that never was a mirror.
var mirrorSteps = map[cluster.MirrorState][]cluster.MirrorState{
	"":                 {cluster.Fenced},
	cluster.Fenced:     {cluster.Mirroring, cluster.Promoting},
	cluster.Mirroring:  {cluster.Forwarding, cluster.Draining, cluster.Promoting, cluster.Orphaned},
	cluster.Forwarding: {cluster.Mirroring, cluster.Draining, cluster.Promoting, cluster.Orphaned},
	cluster.Draining:   {cluster.Mirroring, cluster.Forwarding, cluster.Promoting},
	cluster.Promoting:  {cluster.Promoted, cluster.Fenced},
	cluster.Promoted:   {cluster.Fenced, cluster.Orphaned},
	cluster.Orphaned:   {cluster.Mirroring, cluster.Forwarding, cluster.Promoting, cluster.Fenced},
}

func (d *decider) changeMirror(c *message.MirrorChange) decision {
	t, m := d.im.Topics[c.Topic], c.Mirror
	var old cluster.Mirror
	if t != nil && t.Mirror != nil {
		old = *t.Mirror
	}
	// Only a partition's leader proposes a higher mirror generation: one that is in its log, but that the metadata have
	// lost.
	reinstates := m.Generation > old.Generation
	switch {
	case t == nil || t.StoredAs() != c.StoredAs || old.Revision != m.Revision || (m.Link != "" && d.im.Links[m.Link] == nil):
		return refuse(kerror.InvalidUpdateVersion, fmt.Sprintf("topic %s has just changed; try again", c.Topic))
	case t.Internal || m.State == "" || (!reinstates && m.State != old.State && !slices.Contains(mirrorSteps[old.State], m.State)):
		return refuse(kerror.InvalidRequest, fmt.Sprintf("topic %s cannot go from %q to %q", t.Name, old.State, m.State))
	case m.Term > maxRevivalTerm:
		return refuse(kerror.InvalidRequest, fmt.Sprintf("the leader epochs of %s are too close to their limit", t.Name))
	}
	m.Generation, m.Term = max(m.Generation, old.Generation), max(m.Term, old.Term)
	fences := m.State == cluster.Fenced && old.State != cluster.Fenced
	endsDrill := m.IsOrphan() && old.State == cluster.Promoted
	if (fences || endsDrill) && !reinstates {
		m.Generation++
	}
	if m.DivergedFrom != "" && old.DivergedFrom == "" {
		t = d.setAside(d.takeDivergedTable(t, &m))
		if l := d.im.Links[m.FormerLink]; l != nil && !l.Diverged {
			marked := *l
			marked.Diverged = true
			d.add(record{Link: &linkRecord{Name: l.Name, Link: &marked}})
		}
	}
	if old.SourceDeleted() && m.State == cluster.Promoting {
		d.suspendRetention(t)
	}
	if !m.IsCopy() {
		m.OrphanedAt = 0
	}
	d.putMirror(t, m)
	return decision{}
}

// follow creates or updates the mirror of a source's topic. A passive link creates mirrors only to replace the diverged
// topics that are set aside when this cluster rejoins.
func (d *decider) follow(l *cluster.ClusterLink, s *message.SourceTopic, rejoins bool) message.TopicResult {
	fail := func(code kerror.Code, text string) message.TopicResult {
		return message.TopicResult{Name: s.Name, Code: code, Message: text}
	}
	t := d.im.Topics[s.Name]
	switch {
	case s.Term > maxRevivalTerm:
		return fail(kerror.InvalidRequest, "the source's leader epochs are too close to their limit")
	case t == nil && l.Excludes(s.Name, s.ID):
		return fail(kerror.InvalidRequest, "the link does not mirror this topic any more")
	case t == nil && l.Passive && !rejoins:
		return fail(kerror.InvalidRequest, "the link is passive and creates no mirrors; to mirror this topic, delete the link and create it again")
	case t == nil && d.im.ByID[s.ID] != nil:
		return fail(kerror.TopicAlreadyExists, fmt.Sprintf("topic %s has the same id", d.im.ByID[s.ID].Name))
	case t == nil:
		return d.createMirror(l, s)
	case !t.Mirror.Copying() || t.Mirror.Link != l.Name || t.Mirror.SourceID != s.ID:
		return fail(kerror.TopicAlreadyExists, "another topic of this name exists here")
	}
	m, grows := *t.Mirror, int(s.Partitions) > len(t.Partitions)
	m.Term = max(m.Term, s.Term)
	m.Overcompacted = m.Overcompacted || (s.Configs != nil && compacts(t.Configs) && !compacts(s.Configs))
	if m != *t.Mirror || grows { // the new revision keeps a drain that has not seen the new partitions from ending
		d.putMirror(t, m)
	}
	if grows {
		if code, text := d.grow(&message.GrowTopic{Name: s.Name, Count: s.Partitions}); code != kerror.None {
			return fail(code, text)
		}
	}
	if err := d.followConfigs(t, s.Configs); err != nil {
		return fail(kerror.InvalidConfig, "cannot follow the source's configs: "+err.Error())
	}
	return message.TopicResult{Name: s.Name, ID: t.ID, Partitions: s.Partitions, ReplicationFactor: int16(Factor(t))}
}

func compacts(configs map[string]string) bool {
	return strings.Contains(configs["cleanup.policy"], "compact")
}

func (d *decider) createMirror(l *cluster.ClusterLink, s *message.SourceTopic) message.TopicResult {
	m := &cluster.Mirror{Link: l.Name, Cluster: l.SourceID, State: cluster.Mirroring, Generation: 1, Revision: 1,
		SourceID: s.ID, Term: max(s.Term, l.MinTerm), FirstGroup: s.FirstGroup, Replaces: s.Replaces}
	if l.Forward {
		m.State = cluster.Forwarding
	}
	factor := max(d.defaultReplication(d.broker.DefaultReplicationFactor),
		min(s.ReplicationFactor, int16(countNodes(d.im, staysBroker))))
	created := d.createTopic(&message.CreateTopic{Name: s.Name, Partitions: s.Partitions, ReplicationFactor: factor,
		Configs: s.Configs, Mirror: m})
	if created.Code == kerror.None {
		d.inheritTable(d.im.Topics[s.Name])
	}
	return created
}

func (d *decider) followConfigs(t *cluster.Topic, source map[string]string) error {
	next := cluster.FollowConfigs(t.Configs, source)
	if source == nil || maps.Equal(t.Configs, next) {
		return nil
	}
	if err := cmp.Or(config.ValidateTopic(next, d.broker), d.validateTiering(t.Configs, next),
		requireLevels(d.im, config.Needs(resourceTopic, next))); err != nil {
		return err
	}
	if err := d.capacity.admitConfigs(d.im, t.Creator, t.Name, t.Configs, next); err != nil {
		return err
	}
	d.add(record{Configs: &configsRecord{Type: resourceTopic, Name: t.Name, Configs: next}})
	return nil
}

// checkMirrorConfigs refuses a change of the configs that a mirror gets from its source, and one that would delete records
// of a read-only topic.
func checkMirrorConfigs(t *cluster.Topic, next map[string]string) error {
	if t == nil || !t.Mirror.ReadOnly() {
		return nil
	}
	tiered := func(configs map[string]string) bool {
		return strings.EqualFold(strings.TrimSpace(configs["remote.storage.enable"]), "true")
	}
	if tiered(t.Configs) && !tiered(next) {
		return fmt.Errorf("cannot disable tiered storage of read-only topic %s: that would delete records; "+
			"set remote.log.copy.disable=true instead", t.Name)
	}
	if !t.Mirror.Copying() || t.Mirror.Link == "" {
		return nil
	}
	for _, configs := range []map[string]string{next, t.Configs} {
		for _, name := range slices.Sorted(maps.Keys(configs)) {
			if cluster.FollowsSource(name) && next[name] != t.Configs[name] {
				return fmt.Errorf("topic %s is a mirror of link %s; change %s at the source", t.Name, t.Mirror.Link, name)
			}
		}
	}
	return nil
}
