package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"syscall"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/wal"
)

// groupSubject is the subject of conditions about a stored replica that does not run.
func groupSubject(g wal.GroupID) string { return fmt.Sprint("group ", g) }

// setAsideOrphans moves away the segments that the log does not account for. A manifest has no topic id, so their topic
// is unknown, and a later Raft group with the same id must not pick them up. im is nil in a blank directory.
func setAsideOrphans(o Options, st *opened, im *cluster.Image) error {
	fsys, dir := o.Env.FS, o.Settings.DataDir
	stored, err := st.segments.Stored()
	if err != nil {
		return err
	}
	var orphans []wal.GroupID
	for _, g := range stored {
		if log := st.recovery.Groups[g]; (log != nil && log.Birth != nil) || st.recovery.Dropped[g] {
			continue
		}
		if im != nil {
			switch p := im.ByGroup[g].Partition; {
			case p == nil:
			case p.Seed != nil: // an interrupted restore, which can be downloaded again
				continue
			case p.ReplicaOf(st.dir.Format.Replica) != 0 && !st.recovery.Proven:
				return &wal.CorruptionError{File: path.Join(dir, "wal"), Offset: -1, What: fmt.Sprintf(
					"a file is missing: %s-%d has segments, but is not in the log", im.ByGroup[g].Topic.Name, p.Index)}
			}
		}
		orphans = append(orphans, g)
	}
	for _, g := range orphans {
		to, err := wal.NextAside(fsys, dir)
		if err != nil {
			return err
		}
		if err := st.segments.SetAside(g, to); err != nil {
			return fmt.Errorf("setting the segments of group %d aside: %w", g, err)
		}
		o.Env.Log.Warn("set aside segments that belong to no known replica", "raft_group", uint64(g), "directory", to)
	}
	return nil
}

// asideRecheck is how soon a condition ends after the operator has deleted its directory.
const asideRecheck = 5 * time.Second

// reportAside raises a condition for each subdirectory with data that was set aside, for as long as it exists.
func reportAside(n *actors.Node) {
	names, _ := n.Env.FS.List(n.DataDir) // the start has just read it
	for _, name := range names {
		if !strings.HasPrefix(name, wal.AsidePrefix) && !strings.HasPrefix(name, wal.RolledBackPrefix) {
			continue
		}
		reportDirectory(n, path.Join(n.DataDir, name))
	}
}

// reportDirectory raises conditions for a set-aside directory and for the repair's loss report in it. If the repair may
// have brought back older configs, retention and compaction are paused until the report is deleted.
func reportDirectory(n *actors.Node, dir string) {
	report := path.Join(dir, wal.LossReportName)
	aside := health.Condition{Subject: dir, Problem: dir + " holds data that this node no longer uses"}
	loss := health.Condition{Subject: report, Problem: "a repair has given up data; " + report + " lists it"}
	export := remedy.Advise("%s exports records from it", remedy.Export.With(dir))
	offerMove := func() {
		raiseWhileExists(n, health.DataSetAside, aside.Advise("%s; %s, and keep it until you know that no records are missing",
			export, remedy.MoveSetAside.With(dir)), func() {})
	}
	if !pausesRetention(n, report) {
		offerMove()
		raiseWhileExists(n, health.DataLost, loss.Advise("restore or produce again what is listed, then %s",
			remedy.AcknowledgeLoss.With(report)), func() {})
		return
	}
	resume := n.PauseRetention()
	n.Health.Conditions.Raise(health.DataSetAside, aside.Advise("%s; leave it in place for now: moving its %s ends the "+
		"pause of retention, which may delete records", export, wal.LossReportName))
	loss.Problem += "; retention and compaction are paused"
	raiseWhileExists(n, health.DataLost, loss.Advise("restore or produce again what is listed; %s",
		remedy.EndRepairPause(fmt.Sprint(n.View.NodeID), report)), func() {
		n.Env.Log.Warn("repair report removed; it no longer pauses retention", "file", report)
		resume()
		offerMove()
	})
}

// pausesRetention reports whether a repair's report asks for a pause, or exists and cannot be read.
func pausesRetention(n *actors.Node, report string) bool {
	text, err := wal.ReadFile(n.Env.FS, report)
	if err != nil {
		return !isAbsent(err)
	}
	return len(text) == 0 || strings.Contains(string(text), wal.RetentionPausedLine)
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// raiseWhileExists keeps a condition raised until the file that is its subject is deleted, and then calls gone. It checks
// on a timer, since the broker must not wait for the disk.
func raiseWhileExists(n *actors.Node, kind health.Kind, c health.Condition, gone func()) {
	if _, err := n.Env.FS.Stat(c.Subject); isAbsent(err) {
		gone()
		n.Health.Conditions.Clear(kind, c.Subject)
		return
	}
	n.Health.Conditions.Raise(kind, c)
	n.Env.Clock.After(asideRecheck, func() { raiseWhileExists(n, kind, c, gone) })
}
