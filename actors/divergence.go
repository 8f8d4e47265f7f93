package actors

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"chronik/actors/health"
	"chronik/actors/health/remedy"
	"chronik/wal"
)

// divergedFile names the empty file that marks a diverged replica, by its group and commit index.
const divergedFile = "diverged-%d-%d"

// markRetry is the delay after a failure to write or remove a mark.
const markRetry = 5 * time.Second

// Divergences is the set of replicas that may have the last copy of committed entries. It outlasts restarts, because
// the evidence does not: the leader's retention deletes it, and a reassigned replica hears from no leader.
// Any goroutine may use it.
type Divergences struct {
	node  *Node
	marks sync.Map   // wal.GroupID -> divergenceMark
	disk  sync.Mutex // orders the changes of files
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
	n.Env.Clock.After(0, func() { d.store(g, commit) })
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
		d.node.Env.Clock.After(0, func() { d.store(g, m.commit) })
	}
}

// store makes a mark's file agree with the set. Actors run it on a timer, since they must not wait for the disk.
func (d *Divergences) store(g wal.GroupID, commit wal.Index) {
	d.disk.Lock()
	defer d.disk.Unlock()
	n, file := d.node, fmt.Sprintf(divergedFile, g, commit)
	var err error
	if marked, ok := d.Commit(g); ok && marked == commit {
		err = wal.ReplaceFile(n.Env.FS, n.DataDir, file, nil)
	} else {
		err = n.Env.FS.Remove(path.Join(n.DataDir, file))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.Env.Log.Warn("cannot update the mark of a diverged replica; retrying", "file", file, "error", err)
		n.Env.Clock.After(markRetry, func() { d.store(g, commit) })
	}
}
