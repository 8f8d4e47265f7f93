package actors

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/wal"
)

// divergedFile names the empty file that marks a diverged replica, by its group and commit index.
const divergedFile = "diverged-%d-%d"

// objectorFile names the one that marks a member of Objectors, by its registration number.
const objectorFile = "objector-%d"

// markRetry is the delay after a failure to write or remove a mark.
const markRetry = 5 * time.Second

// Divergences is the set of replicas that may have the last copy of committed entries. It outlasts restarts, because
// the evidence does not: the leader's retention deletes it, and a reassigned replica hears from no leader.
// Any goroutine may use it.
type Divergences struct {
	node  *Node
	marks sync.Map   // wal.GroupID -> divergenceMark
	disk  sync.Mutex // orders the changes of files

	objectors sync.Map // of wal.ReplicaID
}

type divergenceMark struct {
	name   string
	commit wal.Index
}

// Divergences returns the node's set.
func (n *Node) Divergences() *Divergences {
	if n.divergences.Load() == nil {
		n.divergences.CompareAndSwap(nil, &Divergences{node: n})
	}
	return n.divergences.Load()
}

// Load reads the marks of the stored replicas, and removes the others.
func (d *Divergences) Load(stored map[wal.GroupID]*wal.GroupState) error {
	files, err := d.node.Env.FS.List(d.node.DataDir)
	for _, file := range files {
		var r wal.ReplicaID
		if _, err := fmt.Sscanf(file, objectorFile, &r); err == nil && file == fmt.Sprintf(objectorFile, r) {
			d.objectors.Store(r, true)
		}
		var g wal.GroupID
		var commit wal.Index
		if _, err := fmt.Sscanf(file, divergedFile, &g, &commit); err != nil || file != fmt.Sprintf(divergedFile, g, commit) {
			continue
		}
		if s := stored[g]; s != nil && s.Birth != nil && s.HardState.Commit <= commit {
			d.Add(g, s.Birth.Name, commit)
		} else {
			d.store(g, commit)
		}
	}
	return err
}

// Commit returns a replica's commit index at the time it diverged.
func (d *Divergences) Commit(g wal.GroupID) (_ wal.Index, diverged bool) {
	m, ok := d.marks.Load(g)
	if !ok {
		return 0, false
	}
	return m.(divergenceMark).commit, true
}

// Has reports whether a replica has diverged.
func (d *Divergences) Has(g wal.GroupID) bool {
	_, ok := d.marks.Load(g)
	return ok
}

// Names returns the sorted names of the diverged replicas' partitions.
func (d *Divergences) Names() (names []string) {
	for _, m := range d.marks.Range {
		names = append(names, m.(divergenceMark).name)
	}
	slices.Sort(names)
	return names
}

// Add marks and reports a replica.
func (d *Divergences) Add(g wal.GroupID, name string, commit wal.Index) {
	if _, known := d.marks.LoadOrStore(g, divergenceMark{name, commit}); known {
		return
	}
	n := d.node
	d.store(g, commit)
	if g == wal.MetaGroup { // package metadata reports it
		return
	}
	c := health.Condition{Subject: name,
		Problem: name + " has committed entries that its leader lacks, because another node was rolled back; " +
			"this replica keeps them and does not follow",
	}.Advise("stop this node, move %s aside, and start the node with an empty directory; then export the missing "+
		"records from the old one with %s", n.DataDir, remedy.Export.With())
	n.Health.Conditions.Raise(health.ReplicaDiverged, c)
	n.Env.Log.Error("replica has diverged from its leader", "partition", name, "advice", c.Advice)
}

// Remove is for a replica that commits further entries, or whose topic is deleted.
func (d *Divergences) Remove(g wal.GroupID) {
	if found, ok := d.marks.LoadAndDelete(g); ok {
		m := found.(divergenceMark)
		d.node.Health.Conditions.Clear(health.ReplicaDiverged, m.name)
		d.store(g, m.commit)
	}
}

func (d *Divergences) store(g wal.GroupID, commit wal.Index) {
	d.storeMark(fmt.Sprintf(divergedFile, g, commit), func() bool {
		marked, ok := d.Commit(g)
		return ok && marked == commit
	})
}

// storeMark has an empty file in the data directory exist if, and only if, it is wanted. That happens on a timer, since
// actors must not wait for the disk.
func (d *Divergences) storeMark(file string, wanted func() bool) {
	d.node.Env.Clock.After(0, func() { d.writeMark(file, wanted) })
}

func (d *Divergences) writeMark(file string, wanted func() bool) {
	d.disk.Lock()
	defer d.disk.Unlock()
	n := d.node
	var err error
	if wanted() {
		err = wal.ReplaceFile(n.Env.FS, n.DataDir, file, nil)
	} else {
		err = n.Env.FS.Remove(path.Join(n.DataDir, file))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.Env.Log.Warn("cannot update the mark of a divergence; retrying", "file", file, "error", err)
		n.Env.Clock.After(markRetry, func() { d.writeMark(file, wanted) })
	}
}

// Objectors is the stored set of members that have objected to a metadata leader, and have not agreed with one since.
// It is not in the metadata log: an entry would be a change that the objector's side lacks.
type Objectors struct{ d *Divergences }

// Objectors returns the node's set.
func (d *Divergences) Objectors() Objectors { return Objectors{d} }

// List returns the sorted registration numbers.
func (o Objectors) List() (sorted []wal.ReplicaID) {
	for r := range o.d.objectors.Range {
		sorted = append(sorted, r.(wal.ReplicaID))
	}
	slices.Sort(sorted)
	return sorted
}

// Add marks a member.
func (o Objectors) Add(r wal.ReplicaID) {
	if _, known := o.d.objectors.LoadOrStore(r, true); !known {
		o.store(r)
	}
}

// Remove is for a member that agrees, or has left.
func (o Objectors) Remove(r wal.ReplicaID) {
	if _, known := o.d.objectors.LoadAndDelete(r); known {
		o.store(r)
	}
}

func (o Objectors) store(r wal.ReplicaID) {
	o.d.storeMark(fmt.Sprintf(objectorFile, r), func() bool {
		_, ok := o.d.objectors.Load(r)
		return ok
	})
}
