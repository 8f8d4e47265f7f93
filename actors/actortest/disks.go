package actortest

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs/memfs"
)

// Disks checks what the nodes' disks would hold if all of them lost power now. Only what is there is
// durable.
type Disks struct {
	Checked int // acknowledged records that were looked for
	Read    int // directories that were read
	Tiered  int // records that a directory had only in the object store

	c     *Cluster
	rand  *rand.Rand // decides what a power cut would leave
	confs map[wal.GroupID]members
	wiped []*memfs.Mem // what was durable on the disks that were removed
}

// members are the members that a group has since an index.
type members struct {
	index wal.Index
	conf  *raftpb.ConfState
}

// checkOneOutOf is the number of acknowledged batches per check of the disks, which reads all logs.
const checkOneOutOf = 256

// cutOneOutOf is the number of syncs of segment directories per check of what a power cut would leave.
const cutOneOutOf = 8

func newDisks(c *Cluster) *Disks {
	return &Disks{c: c, confs: map[wal.GroupID]members{}, rand: rand.New(rand.NewPCG(c.Seed, 0xd15c))}
}

// before is called before each disk operation of a node. While a directory has new names that are not
// synced, a power cut may leave any of them. So before some syncs it checks what a power cut would leave,
// without one.
func (d *Disks) before(n *Node, op, name string) {
	if op != "syncdir" || n.damaged() || !strings.HasPrefix(name, "data/segments/") || d.rand.IntN(cutOneOutOf) > 0 {
		return
	}
	disk := n.Disk.Crashed(d.rand, 0.5)
	if _, err := disk.Stat("data/format.json"); err != nil {
		return
	}
	d.Read++
	group, _ := strconv.ParseUint(path.Base(name), 10, 64)
	report, err := verify.Walk(disk, "data", func(g wal.GroupID) bool { return g == wal.GroupID(group) }, func(*wal.Birth) {}, func(*verify.Stored) {})
	if err != nil {
		d.c.Fail("the directory of node %d after a power cut at %s: %v", n.ID, name, err)
	} else if report.Damaged() {
		d.c.Fail("the directory of node %d is damaged after a power cut at %s: %v", n.ID, name, report.Problems)
	}
}

// reconfigured records the newest members of a group that any replica knows of.
func (d *Disks) reconfigured(g wal.GroupID, at wal.Index, conf *raftpb.ConfState) {
	if at > d.confs[g].index {
		d.confs[g] = members{at, conf}
	}
}

// copies is what a disk holds of some groups.
type copies struct {
	self    map[wal.GroupID]wal.ReplicaID
	began   map[wal.GroupID][]wal.ReplicaID // the initial voters of the group
	records map[wal.GroupID]map[int64]stored
}

type stored struct {
	value     string
	committed bool
}

// read returns what a power cut would leave on a node's disk. Damage fails the run, unless it was done on
// purpose.
func (d *Disks) read(n *Node, want func(wal.GroupID) bool) *copies {
	x := &copies{map[wal.GroupID]wal.ReplicaID{}, map[wal.GroupID][]wal.ReplicaID{}, map[wal.GroupID]map[int64]stored{}}
	disk := n.Disk.Stable()
	if _, err := disk.Stat("data/format.json"); err != nil {
		return x // it was never started, or has lost its disk
	}
	born := func(b *wal.Birth) {
		self := b.Self
		x.self[b.Group], x.began[b.Group] = self, b.Voters
	}
	report, err := verify.Walk(disk, "data", want, born, func(s *verify.Stored) {
		if !s.Intact {
			return
		}
		of := x.records[s.Group]
		if of == nil {
			of = map[int64]stored{}
			x.records[s.Group] = of
		}
		for r, err := range batch.Records(s.Data) {
			if err != nil {
				d.c.Fail("node %d holds a batch at offset %d of group %d that cannot be read: %v", n.ID, s.Base, s.Group, err)
				return
			}
			of[int64(r.Offset)] = stored{string(r.Key) + "=" + string(r.Value), s.Committed}
		}
	})
	if err != nil {
		d.c.Fail("the directory of node %d: %v", n.ID, err)
		return x
	}
	for g, self := range x.self {
		if self == 0 {
			x.self[g] = report.Format.Replica
		}
	}
	d.Read++
	d.tiered(n, report, x)
	if report.Damaged() && !n.damaged() {
		d.c.Fail("the directory of node %d is damaged, and nobody did it: %v", n.ID, report.Problems)
	}
	return x
}

