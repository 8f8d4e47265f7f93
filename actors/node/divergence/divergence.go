// Package divergence keeps a node's marks of replicas that have committed entries which their leader lacks, and of
// members that object to a metadata leader. Each mark is an empty file in the data directory.
package divergence

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"chronik/actors/env"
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

// Set is the set of replicas that may have the last copy of committed entries. It outlasts restarts, because
// the evidence does not: the leader's retention deletes it, and a reassigned replica hears from no leader.
// Any goroutine may use it.
type Set struct {
	env        *env.Env
	dir        string
	conditions *health.Conditions

	marks sync.Map   // wal.GroupID -> mark
	disk  sync.Mutex // orders the changes of files

	objectors sync.Map // of wal.ReplicaID
}

type mark struct {
	name   string
	commit wal.Index
}

// NewSet returns an empty set for a data directory.
func NewSet(e *env.Env, dir string, conditions *health.Conditions) *Set {
	return &Set{env: e, dir: dir, conditions: conditions}
}

// Load reads the marks of the stored replicas, and removes the others.
func (d *Set) Load(stored map[wal.GroupID]*wal.GroupState) error {
	files, err := d.env.FS.List(d.dir)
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
func (d *Set) Commit(g wal.GroupID) (_ wal.Index, diverged bool) {
	m, ok := d.marks.Load(g)
	if !ok {
		return 0, false
	}
	return m.(mark).commit, true
}

// Has reports whether a replica has diverged.
func (d *Set) Has(g wal.GroupID) bool {
	_, ok := d.marks.Load(g)
	return ok
}

// Names returns the sorted names of the diverged replicas' partitions.
func (d *Set) Names() (names []string) {
	for _, m := range d.marks.Range {
		names = append(names, m.(mark).name)
	}
	slices.Sort(names)
	return names
}

// Add marks and reports a replica.
func (d *Set) Add(g wal.GroupID, name string, commit wal.Index) {
	if _, known := d.marks.LoadOrStore(g, mark{name, commit}); known {
		return
	}
	d.store(g, commit)
	if g == wal.MetaGroup { // package metadata reports it
		return
	}
	c := health.Condition{Subject: name,
		Problem: name + " has committed entries that its leader lacks, because another node was rolled back; " +
			"this replica keeps them and does not follow",
	}.Advise("stop this node, move %s aside, and start the node with an empty directory; then export the missing "+
		"records from the old one with %s", d.dir, remedy.Export.With())
	d.conditions.Raise(health.ReplicaDiverged, c)
	d.env.Log.Error("replica has diverged from its leader", "partition", name, "advice", c.Advice)
}

// Remove clears the mark of a replica that commits further entries, or whose topic is deleted.
func (d *Set) Remove(g wal.GroupID) {
	if found, ok := d.marks.LoadAndDelete(g); ok {
		m := found.(mark)
		d.conditions.Clear(health.ReplicaDiverged, m.name)
		d.store(g, m.commit)
	}
}

func (d *Set) store(g wal.GroupID, commit wal.Index) {
	d.storeMark(fmt.Sprintf(divergedFile, g, commit), func() bool {
		marked, ok := d.Commit(g)
		return ok && marked == commit
	})
}

// storeMark creates or removes an empty file in the data directory, depending on wanted. It does so on a timer, since
// actors must not wait for the disk.
func (d *Set) storeMark(file string, wanted func() bool) {
	d.env.Clock.After(0, func() { d.writeMark(file, wanted) })
}

func (d *Set) writeMark(file string, wanted func() bool) {
	d.disk.Lock()
	defer d.disk.Unlock()
	var err error
	if wanted() {
		err = wal.ReplaceFile(d.env.FS, d.dir, file, nil)
	} else {
		err = d.env.FS.Remove(path.Join(d.dir, file))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.env.Log.Warn("cannot update the mark of a divergence; retrying", "file", file, "error", err)
		d.env.Clock.After(markRetry, func() { d.writeMark(file, wanted) })
	}
}

// Objectors is the stored set of members that have objected to a metadata leader, and have not agreed with one since.
// It is not in the metadata log: an entry would be a change that the objector's side lacks.
type Objectors struct{ d *Set }

// Objectors returns the node's set.
func (d *Set) Objectors() Objectors { return Objectors{d} }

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

// Remove clears the mark of a member that agrees with the leader again, or has left the cluster.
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
