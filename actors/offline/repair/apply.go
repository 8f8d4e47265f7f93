package repair

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"chronik/actors/broker"
	"chronik/actors/metadata"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

const journalDir = "segments/" + segment.JournalName

// Apply repairs the directory, and returns where the originals are.
func (p *Plan) Apply() (aside string, err error) {
	if err := p.checkSecurity(); err != nil {
		return "", err
	}
	stage := path.Join(p.o.Dir, wal.RepairDir)
	if !p.Interrupted {
		moves, err := p.stageWithReserves(stage)
		if err != nil {
			return "", errors.Join(err, p.o.FS.RemoveAll(stage))
		}
		if err := storeMoves(p.o.FS, stage, moves); err != nil {
			return "", err
		}
	}
	return move(p.o.FS, p.o.Dir, stage)
}

// smallLogFile is the size of new log files on a full disk.
const smallLogFile = 64 << 10

// stageWithReserves calls stage. If the disk is full, it deletes the node's reserve files and retries. The next start
// allocates them again.
func (p *Plan) stageWithReserves(stage string) ([]string, error) {
	moves, err := p.stage(stage)
	if !errors.Is(err, syscall.ENOSPC) {
		return moves, err
	}
	segment.ReleaseReserve(p.o.FS, path.Join(p.o.Dir, "segments"))
	for _, log := range []string{"wal", journalDir} {
		if err := wal.ReleaseReserve(p.o.FS, path.Join(p.o.Dir, log)); err != nil {
			return nil, err
		}
	}
	p.o.WAL.FileSize = smallLogFile
	moves, err = p.stage(stage)
	if !errors.Is(err, syscall.ENOSPC) {
		return moves, err
	}
	need := int64(len(p.snapshot)) + 32<<20
	for _, x := range p.Partitions {
		if x.Rebuilt {
			need += x.found.RebuildBytes()
		}
		for _, e := range x.found.Tail {
			need += int64(len(e.Data))
		}
	}
	return nil, fmt.Errorf("the repair needs about %d MiB of free space: %w", (need+need/4)>>20, err)
}

// stage writes the new files. It returns the name of the directory for the originals, followed by the paths to replace (+)
// and to set aside (-). format.json is moved out first and moved in last, so that older releases refuse a half-repaired
// directory.
func (p *Plan) stage(stage string) ([]string, error) {
	fsys := p.o.FS
	aside, err := wal.NextAside(fsys, p.o.Dir)
	if err := errors.Join(err, fsys.RemoveAll(stage)); err != nil {
		return nil, err
	}
	d, err := wal.OpenDir(fsys, stage, p.Format.NodeID, p.Format.Directory)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(d.Save(p.Format), d.Close(), metadata.Store(fsys, stage, p.snapshot)); err != nil {
		return nil, err
	}
	moves, err := p.stageGroups(stage)
	if err == nil && p.Loses() {
		err = wal.ReplaceFile(fsys, stage, wal.LossReportName, []byte(p.Report()))
	}
	if gaps := p.gapReport(); err == nil && gaps != "" {
		err = wal.ReplaceFile(fsys, stage, wal.GapReportName, fmt.Appendf(nil, "%s\n%s", p.Format.Directory, gaps))
	}
	if err == nil && p.Rejoin {
		err = broker.RequestRejoin(fsys, p.o.Dir)
	}
	return append([]string{path.Base(aside), "+format.json", "+" + metadata.SnapshotName, "+wal",
		"+wal" + wal.WitnessSuffix}, moves...), err
}

