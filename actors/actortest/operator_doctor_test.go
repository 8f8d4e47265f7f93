//go:build e2e

package actortest

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/actors/autopilot/availability"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/wal/tier"
	"chronik/wal/vfs/memfs"
)

// conditions returns doctor's findings of some kinds, or of all.
func (s *site) conditions(kinds ...health.Kind) (all []health.Condition) {
	for _, r := range s.reports() {
		for _, active := range r.Conditions {
			wanted := slices.ContainsFunc(kinds, func(k health.Kind) bool { return k.Info().Name == active.Kind })
			if wanted || len(kinds) == 0 {
				all = append(all, active.First...)
			}
		}
	}
	return all
}

// obeyDoctor follows the remedies of all findings, the destructive ones too. That is no consent: the model keeps every
// record that was readable, so advice that costs one fails the run.
func (o *operator) obeyDoctor() (followed bool) {
	s := o.owner()
	s.awaitRedundancy()
	s.c.RunFor(2 * time.Second)
	cured := []health.Kind{health.SettingsDiffer, health.ClockSkewed, health.RetentionPaused, health.Maintenance}
	for range 3 {
		for _, c := range s.conditions() {
			for _, r := range c.Remedies {
				if o.follow(r) {
					followed = true
				}
			}
		}
		if len(s.conditions(cured...)) == 0 {
			return followed
		}
		s.c.RunFor(5 * time.Second)
	}
	o.t.Fatalf("findings remain after their remedies: %+v", s.conditions(cured...))
	return followed
}

// follow takes a step literally. It declines those that are actions of their own, or that depend on the operator's wishes.
func (o *operator) follow(r remedy.Remedy) bool {
	s := o.owner()
	number := func(i int) int {
		n, err := strconv.Atoi(r.Args[i])
		o.must(err)
		return n
	}
	node := func() *Node { return s.c.Nodes[number(0)-1] }
	o.t.Log("    advised:", r)
	switch {
	case r.Is(remedy.AlignSetting), r.Is(remedy.KeepSetting):
		for _, n := range s.c.Nodes {
			if hasStrayFile(n) {
				useCommonFile(n)
				s.restart(n)
			}
		}
	case r.Is(remedy.SyncClock):
		node().Skew = 0
		s.restart(node())
	case r.Is(remedy.ConfirmExpiry) && slices.ContainsFunc(s.c.Nodes, hasStrayFile): // their own values are not intended
		return false
	case r.Is(remedy.ConfirmExpiry): // it follows the advice to correct the files or the clock
		for _, n := range s.c.Nodes {
			s.changeNode(n, message.SetNodeState{Confirm: r.Args[0]}, func(*cluster.Node) bool { return true })
		}
	case r.Is(remedy.EndMaintenance):
		s.setMaintenance(node(), false)
	case r.Is(remedy.ReplaceDisk):
		node().Disk = memfs.NewMem()
		node().Return()
		s.c.RunFor(5 * time.Second)
	case r.Is(remedy.RemoveDeadNode):
		s.changeNode(node(), message.SetNodeState{Removing: new(true), Force: true}, func(row *cluster.Node) bool { return row == nil })
	case r.Is(remedy.Trim) && s.topics[r.Args[0]] != nil: // a finding outlasts its topic by a few seconds
		s.RestartAll() // a cache may still serve the records of a missing object
		o.checkTopic(s, r.Args[0])
		s.Trim(r.Args[0], int64(number(2)))
	case r.Is(remedy.PublishTables):
		s.publishTables()
	case r.Is(remedy.ReplaceEntry):
		s.RunningBroker().ask(o.t, message.CmdPublishTables, message.PublishTables{Store: s.url(), Topic: r.Args[0], Replace: true})
	case r.Is(remedy.DeleteObject):
		o.deleteObjects(func(key string) bool { return key == r.Args[0] })
	case r.Is(remedy.DeleteObjects):
		o.deleteObjects(func(key string) bool { return strings.HasPrefix(key, r.Args[0]) })
	default:
		return false
	}
	o.counts[r.Name]++
	return true
}