// acknowledged looks for some of the records that were just acknowledged.
func (d *Disks) acknowledged(g wal.GroupID, offset int64, value string) {
	if g == 0 || d.c.Rand.IntN(checkOneOutOf) > 0 {
		return
	}
	d.Checked++
	var all []*copies
	for _, n := range d.c.Nodes {
		all = append(all, d.read(n, func(x wal.GroupID) bool { return x == g }))
	}
	d.durable(all, d.wipedHolders(g, offset, value), g, offset, value)
}

// wipe replaces the disk of a stopped node by an empty one.
func (d *Disks) wipe(n *Node) {
	d.wiped = append(d.wiped, n.Disk.Stable())
	n.Disk = memfs.NewMem()
}

// wipedHolders returns the replicas that had synced a record before their disk was removed. A retry of its batch is
// acknowledged because of that earlier quorum, and a removed disk never votes.
func (d *Disks) wipedHolders(g wal.GroupID, offset int64, value string) map[wal.ReplicaID]bool {
	holders := map[wal.ReplicaID]bool{}
	for _, disk := range d.wiped {
		var self wal.ReplicaID
		found := false
		report, err := verify.Walk(disk, "data", func(x wal.GroupID) bool { return x == g },
			func(b *wal.Birth) {
				if b.Group == g {
					self = b.Self
				}
			},
			func(s *verify.Stored) {
				if !s.Intact {
					return
				}
				for r, err := range batch.Records(s.Data) {
					found = found || err == nil && int64(r.Offset) == offset && string(r.Value) == value
				}
			})
		if err == nil && found {
			holders[cmp.Or(self, report.Format.Replica)] = true
		}
	}
	return holders
}

// durable checks that no quorum of a group's voters could elect a leader without a record. Of three voters,
// two must have it. holders are those known beforehand.
func (d *Disks) durable(all []*copies, holders map[wal.ReplicaID]bool, g wal.GroupID, offset int64, value string) {
	var began []wal.ReplicaID
	for i, x := range all {
		if r, ok := x.records[g][offset]; ok && r.value == "="+value {
			holders[x.self[g]] = true
		} else if ok && r.committed {
			d.c.Fail("offset %d of group %d was acknowledged for %q, and the disk of node %d has %q there", offset, g, value, d.c.Nodes[i].ID, r.value)
		}
		if x.began[g] != nil {
			began = x.began[g]
		}
	}
	conf := d.confs[g].conf
	if conf == nil {
		conf = &raftpb.ConfState{}
		for _, v := range began {
			conf.Voters = append(conf.Voters, uint64(v))
		}
	}
	enough := func(voters []uint64) bool {
		without := 0
		for _, v := range voters {
			if !holders[wal.ReplicaID(v)] {
				without++
			}
		}
		return without < len(voters)/2+1
	}
	if !enough(conf.Voters) && (len(conf.VotersOutgoing) == 0 || !enough(conf.VotersOutgoing)) {
		d.c.Fail("offset %d of group %d was acknowledged, and if the power failed now only the disks of replicas %v would have it, of voters %v", offset, g, slices.Sorted(maps.Keys(holders)), conf)
	}
}

// PowerCut crashes all nodes at once and checks what is left: no directory is damaged, acknowledged records
// are on a quorum, and replicas that know a record to be committed have the same one.
func (w *Workload) PowerCut() {
	d := w.c.Disks
	groups := make([]wal.GroupID, w.partitions)
	for p := range groups {
		groups[p], _ = w.committedEnd(int32(p))
	}
	for _, n := range w.c.Nodes {
		n.Crash()
	}
	var all []*copies
	same := map[wal.GroupID]map[int64]string{}
	for _, n := range w.c.Nodes {
		x := d.read(n, func(wal.GroupID) bool { return true })
		all = append(all, x)
		for _, g := range slices.Sorted(maps.Keys(x.records)) {
			if same[g] == nil {
				same[g] = map[int64]string{}
			}
			for o, r := range x.records[g] {
				if !r.committed {
					continue
				}
				if known, ok := same[g][o]; ok && known != r.value {
					w.c.Fail("node %d has %q at offset %d of group %d, another node %q", n.ID, r.value, o, g, known)
				}
				same[g][o] = r.value
			}
		}
	}
	for p, g := range groups {
		for _, o := range slices.Sorted(maps.Keys(w.acked[p])) {
			if w.c.Violation == nil {
				d.durable(all, map[wal.ReplicaID]bool{}, g, o, w.acked[p][o])
			}
		}
	}
}
