package actortest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Invariants checks what the replicas of all nodes do. A violation fails the run.
type Invariants struct {
	Elections   int // leaders, in all groups
	Applied     int // entries, on all replicas
	Compactions int // of segments, on all replicas

	c       *Cluster
	leaders map[groupTerm]wal.ReplicaID
	votes   map[ballot]wal.ReplicaID
	entries map[groupIndex]entryHash
	next    map[nodeGroup]wal.Index
	seed    maphash.Seed
	terms   map[promised]wal.Term
	images  map[imageAt]string
	members map[wal.GroupID]members  // of each group, as of the replica that has applied most
	views   map[*cluster.View]bool   // of nodes that have applied metadata since newest was updated
	revived map[wal.GroupID]wal.Term // of each group's latest unclean election
	newest  *cluster.Image           // the newest that any node ever had
}

type (
	promised struct {
		group   wal.GroupID
		replica wal.ReplicaID
		// leads tells elections from votes, whose terms may overlap: a vote is sent only when it is on
		// disk, and by then a majority without it may have elected the replica in a later term.
		leads bool
	}
	groupTerm struct {
		group wal.GroupID
		term  wal.Term
	}
	ballot struct {
		group   wal.GroupID
		term    wal.Term
		replica wal.ReplicaID
	}
	groupIndex struct {
		group wal.GroupID
		index wal.Index
		// era counts up with each unclean election or recovery, which replaces the end of the log.
		era wal.Term
	}
	imageAt struct {
		index          wal.Index
		recoveredBelow wal.ReplicaID
	}
	nodeGroup struct {
		node        int
		incarnation uint64 // of the node
		replica     uint64 // incarnation of the replica in it
		group       wal.GroupID
	}
	entryHash struct {
		term wal.Term
		hash uint64
	}
)

// eraTerms is the least number of terms that an unclean election skips.
const eraTerms = 100_000

// Watch begins to check a cluster:
//
//   - Election safety: a group has at most one leader per term, and a replica has one vote per term, even
//     across crashes.
//   - State machine safety: all replicas apply the same entry at an index of a group.
//   - A consumer reads only what a replica has applied (see Consumer), so nothing above the high watermark.
//   - A replica's term never decreases, not even across crashes. Along the log of a group, terms only rise.
//   - Nodes that have applied the metadata up to the same entry have the same metadata.
//   - The metadata name all members of a group as present, future or former voters. Otherwise a node might
//     delete data that a majority relies on.
//   - The entries in a node's memory stay within its budget.
//   - Order: a replica applies each entry once and in order. It skips only what it has copied from its
//     leader.
func Watch(c *Cluster) *Invariants {
	inv := &Invariants{c: c, leaders: map[groupTerm]wal.ReplicaID{}, votes: map[ballot]wal.ReplicaID{}, entries: map[groupIndex]entryHash{}, next: map[nodeGroup]wal.Index{}, seed: maphash.MakeSeed(),
		terms: map[promised]wal.Term{}, images: map[imageAt]string{}, members: map[wal.GroupID]members{}, views: map[*cluster.View]bool{}, newest: &cluster.Image{},
		revived: map[wal.GroupID]wal.Term{}}
	c.OnEvent = inv.event
	c.After(time.Second, inv.compareImages)
	return inv
}

func (inv *Invariants) event(n *Node, event any) {
	switch e := event.(type) {
	case *actors.Elected:
		inv.Elections++
		k := groupTerm{e.Group, e.Term}
		if other, ok := inv.leaders[k]; ok && other != e.Replica {
			inv.c.Fail("group %d has two leaders in term %d: %d and %d", e.Group, e.Term, other, e.Replica)
		}
		inv.leaders[k] = e.Replica
		inv.promised(promised{e.Group, e.Replica, true}, e.Term)
		inv.c.committedAt[k] = inv.c.committed[e.Group]
		if e.Term > inv.c.leads[e.Group].term {
			inv.c.leads[e.Group] = leading{n.ID, n.incarnation, e.Term}
		}
	case *actors.Voted:
		k := ballot{e.Group, e.Term, e.Replica}
		if other, ok := inv.votes[k]; ok && other != e.For {
			inv.c.Fail("group %d: replica %d votes for %d in term %d, and has voted for %d", e.Group, e.Replica, e.For, e.Term, other)
		}
		inv.votes[k] = e.For
		inv.promised(promised{e.Group, e.Replica, false}, e.Term)
	case *actors.Diverged:
		inv.c.Fail("group %d: node %d takes its leader for diverged", e.Group, n.ID)
	case *actors.Compacted:
		inv.Compactions++
	case *actors.Reconfigured:
		inv.c.Disks.reconfigured(e.Group, e.Index, e.Conf)
		if e.Index > inv.members[e.Group].index {
			inv.members[e.Group] = members{e.Index, e.Conf}
			inv.c.After(0, func() { inv.compareMembers(e.Group) })
		}
	case *actors.Applied:
		if v := n.View(); v != nil && e.Group == wal.MetaGroup {
			inv.views[v] = true
		}
		inv.applied(n, e)
		n.checkMemory()
	}
}

