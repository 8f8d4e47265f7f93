package metadata

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// maxLinks bounds the connections and timers that links cost each node.
const maxLinks = 32

// linkedProducers is the base for the producer ids of a cluster with links. Its range begins at a random id in [2^60,
// 2^61): above what any other cluster reaches by counting or by repairs, and below the limit of Restore.
const linkedProducers = 1 << 60

// restoredProducers is the least distance by which a restored cluster moves away from its inherited producer ids. The
// distance is random, in [2^53, 2^54).
const restoredProducers = 1 << 53

// mirrorElections is an upper bound on the elections that a mirror is expected to hold.
const mirrorElections = 10_000

// linkRecord stores a link, or deletes it if Link is nil. Without a Name, it only updates Former.
type linkRecord struct {
	Name string               `json:"Name"`
	Link *cluster.ClusterLink `json:"Link,omitempty"`
	// Former is the state of a deleted link that a later link to the same source inherits.
	Former *cluster.FormerSource `json:"Former,omitempty"`
}

func applyLink(d *cluster.Image, r *linkRecord) {
	links := map[string]*cluster.ClusterLink{}
	maps.Copy(links, d.Links)
	if r.Link == nil {
		delete(links, r.Name)
	} else {
		links[r.Name] = r.Link.Compiled()
		dropFormerSource(d, r.Link.SourceID)
	}
	if r.Former != nil {
		dropFormerSource(d, r.Former.SourceID)
		kept := d.FormerSources[max(0, len(d.FormerSources)+1-maxLinks):]
		d.FormerSources = append(slices.Clip(kept), *r.Former)
	}
	d.Links = links
}

func dropFormerSource(d *cluster.Image, id string) {
	d.FormerSources = slices.DeleteFunc(slices.Clone(d.FormerSources), func(f cluster.FormerSource) bool { return f.SourceID == id })
}

func linksWithoutSecrets(links []*cluster.ClusterLink) (out []*cluster.ClusterLink) {
	for _, l := range links {
		out = append(out, l.WithoutSecrets())
	}
	return out
}

// alterLink decides CmdAlterLink.
func (d *decider) alterLink(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "a cluster link"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.AlterLink
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if c.Create != nil {
		if out := d.createLink(c.Name, *c.Create); out.code != kerror.None {
			return out, nil
		}
	}
	updates := c.Update != nil || c.Forward != nil || c.Passive != nil || len(c.Claim)+len(c.Release)+len(c.Forget) > 0
	l := d.im.Links[c.Name]
	missing := l == nil && (updates || c.Delete || len(c.Follow)+len(c.Discard) > 0)
	otherSource := l != nil && c.SourceID != "" && c.SourceID != l.SourceID
	if missing || otherSource {
		return refuse(kerror.ResourceNotFound, fmt.Sprintf("link %q does not exist", c.Name)), nil
	}
	if c.Update != nil && d.promotes(c.Name) { // a fence must be released the way it was set
		c.Update.Chronik = false
	}
	if updates {
		next := updatedLink(*l, &c)
		continues := c.Update != nil && l.Passive && !next.Passive // a migration continues with more topics
		if continues && !inDrill(d.im, l.SourceID) {
			next.HandOver(d.im)
		}
		if out := d.putLink(next); out.code != kerror.None {
			return out, nil
		}
		d.exempt(c.Forget, l.SourceID)
	}
	if u := c.Update; u != nil && u.Paused != nil && !*u.Paused {
		d.resumeLink(c.Name)
	}
	rejoins := d.rejoins(&c)
	for i := range c.Mirrors {
		if out := d.changeMirror(&c.Mirrors[i]); out.code != kerror.None {
			return out, nil
		}
	}
	if len(c.Prune) > 0 {
		if out := d.pruneOrphans(c.Prune); out.code != kerror.None {
			return out, nil
		}
	}
	for i := range c.Discard {
		if out := d.discardDrill(&c.Discard[i]); out.code != kerror.None {
			return out, nil
		}
	}
	res, first := message.TopicResults{}, d.im.NextGroup
	for i := range c.Follow {
		s := &c.Follow[i]
		r := message.TopicResult{Name: s.Name, Code: kerror.ThrottlingQuotaExceeded, Message: "waiting to be created"}
		if d.im.NextGroup-first < maxPartitions {
			r = d.follow(d.im.Links[c.Name], s, len(c.Mirrors) > 0)
		}
		res.Topics = append(res.Topics, r)
	}
	if rejoins && d.im.IsStandbyOf(l.SourceID) {
		d.undoHandOver(l.SourceID)
	}
	if completesPromotion(&c) {
		d.handOver(*d.im.Links[c.Name])
	}
	if c.Delete {
		d.recordHandOvers()
		d.deleteLink(c.Name)
	}
	return decision{body: res}, nil
}

