package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"chronik/actors/env"
	"chronik/actors/metadata"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs"
)

// A directory that has lost acknowledged entries must never vote again. It is replaced in three steps, each of which
// survives a crash:
//
//  1. The replica that notices creates the subdirectory rejoinName, and the node restarts.
//  2. While that exists, the node runs in it as a blank node, and its old data is untouched. The metadata leader
//     admits it as it does a wiped node: once every partition has a majority without the old directory. The node
//     restarts again.
//  3. The start moves the old data aside, and gives the directory the new identity.

const (
	rejoinName   = "rejoining"
	rejoinedName = "rejoining.done"
	formatName   = "format.json"
)

// rollback restarts the node between the steps of replacing a rolled-back data directory.
type rollback struct {
	env         *env.Env
	dir         string
	restartNode func() // Options.Restart
}

// rolledBack implements Node.RolledBack. Any actor may call it.
func (r *rollback) rolledBack(what string) {
	if err := RequestRejoin(r.env.FS, r.dir); err != nil {
		r.env.Fatal(fmt.Sprintf("FATAL: %s; cannot prepare to rejoin: %v. Start the node with an empty data "+
			"directory", what, err))
		return
	}
	r.env.Log.Error("data directory was rolled back; rejoining the cluster as a new member", "error", what)
	r.restart(what)
}

func (r *rollback) restart(why string) {
	if r.restartNode != nil {
		r.restartNode()
	}
	r.env.Fatal("FATAL: " + why + ". Start the node again to rejoin the cluster")
}

// resumeRejoin continues the replacement of a rolled-back directory, if one is under way. It returns the options
// to start with.
func resumeRejoin(o Options) (Options, error) {
	fsys, dir := o.Env.FS, o.Settings.DataDir
	names, _ := fsys.List(dir) // wal.OpenDir reports an unusable directory
	if slices.Contains(names, rejoinedName) {
		if err := fsys.RemoveAll(path.Join(dir, rejoinedName)); err != nil {
			return o, err
		}
	}
	if !slices.Contains(names, rejoinName) || !slices.Contains(names, formatName) ||
		o.Settings.Mode != config.RaftCluster {
		return o, nil
	}
	outer, err := wal.OpenDir(fsys, dir, o.Settings.NodeID, wal.DirectoryID{})
	if err != nil {
		return o, err
	}
	defer func() { _ = outer.Close() }()
	inner, err := openRejoin(o, outer.Format.NodeID)
	if err != nil {
		return o, err
	}
	defer func() { _ = inner.Close() }()
	if inner.Format.ClusterID == "" {
		o.Env.Log.Warn("data directory was rolled back; keeping its data until the cluster admits this node as a "+
			"new member", "directory", dir)
		s := *o.Settings
		s.DataDir, s.Bootstrap = path.Join(dir, rejoinName), false
		o.Settings, o.rejoins = &s, true
		return o, nil
	}
	aside := path.Join(dir, wal.RolledBackName(inner.Format.Directory))
	if err := replaceIdentity(fsys, dir, aside, outer, inner.Format); err != nil {
		return o, fmt.Errorf("setting rolled-back data aside: %w", err)
	}
	o.Env.Log.Warn("rolled-back data was set aside; delete it once this node has caught up", "directory", aside)
	return o, nil
}

// openRejoin opens the subdirectory rejoinName. It holds no records and has never voted, so a corrupt one is emptied,
// and the node asks for admission again.
func openRejoin(o Options, node int32) (*wal.Dir, error) {
	fsys, dir := o.Env.FS, path.Join(o.Settings.DataDir, rejoinName)
	d, err := wal.OpenDir(fsys, dir, node, randomID(o.Env.Rand))
	if err == nil {
		err = checkRejoin(fsys, dir, d.Format)
		if err == nil {
			return d, nil
		}
		_ = d.Close()
	}
	var corrupt *wal.CorruptionError
	if !errors.As(err, &corrupt) && !errors.Is(err, wal.ErrMissingFile) && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	o.Env.Log.Warn("discarding a corrupt attempt to rejoin", "error", err)
	names, err := fsys.List(dir) // the directory itself stays: it keeps the old data from voting
	for _, name := range names {
		err = errors.Join(err, fsys.RemoveAll(path.Join(dir, name)))
	}
	if err != nil {
		return nil, err
	}
	return wal.OpenDir(fsys, dir, node, randomID(o.Env.Rand))
}

// checkRejoin verifies what the next step needs: the snapshot of an admitted node, or the log of a blank one.
func checkRejoin(fsys vfs.FS, dir string, f wal.Format) error {
	if f.ClusterID != "" {
		_, err := metadata.Load(fsys, dir)
		return err
	}
	_, log := wal.Read(fsys, path.Join(dir, "wal"), wal.OwnerOf(fsys, dir, f), nil)
	_, snapshot := metadata.Load(fsys, dir)
	return errors.Join(slices.DeleteFunc([]error{log, snapshot}, func(e error) bool { return errors.Is(e, fs.ErrNotExist) })...)
}

// RequestRejoin makes a directory rejoin its cluster as a new member at the next start.
func RequestRejoin(fsys vfs.FS, dir string) error { return fsys.MkdirAll(path.Join(dir, rejoinName)) }

// Rejoining reports whether a directory may be waiting to rejoin its cluster as a new member.
func Rejoining(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, rejoinName))
	return !errors.Is(err, fs.ErrNotExist)
}

// CancelRejoin makes a rolled-back directory start with its own data again. It is for a recovery, after which there
// is no cluster to rejoin.
func CancelRejoin(fsys vfs.FS, dir string) error {
	done := path.Join(dir, rejoinedName) // the next start deletes it
	if err := fsys.RemoveAll(done); err != nil {
		return err
	}
	if err := fsys.Rename(path.Join(dir, rejoinName), done); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fsys.SyncDir(dir)
}

// replaceIdentity moves a directory's data to aside, and gives it the snapshot and format from its subdirectory
// rejoinName. It can be repeated after a crash at any point.
func replaceIdentity(fsys vfs.FS, dir, aside string, d *wal.Dir, f wal.Format) error {
	if d.Format.Directory != f.Directory {
		if err := setAside(fsys, dir, aside); err != nil {
			return err
		}
		if err := copyFile(fsys, path.Join(dir, rejoinName), dir, metadata.SnapshotName); err != nil {
			return err
		}
		if err := d.Save(f); err != nil {
			return err
		}
	}
	if err := fsys.Rename(path.Join(dir, rejoinName), path.Join(dir, rejoinedName)); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	return fsys.RemoveAll(path.Join(dir, rejoinedName))
}

// setAside makes aside a complete data directory with the data of dir. The format file is copied last, and marks
// completion.
func setAside(fsys vfs.FS, dir, aside string) error {
	if _, err := fsys.Stat(path.Join(aside, formatName)); err == nil {
		return fsys.SyncDir(aside)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := fsys.MkdirAll(aside); err != nil {
		return err
	}
	for _, name := range []string{"wal", "segments"} {
		err := fsys.Rename(path.Join(dir, name), path.Join(aside, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := errors.Join(fsys.SyncDir(aside), fsys.SyncDir(dir)); err != nil {
		return err
	}
	if err := copyFile(fsys, dir, aside, metadata.SnapshotName); err != nil {
		return err
	}
	return copyFile(fsys, dir, aside, formatName)
}

func copyFile(fsys vfs.FS, from, to, name string) error {
	data, err := wal.ReadFile(fsys, path.Join(from, name))
	if err != nil {
		return err
	}
	return wal.ReplaceFile(fsys, to, name, data)
}