// promised checks that a replica that took part in a term takes part in no older one afterwards.
func (inv *Invariants) promised(r promised, term wal.Term) {
	if term < inv.terms[r] {
		inv.c.Fail("group %d: replica %d takes part in term %d, and was in term %d before", r.group, r.replica, term, inv.terms[r])
	}
	inv.terms[r] = term
}

// compareImages checks that nodes that have applied the same metadata entries have the same metadata.
func (inv *Invariants) compareImages() {
	if inv.c.OnEvent == nil { // a test has ended the watch
		return
	}
	inv.c.After(time.Second, inv.compareImages)
	for _, g := range slices.Sorted(maps.Keys(inv.members)) {
		inv.compareMembers(g)
	}
	for _, n := range inv.c.Nodes {
		v := n.View()
		if v == nil || v.Image() == nil {
			continue
		}
		im := v.Image()
		b, err := json.Marshal([]any{im.Nodes, im.Topics, im.BrokerConfigs, im.GroupConfigs, im.ClientMetrics, im.NextGroup, im.NextReplica, im.NextProducer, im.MetaVoters, im.Retired})
		if err != nil {
			inv.c.Fail("the metadata of node %d: %v", n.ID, err)
			return
		}
		if known, ok := inv.images[imageAt{im.Index, im.RecoveredBelow}]; ok && known != string(b) {
			inv.c.Fail("node %d has other metadata at entry %d than was seen before:\n%s\n%s", n.ID, im.Index, b, known)
			return
		}
		inv.images[imageAt{im.Index, im.RecoveredBelow}] = string(b)
	}
}

// compareMembers checks that the newest metadata name all members of a group.
func (inv *Invariants) compareMembers(g wal.GroupID) {
	for v := range inv.views {
		if im := v.Image(); cmp.Or(cmp.Compare(im.RecoveredBelow, inv.newest.RecoveredBelow),
			cmp.Compare(im.Index, inv.newest.Index)) > 0 {
			inv.newest = im
		}
	}
	clear(inv.views)
	ref, ok := inv.newest.ByGroup[g]
	if !ok { // deleted, or __meta
		return
	}
	p := ref.Partition
	named, conf := slices.Concat(p.Voters, p.TargetVoters, p.Former), inv.members[g].conf
	for _, v := range slices.Concat(conf.GetVoters(), conf.GetVotersOutgoing(), conf.GetLearners(), conf.GetLearnersNext()) {
		lost := p.Revival != nil && wal.ReplicaID(v).Generation() < p.Revival.Generation // it may be a lost log's member
		if !lost && !slices.Contains(named, wal.ReplicaID(v)) {
			inv.c.Fail("group %d has member %d, and the metadata name %v for the partition: its members are %v", g, v, named, conf)
		}
	}
}

// Misplaced returns which replica runs where it should not, or does not run where it should, or "" if there
// is none.
func (c *Cluster) Misplaced() string {
	for _, n := range c.Nodes {
		v := n.View()
		if v == nil || v.Image() == nil {
			return fmt.Sprintf("node %d is not there", n.ID)
		}
		for g, p := range v.Image().ByGroup {
			runs, should := v.Replica(g) != nil, slices.Contains(append(slices.Clone(p.Partition.Replicas), p.Partition.Target...), kafka.NodeID(n.ID))
			if runs != should {
				return fmt.Sprintf("node %d runs a replica of group %d: %v, and should: %v", n.ID, g, runs, should)
			}
		}
	}
	return ""
}

func (inv *Invariants) applied(n *Node, a *actors.Applied) {
	at := nodeGroup{n.ID, n.incarnation, a.Incarnation, a.Group}
	if v := n.View(); v != nil {
		if p := v.Image().ByGroup[a.Group].Partition; p != nil && p.Revival != nil {
			inv.revived[a.Group] = max(inv.revived[a.Group], p.Revival.Term)
		}
	}
	for _, e := range a.Entries {
		inv.Applied++
		if want := inv.next[at]; want != 0 && e.Index < want {
			inv.c.Fail("node %d applies entry %d of group %d, it should come after %d", n.ID, e.Index, a.Group, want-1)
		}
		inv.next[at] = e.Index + 1
		k, h := groupIndex{a.Group, e.Index, e.Term / eraTerms}, entryHash{e.Term, maphash.Bytes(inv.seed, e.Data)}
		// A survivor commits the end of its log, which the lost majority may have replaced in a later term.
		forced := e.Term < inv.revived[a.Group]
		if known, ok := inv.entries[k]; ok && known != h && (!forced || known.term == e.Term) {
			inv.c.Fail("node %d applies another entry %d of group %d than was applied before (terms %d and %d)", n.ID, e.Index, a.Group, e.Term, known.term)
		}
		inv.entries[k] = h
		if before, ok := inv.entries[groupIndex{a.Group, e.Index - 1, k.era}]; ok && !forced && before.term > e.Term {
			inv.c.Fail("group %d: entry %d is of term %d, the one before it of term %d", a.Group, e.Index, e.Term, before.term)
		}
		if b, ok := batch.ParseHeader(e.Data); ok && a.Group != wal.MetaGroup && e.Data[0] == 0 {
			inv.c.committed[a.Group] = max(inv.c.committed[a.Group], int64(b.NextOffset()))
		}
	}
}
