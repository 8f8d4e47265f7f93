package metadata

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// completesPromotion reports whether a command makes this cluster the primary, other than for a drill.
func completesPromotion(c *message.AlterLink) bool {
	drill := slices.ContainsFunc(c.Mirrors, func(m message.MirrorChange) bool { return m.Mirror.Drill })
	return c.Passive != nil && *c.Passive && len(c.Mirrors) > 0 && !drill
}

// handOver records that the items that a link has copied belong to this cluster.
func (d *decider) handOver(l cluster.ClusterLink) {
	changed := l.HandOver(d.im)
	if changed {
		d.add(record{Link: &linkRecord{Name: l.Name, Link: &l}})
	}
}

// recordHandOvers records the hand-overs that completesPromotion misses: promotions without a link or a remaining mirror,
// promotions below feature level 6, and drills that were made final. It infers them from the links and topics, so call it
// before deleting either.
func (d *decider) recordHandOvers() {
	for _, l := range d.im.SortedLinks() {
		if l.Passive && !l.Promoted && !inDrill(d.im, l.SourceID) {
			d.handOver(*l)
		}
	}
	for _, former := range d.im.FormerSources {
		promoted := former.Passive || d.im.FailedOverWithoutLink(former.SourceID)
		if !promoted || inDrill(d.im, former.SourceID) {
			continue
		}
		changed := former.HandOver(d.im)
		if changed {
			d.add(record{Link: &linkRecord{Former: &former}})
		}
	}
}

// inDrill reports whether a reversible drill is under way. A drill without an intact mirror cannot be undone, and counts
// as a promotion.
func inDrill(im *cluster.Image, sourceID string) bool {
	return im.AnyMirror(func(m *cluster.Mirror) bool { return m.Cluster == sourceID && m.Discardable })
}

// undoHandOver makes each link to a source own its handed-over items again.
func (d *decider) undoHandOver(sourceID string) {
	for _, l := range d.im.SortedLinks() {
		if l.SourceID == sourceID && l.Promoted {
			next := *l
			next.UndoHandOver()
			d.add(record{Link: &linkRecord{Name: l.Name, Link: &next}})
		}
	}
}