// rejoins reports whether a command makes this cluster mirror a topic that is fenced here, and of which the source has
// become the primary.
func (d *decider) rejoins(c *message.AlterLink) bool {
	return len(c.Mirrors) > 0 && slices.ContainsFunc(c.Follow, func(s message.SourceTopic) bool {
		t := d.im.ByID[s.ID]
		return t != nil && t.Mirror != nil && t.Mirror.State == cluster.Fenced
	})
}

// promotes reports whether any of a link's topics has a promotion in progress.
func (d *decider) promotes(link string) bool {
	return d.im.AnyMirror(func(m *cluster.Mirror) bool { return m.Link == link && m.Promotion != nil })
}

func (d *decider) createLink(name string, l cluster.ClusterLink) decision {
	switch {
	case d.im.Links[name] != nil:
		return refuse(kerror.DuplicateResource, fmt.Sprintf("link %q already exists", name))
	case len(d.im.Links) >= maxLinks:
		return refuse(kerror.PolicyViolation, fmt.Sprintf("a cluster can have at most %d links; delete one", maxLinks))
	case l.SourceID == "":
		return refuse(kerror.InvalidRequest, "the source has no cluster id")
	case l.SourceID == d.im.ClusterID:
		return refuse(kerror.InvalidRequest, "the source is this cluster, or a copy of its directories; check the address")
	}
	// The revision must differ from that of an earlier link of this name, since nodes may skip the image in which that
	// link is gone.
	l.Name, l.Revision = name, uint64(d.im.Index)+1
	legacies := d.im.Legacies(l.SourceID)
	for _, earlier := range legacies {
		l.Inherit(d.im, earlier)
	}
	if len(legacies) == 0 {
		l.Uncertain = d.im.AnyMirror(func(m *cluster.Mirror) bool { return m.Cluster == l.SourceID && m.Copying() })
	}
	if out := d.putLink(&l); out.code != kerror.None {
		return out
	}
	reverse := l.Passive
	for _, t := range d.im.Mirrors() {
		m := *t.Mirror
		if m.Cluster != l.SourceID {
			continue
		}
		reverse = reverse || m.State == cluster.Fenced
		if m.Link == "" && m.DivergedFrom == "" && l.Selects(t.Name) {
			m.Link, m.FormerLink = name, ""
			d.putMirror(t, m)
		}
	}
	// The source of a reverse link has already moved away from this cluster's ids.
	if !reverse {
		d.skipProducers()
	}
	return decision{}
}

// skipProducers moves to a random range of producer ids, unless the cluster has one of its own.
func (d *decider) skipProducers() {
	if d.im.ProducerSkip.To != 0 || d.im.NextProducer >= linkedProducers {
		return
	}
	random := d.newID()
	from := linkedProducers + kafka.ProducerID(binary.LittleEndian.Uint64(random[8:])%linkedProducers)
	d.add(record{Producers: &producersRecord{Next: from, Skip: true}})
}

// leaveInheritedProducers gives a restored cluster a range of its own: the original, or another restore of it, may be or
// become its source. The new cluster id supplies the randomness.
func leaveInheritedProducers(im *cluster.Image) {
	if im.ProducerSkip.To == 0 || im.NextProducer >= 3*linkedProducers {
		return
	}
	random := sha256.Sum256([]byte(im.ClusterID))
	next := im.NextProducer + restoredProducers + kafka.ProducerID(binary.LittleEndian.Uint64(random[:])%restoredProducers)
	applyProducerSkip(im, next)
	im.NextProducer = next
}

func applyProducerSkip(d *cluster.Image, next kafka.ProducerID) {
	if d.ProducerSkip.To == 0 {
		d.ProducerSkip = cluster.ProducerSkip{From: d.NextProducer, To: d.NextProducer}
	}
	d.ProducerSkip.To += next - d.NextProducer
}

// resumeLink accepts overcompacted mirrors as they are.
func (d *decider) resumeLink(name string) {
	for _, t := range d.im.Mirrors() {
		if m := *t.Mirror; m.Link == name && m.Overcompacted {
			m.Overcompacted = false
			d.putMirror(t, m)
		}
	}
}

func (d *decider) putLink(l *cluster.ClusterLink) decision {
	if err := l.Validate(); err != nil {
		return refuse(kerror.InvalidRequest, err.Error())
	}
	if err := d.im.Require(cluster.Level5, "excluding topics"); err != nil && l.Exclude != "" {
		return refuse(kerror.UnsupportedVersion, err.Error())
	}
	if err := d.im.Require(cluster.Level7, "pruning orphaned mirrors"); err != nil && l.PruneAfterMs != 0 {
		return refuse(kerror.UnsupportedVersion, err.Error())
	}
	if !d.im.AtLeast(cluster.Level5) {
		l.Source = l.Source.BelowLevel5()
	}
	d.add(record{Link: &linkRecord{Name: l.Name, Link: l}})
	return decision{}
}