// stageGroups writes the rebuilt segments, the log and the journal.
func (p *Plan) stageGroups(stage string) (moves []string, err error) {
	logs, journal := map[wal.GroupID]*wal.GroupState{wal.MetaGroup: p.meta}, map[wal.GroupID]*wal.GroupState{}
	if !p.lossy {
		logs = p.storedLogs()
	}
	for id, g := range p.found.Journal.Groups {
		if records := g.After(0); len(records) > 0 {
			journal[id] = &wal.GroupState{Entries: records}
		}
	}
	for _, g := range p.orphans {
		moves = append(moves, fmt.Sprint("-segments/", g))
		delete(journal, g)
	}
	for _, x := range p.Partitions {
		g := x.found.Group
		switch dir := fmt.Sprint("segments/", g); {
		case x.Rebuilt:
			last, err := p.rebuild(x, path.Join(stage, dir))
			if err != nil {
				return nil, fmt.Errorf("rebuilding %s: %w", x.Name, err)
			}
			logs[g], moves = x.log(last, nil), append(moves, "+"+dir)
			delete(journal, g)
		case p.lossy:
			logs[g] = x.log(x.found.Segments.Last, x.found.Tail)
		}
	}
	o := p.o.WAL
	o.Salt = p.o.Rand.Uint64()
	o.FirstFile = 0
	o.FileSize = cmp.Or(o.FileSize, 8<<20)
	if len(journal) == 0 {
		moves = append(moves, "-"+journalDir)
	} else {
		moves, err = append(moves, "+"+journalDir), p.found.Journal.Recreate(p.o.FS, path.Join(stage, journalDir), o, journal, false)
	}
	if err != nil {
		return nil, err
	}
	o.Owner.Directory = p.Format.Directory
	return moves, p.found.Log.Recreate(p.o.FS, path.Join(stage, "wal"), o, logs, true)
}

// sealMoves encodes a list of moves: a checksum line, then one line per move.
func sealMoves(moves []string) string {
	text := strings.Join(moves, "\n")
	return fmt.Sprintf("%08x\n%s", crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli)), text)
}

func storeMoves(fsys vfs.FS, stage string, moves []string) error {
	for _, name := range wal.RepairMoves {
		if err := wal.ReplaceFile(fsys, stage, name, []byte(sealMoves(moves))); err != nil {
			return err
		}
	}
	return nil
}

// loadMoves reads the list of moves from its first intact copy.
func loadMoves(fsys vfs.FS, stage string) (_ []string, failures error) {
	invalid := func(m string) bool { return m == "" || !fs.ValidPath(m[1:]) }
	for _, name := range wal.RepairMoves {
		text, err := wal.ReadFile(fsys, path.Join(stage, name))
		moves := strings.Split(string(text), "\n")[1:]
		if sealMoves(moves) == string(text) && strings.HasPrefix(moves[0], wal.AsidePrefix) &&
			!slices.ContainsFunc(moves, invalid) {
			return moves, nil
		}
		if err == nil {
			err = &wal.CorruptionError{File: path.Join(stage, name), Offset: -1, What: "not a list of moves"}
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// move carries out the list of moves. It can be repeated after a crash at any point.
func move(fsys vfs.FS, dir, stage string) (aside string, err error) {
	moves, err := loadMoves(fsys, stage)
	if err != nil {
		return "", err
	}
	aside, moves = path.Join(dir, moves[0]), moves[1:]
	var dirs []string
	for _, root := range []string{aside, dir, stage} {
		dirs = append(dirs, path.Join(root, "segments"), root)
		err = cmp.Or(err, fsys.MkdirAll(path.Join(root, "segments")))
	}
	has := func(root, name string) bool {
		_, failed := fsys.Stat(path.Join(root, name))
		if !errors.Is(failed, fs.ErrNotExist) {
			err = cmp.Or(err, failed)
		}
		return failed == nil
	}
	rename := func(from, to, name string) {
		if has(from, name) && err == nil {
			err = fsys.Rename(path.Join(from, name), path.Join(to, name))
		}
	}
	err = cmp.Or(err, vfs.SyncDirs(fsys, dirs))
	for _, m := range moves {
		if name := m[1:]; (m[0] == '-' || has(stage, name)) && !has(aside, name) {
			rename(dir, aside, name)
		}
	}
	rename(stage, aside, wal.LossReportName)
	rename(stage, aside, wal.GapReportName)
	err = cmp.Or(err, vfs.SyncDirs(fsys, dirs))
	for _, m := range slices.Backward(moves) {
		rename(stage, dir, m[1:])
	}
	if err = cmp.Or(err, vfs.SyncDirs(fsys, dirs)); err != nil {
		return "", err
	}
	for _, name := range wal.RepairMoves {
		err = cmp.Or(err, fsys.RemoveAll(path.Join(stage, name)))
	}
	if err := errors.Join(err, fsys.SyncDir(stage)); err != nil {
		return "", err
	}
	return aside, fsys.RemoveAll(stage)
}