func (o *operator) deleteObjects(named func(key string) bool) {
	s := o.owner()
	for _, key := range s.keys(s.url()) {
		if named(key) {
			o.must(o.stores.At(s.url()).Delete(o.t.Context(), key))
			k, _ := tier.ParseKey(key)
			o.noteMissing(k)
		}
	}
}

func (s *site) restart(n *Node) {
	n.Crash()
	n.Start()
	s.awaitRedundancy()
}

// changeNode repeats a command until the node's registration, or nil, shows its effect.
func (s *site) changeNode(n *Node, c message.SetNodeState, done func(*cluster.Node) bool) {
	c.Nodes = []kafka.NodeID{kafka.NodeID(n.ID)}
	s.Await("a change of the node's state", func() bool {
		s.RunningBroker().ask(s.t, message.CmdSetNodeState, c)
		s.c.RunFor(500 * time.Millisecond)
		return done(s.Newest().Nodes[c.Nodes[0]])
	})
}

func (s *site) setMaintenance(n *Node, on bool) {
	s.changeNode(n, message.SetNodeState{Maintenance: &on}, func(row *cluster.Node) bool { return row.Maintenance == on })
}

// loseNode destroys a node, perhaps in maintenance, and takes one of doctor's ways out. None may lower redundancy.
func (o *operator) loseNode() bool {
	s := o.owner()
	n := oneOf(o.rand, s.c.Nodes...)
	if s.hasSingleReplicas() || s.isOnlyController(n) {
		return false
	}
	s.awaitRedundancy()
	s.setMaintenance(n, o.rand.IntN(2) == 0)
	n.Leave()
	s.c.RunFor(5 * time.Second)
	id := kafka.NodeID(n.ID)
	advice := availability.Examine(s.RunningBroker().View()).Nodes[id]
	if len(advice.Remedies) == 0 {
		o.t.Fatalf("doctor has no remedy for node %d", id)
	}
	if r, ok := remedy.Find(advice.Remedies, remedy.EndMaintenance); ok {
		o.follow(r)
	}
	last := advice.Remedies[len(advice.Remedies)-1] // the most drastic
	if s.Newest().Nodes[id].Maintenance || !o.follow(last) {
		o.t.Fatalf("the advice does not heal node %d: %s", id, advice)
	}
	if !n.Alive() {
		if s.hasSingleReplicas() {
			o.t.Fatalf("partitions have lost a replica by the advice: %s", advice)
		}
		o.checkSite(s)
		s.join(n)
	}
	s.awaitRedundancy()
	return true
}

func (o *operator) loseControllers() bool {
	s := o.owner()
	if len(s.controllers()) == 0 || len(o.sites) > 1 {
		return false
	}
	s.awaitRedundancy()
	for _, n := range s.controllers() {
		n.Leave()
	}
	o.write(s)
	s.c.RunFor(3 * time.Second)
	o.replaceControllers(availability.Examine(s.RunningBroker().View()).Quorum.Remedies)
	return true
}

// replaceControllers recovers the metadata on the broker that has most of them. No record may be lost.
func (o *operator) replaceControllers(advised []remedy.Remedy) {
	s := o.owner()
	if _, ok := remedy.Find(advised, remedy.RecoverQuorum); !ok {
		o.t.Fatalf("doctor does not advise keeping the brokers: %v", advised)
	}
	for _, n := range s.controllers() {
		n.Leave()
	}
	if s.c.OnEvent == nil {
		Watch(s.c)
	}
	newest := s.Newest().Index
	behind := func(n *Node) bool { return n.View().Image().Index < newest }
	oneOf(o.rand, slices.DeleteFunc(s.c.brokers(), behind)...).recoverQuorum(o.t)
	for _, n := range s.controllers() {
		n.Disk = memfs.NewMem()
		n.Return()
	}
	s.c.RunFor(announceTime)
	s.awaitRedundancy()
	o.claimPrefix()
	s.Await("one history", func() bool { return !s.HasCondition(health.MetadataDiverged) })
}