func updatedLink(l cluster.ClusterLink, c *message.AlterLink) *cluster.ClusterLink {
	if l.Chronik && l.Passive && c.Passive != nil && !*c.Passive { // the cluster becomes a standby again, and copies everything
		l.Excluded = nil
		if len(c.Discard) == 0 { // the end of a drill undoes no earlier promotion
			l.UndoHandOver()
		}
	}
	setFrom(&l.Forward, c.Forward)
	setFrom(&l.Passive, c.Passive)
	l.HandedOver = withoutEntries(l.HandedOver, c.Forget)
	l.Copied = withoutEntries(slices.Concat(l.Copied, c.Claim), c.Release)
	slices.Sort(l.Copied)
	l.Copied = slices.Compact(l.Copied)
	l.Forward = l.Forward && !l.Passive
	u := c.Update
	if u == nil {
		return &l
	}
	l.Revision++
	l.Chronik = l.Chronik || u.Chronik
	setFrom(&l.Source, u.Source)
	setFrom(&l.BytesPerSecond, u.BytesPerSecond)
	setFrom(&l.Paused, u.Paused)
	setFrom(&l.AcceptGaps, u.AcceptGaps)
	setFrom(&l.Exclude, u.Exclude)
	setFrom(&l.PruneAfterMs, u.PruneAfterMs)
	if u.Topics != nil {
		l.Topics, l.Excluded = *u.Topics, nil
	}
	if u.Registry != nil {
		l.Registry = u.Registry
		if u.Registry.URL == "" {
			l.Registry = nil
		}
	}
	return &l
}

func withoutEntries(entries, removed []uint64) []uint64 {
	removed = slices.Sorted(slices.Values(removed))
	return slices.DeleteFunc(slices.Clone(entries), func(id uint64) bool {
		_, found := slices.BinarySearch(removed, id)
		return found
	})
}

func setFrom[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// deleteLink deletes a link, and leaves its mirrors read-only. A promotion that cannot fall back still finishes.
func (d *decider) deleteLink(name string) {
	for _, t := range d.im.Mirrors() {
		m := *t.Mirror
		if m.Link != name {
			continue
		}
		m.Link = ""
		m.FormerLink = name
		m.Promotion = nil
		m.Stranded = 0
		if m.Copying() {
			m.State = cluster.Mirroring
		}
		d.putMirror(t, m)
	}
	legacy := d.im.Links[name].Legacy()
	legacy.OnlyDrilled = d.im.AtLeast(cluster.Level6) && legacy.Passive && !legacy.Promoted
	deletion := &linkRecord{Name: name}
	if d.im.AtLeast(cluster.Level5) {
		deletion.Former = &legacy
	}
	for _, other := range d.im.SortedLinks() {
		if heir := *other; heir.SourceID == legacy.SourceID && heir.Name != name {
			heir.Inherit(d.im, legacy)
			d.add(record{Link: &linkRecord{Name: heir.Name, Link: &heir}})
			deletion.Former = nil
		}
	}
	d.add(record{Link: deletion})
}

// discardDrill deletes a topic that a drill has promoted. Its deletion protection is the source's, and returns with the
// new mirror.
func (d *decider) discardDrill(c *message.MirrorChange) decision {
	t := d.im.Topics[c.Topic]
	if t == nil || t.StoredAs() != c.StoredAs || t.Mirror == nil || t.Mirror.Revision != c.Mirror.Revision {
		return refuse(kerror.InvalidUpdateVersion, fmt.Sprintf("topic %s has just changed; try again", c.Topic))
	}
	if !t.Mirror.Discardable || t.Mirror.State != cluster.Promoted {
		return refuse(kerror.InvalidRequest, fmt.Sprintf("topic %s was not promoted for a drill", t.Name))
	}
	d.unlinkDeleted(t)
	d.keepTable(t, nil)
	d.add(record{Deleted: new(t.ID)})
	return decision{}
}

// unlinkDeleted prepares a link for the deletion of its topic: a mirror or a drill's topic is copied again, and any
// other promoted one is not.
func (d *decider) unlinkDeleted(t *cluster.Topic) {
	if t.Mirror.IsOrphan() {
		return
	}
	if t.Mirror == nil || d.im.Links[t.Mirror.Link] == nil {
		return
	}
	l := *d.im.Links[t.Mirror.Link]
	before := l.MinTerm
	for _, p := range t.Partitions { // also for a promoted topic, which the next link copies
		l.MinTerm = max(l.MinTerm, min(max(t.Mirror.Term, p.TermFloor())+mirrorElections, maxRevivalTerm/2))
	}
	if !t.Mirror.ReadOnly() && !t.Mirror.Discardable {
		kept := l.Excluded[max(0, len(l.Excluded)+1-cluster.MaxExcluded):]
		l.Excluded = append(slices.Clip(kept), cluster.ExcludedTopic{Name: t.Name, ID: t.Mirror.SourceID})
	} else if l.MinTerm == before {
		return
	}
	// One command may delete thousands of topics, and only the link's last state counts.
	d.out = slices.DeleteFunc(d.out, func(r record) bool { return r.Link != nil && r.Link.Name == l.Name })
	d.add(record{Link: &linkRecord{Name: l.Name, Link: &l}})
}
