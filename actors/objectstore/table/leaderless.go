package table

import (
	"fmt"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// outageCheck is how often the metadata leader looks for partitions without a leader. One that has none at two
// successive checks is not just holding an election.
const outageCheck = 5 * time.Second

// outage is a table's first partition without a leader.
type outage struct {
	subject   string // TOPIC/PARTITION
	confirmed bool
}

// leaderOf returns a group's leader, or 0 if it has none that is online.
func (h *host) leaderOf(g wal.GroupID) wal.ReplicaID {
	if !h.node.View.Online(h.node.View.Leader(g).Leader) {
		return 0
	}
	return peerlink.LeaderOf(h.node, g)
}

// coordinates reports whether this node coordinates a topic's table.
func (c *coordinator) coordinates(t *cluster.Topic) bool {
	standsIn := c.outages[t.StoredAs()].confirmed && peerlink.TableCoordinator(c.node, t) == c.node.Self()
	return standsIn || c.leads(t.Partitions[0].Group)
}

// standIn makes the metadata leader coordinate a table at once if partition 0 has no leader. A drain cannot wait for two
// outage checks.
func (c *coordinator) standIn(id kafka.TopicID) {
	im := c.image()
	if t := im.Stored(id); t != nil && c.leads(wal.MetaGroup) && c.leaderOf(t.Partitions[0].Group) == 0 {
		c.outages[id] = outage{subject: t.Name + "/0", confirmed: true}
		c.reconcile(im, id)
	}
}

// checkOutages reports the tables that have a leaderless partition, and takes over or hands back their coordination.
func (c *coordinator) checkOutages() {
	im, before := c.image(), c.outages
	c.outages = map[kafka.TopicID]outage{}
	if c.leads(wal.MetaGroup) {
		for _, t := range im.Topics {
			if id := t.StoredAs(); im.Tables[id] != nil || im.FillsTable(t) {
				c.noteOutage(im, t, before[id])
			}
		}
	}
	for _, id := range sortedIDs(before) {
		if c.outages[id].subject != before[id].subject || !im.FillsTable(im.Stored(id)) {
			c.node.Health.Conditions.Clear(health.TableStalled, before[id].subject)
		}
		c.requeue(id)
	}
}

func (c *coordinator) noteOutage(im *cluster.Image, t *cluster.Topic, before outage) {
	index := slices.IndexFunc(t.Partitions, func(p *cluster.Partition) bool { return c.leaderOf(p.Group) == 0 })
	if index < 0 {
		return
	}
	subject := fmt.Sprint(t.Name, "/", index)
	confirmed := subject == before.subject
	c.outages[t.StoredAs()] = outage{subject: subject, confirmed: confirmed}
	if confirmed && im.FillsTable(t) {
		c.node.Health.Conditions.Raise(health.TableStalled, health.Condition{Subject: subject,
			Problem: fmt.Sprintf("the table of %s gets no records of partition %d, which has no leader", t.Name, index),
			Advice:  "see the other findings; the partitions that have a leader go on"})
	}
}

// listStalled serves the call StalledTables.
func (c *coordinator) listStalled(_ extension.None, reply func([]kafka.TopicID, error)) {
	stalled := map[kafka.TopicID]bool{}
	for id, o := range c.outages {
		if o.confirmed && c.image().FillsTable(c.image().Stored(id)) {
			stalled[id] = true
		}
	}
	for id, d := range c.tables {
		if d.failing && c.now()-d.failingSince >= stalledAfter {
			stalled[id] = true
		}
	}
	reply(sortedIDs(stalled), nil)
}
