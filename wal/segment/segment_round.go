package segment

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"syscall"

	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/failpoint"
)

// Append is AppendAll for one group.
func (s *Segments) Append(a SegmentAppend) (SegmentResult, error) {
	res, errs, err := s.AppendAll([]SegmentAppend{a}, false)
	if err != nil {
		return SegmentResult{}, err
	}
	return res[0], errs[0]
}

// appending is one append of a round.
type appending struct {
	p       *partition
	next    SegmentState
	promise bool // replace the manifest
	dropped []SegmentInfo
	entries []SegmentEntry // with a location only for batches that stay in the log's files

	syncDeferred bool // to a later round
}

// file returns the name of the file to replace once the data is synced: the manifest, copyName, or "" for
// neither.
func (x *appending) file() string {
	switch {
	case x.promise:
		return manifestName
	case len(x.next.Checkpoint) > 0:
		return copyName
	}
	return ""
}

// AppendAll moves committed entries of several groups into their open segments, syncs all of them together,
// and replaces the manifests, with the checkpoints that belong to the last entries. There must be only one
// append per group. errs has nil or an ENOSPC for each append; after an ENOSPC its manifest is unchanged, and
// it may be tried again. err is fatal for the process.
//
// With hurry, it writes for several groups at the same time. A device serves those most who have most in its
// queue: segments then keep up with a busy log, whose syncs take longer. A piece of a copy without a Checkpoint is
// then synced with a later one, since a start would discard it anyway.
func (s *Segments) AppendAll(as []SegmentAppend, hurry bool) (res []SegmentResult, errs []error, err error) {
	if err := s.keepReserve(); err != nil { // before the appends take the room
		return nil, nil, err
	}
	// The last piece of a copy cannot be repeated: its first attempt forgets the earlier pieces.
	var copying []int
	for i := range as {
		if p := s.groups[as[i].Group]; p != nil && p.held != nil {
			copying = append(copying, i)
		}
	}
	res, errs, err = s.appendRound(as, hurry)
	for i := 0; err == nil && i < len(as); i++ {
		if errs[i] != nil && !slices.Contains(copying, i) && s.mayBorrow(&as[i]) {
			res[i], errs[i], err = s.appendWithReserve(as[i])
		}
	}
	return res, errs, err
}

func (s *Segments) appendRound(as []SegmentAppend, hurry bool) (res []SegmentResult, errs []error, err error) {
	res, errs = make([]SegmentResult, len(as)), make([]error, len(as))
	round := make([]*appending, len(as))
	if err := errors.Join(s.foldBeforeCopies(as), s.notePurge(as)); err != nil {
		return nil, nil, err
	}
	if err := s.makeDirs(as); err != nil {
		return nil, nil, err
	}
	roomy, recorded := s.sharing() && s.roomy(), s.recorded(as)
	for i := range as {
		round[i], res[i], err = s.prepare(&as[i], roomy)
		if errors.Is(err, syscall.ENOSPC) {
			errs[i] = err
		} else if err != nil {
			return nil, nil, err
		}
	}
	if err := s.store(as, round, errs, hurry); err != nil {
		return nil, nil, err
	}
	if err := s.keepOpen(round); err != nil {
		return nil, nil, err
	}
	for i, x := range round {
		if x == nil || errs[i] != nil || !x.promise {
			continue
		}
		s.set(x.p, x.next)
		delete(s.unknown, x.p.id)
		res[i] = x.next.result()
		if len(x.dropped) > 0 {
			failpoint.Here(failpoint.BeforeSegmentsGo)
		}
		for _, seg := range x.dropped {
			if err := s.remove(x.p, &seg); err != nil {
				return nil, nil, err
			}
		}
		if as[i].Skip { // failed appends may have left files of skipped segments
			if _, err := x.p.clean(s.fs, nil, nil, nil); err != nil {
				return nil, nil, err
			}
			s.left = true
		}
		if x.p.noted { // the manifest covers the copy, so it does no harm if the file reappears
			x.p.noted = false
			if err := s.fs.Remove(path.Join(x.p.dir, copyName)); err != nil {
				return nil, nil, err
			}
		}
	}
	// Records go last: after a crash before this, a start finds that they do not continue a manifest.
	recorded = slices.DeleteFunc(recorded, func(id wal.GroupID) bool {
		p := s.groups[id]
		return p != nil && p.state.pending() != nil
	})
	if err := s.dropRecords(recorded); err != nil {
		return nil, nil, err
	}
	return res, errs, s.keepReserve()
}

// recorded returns the groups of a round that may have records in the journal.
func (s *Segments) recorded(as []SegmentAppend) (ids []wal.GroupID) {
	for i := range as {
		if p := s.groups[as[i].Group]; p != nil && p.records > 0 || s.unknown[as[i].Group] {
			ids = append(ids, as[i].Group)
		}
	}
	return ids
}

// foldBeforeCopies folds the groups that begin a copy, since no manifest may be written until that has ended.
func (s *Segments) foldBeforeCopies(as []SegmentAppend) error {
	var ids []wal.GroupID
	for i := range as {
		if as[i].Hold || as[i].Restart {
			ids = append(ids, as[i].Group)
		}
	}
	_, err := s.fold(ids...) // prepare finds out which groups had no room
	return err
}

// makeDirs creates the directories of new groups together, since there may be thousands.
func (s *Segments) makeDirs(as []SegmentAppend) error {
	var dirs []string
	for i := range as {
		if a, p := &as[i], s.groups[as[i].Group]; (p == nil || !p.hasDir) && !a.Delete {
			dirs = append(dirs, s.dirOf(a.Group))
		}
	}
	if err := vfs.MakeDirs(s.fs, dirs); !errors.Is(err, syscall.ENOSPC) { // prepare finds out which groups have no room
		return err
	}
	return nil
}

func (s *Segments) dirOf(g wal.GroupID) string {
	return path.Join(s.dir, strconv.FormatUint(uint64(g), 10))
}

// prepare does the part of an append that concerns other groups, too. Appends that need no sync are completed
// here; then x is nil.
func (s *Segments) prepare(a *SegmentAppend, roomy bool) (x *appending, res SegmentResult, err error) {
	dir, p := s.dirOf(a.Group), s.groups[a.Group]
	if a.Delete {
		delete(s.unknown, a.Group)
		return nil, res, s.delete(a.Group, dir)
	}
	if p != nil && (a.Hold || a.Restart) && p.state.pending() != nil {
		return nil, res, syscall.ENOSPC // foldBeforeCopies had no room
	}
	if p != nil && p.state.pending() != nil && p.state.drops(a.LogStart) {
		// Deleting must work on a full disk, and its manifest has to cover the pending rows.
		if free, err := s.fs.Free(s.dir); err == nil && free < s.limits().file/8 {
			if _, err := s.spendReserve(); err != nil {
				return nil, res, err
			}
		}
	}
	if p == nil || !p.hasDir {
		if err = s.fs.MkdirAll(dir); err != nil {
			return nil, res, err
		}
		s.moved = true // the directory may exist with files from an earlier process, and not be durable
		if p == nil {
			p = s.newPartition(a.Group)
		}
		p.unnamed = true
		if _, err := s.fs.Stat(path.Join(dir, copyName)); err == nil { // beside a damaged manifest
			p.noted = true
			if err = p.forgetCopy(s.fs); err != nil {
				return nil, res, err
			}
		}
		s.groups[a.Group], p.hasDir = p, true
	}
	if a.Revert {
		p.closeFiles()
		p.held, p.obsolete = nil, nil
		if err = p.forgetCopy(s.fs); err != nil {
			return nil, res, err
		}
		_, err = p.clean(s.fs, nil, nil, nil)
		s.left = true
		return nil, p.state.result(), err
	}
	x = &appending{p: p, promise: !a.Hold}
	held := p.held
	if x.next, err = p.next(s.fs, a); err == nil && a.Restart && held != nil {
		err = s.removeHeld(p, held)
	}
	if err != nil {
		return nil, res, err
	}
	x.entries, _ = s.place(a, &x.next, roomy)
	x.next.logged = x.next.logged.union(s.logged(a))
	if p.mayDrop(a) { // notePurge has scheduled the files
		_, x.next.purgedTo = s.filesOfDropped(p, a)
	}
	if s.unknown[a.Group] && len(s.catalog.files()) > 0 { // the lost manifest knew which files have its batches
		x.next.logged.first, x.next.purgedTo = 1, 0
		_, x.next.logged.last = s.log.Ring()
	}
	return x, res, nil
}

// write writes an append's data to files, without syncing them. It touches nothing but its own group.
func (x *appending) write(fsys vfs.FS, a *SegmentAppend) (err error) {
	p, aborted := x.p, a.Aborted
	var skipped []SegmentInfo
	if a.Skip {
		p.closeFiles()
		skipped, x.next.Segments = x.next.Segments, nil
	}
	if err = p.filePending(&x.next); err != nil {
		return cmp.Or(p.releaseFiles(fsys), err)
	}
	for from := 0; from < len(a.Entries); {
		to := from
		for to < len(a.Entries) && !a.Entries[to].Roll {
			to++
		}
		if err = p.append(fsys, &x.next, x.entries[from:min(to+1, len(a.Entries))], a.NextOffset, a.Holes != nil); err == nil {
			n := txnsBelow(aborted, x.next.NextOffset)
			err = p.appendTxns(fsys, &x.next.Segments[len(x.next.Segments)-1], aborted[:n])
			aborted = aborted[n:]
		}
		if err != nil {
			return cmp.Or(p.releaseFiles(fsys), err)
		}
		from = to + 1
	}
	if len(aborted) > 0 {
		panic(fmt.Sprintf("BUG: %s: the abort marker at offset %d is not among what is appended", a.Name, aborted[0].Last))
	}
	if err = p.leave(fsys, &x.next, a); err != nil {
		return err
	}
	if a.Hold {
		p.held = &x.next
		return nil
	}
	x.dropped = slices.Concat(p.obsolete, skipped, x.next.dropBelow(a.LogStart))
	p.held, p.obsolete = nil, nil
	return nil
}

func (st *SegmentState) result() SegmentResult {
	return SegmentResult{Last: st.Last, Segments: st.Segments, CleanedTo: st.CleanedTo, CleaningTo: st.CleaningTo()}
}

// replaced returns the segments that the compaction read and that still exist, the new ones that replace
// them, and the later ones, which stay. If the log start has passed some of the old segments meanwhile, new
// segments that lie wholly below the first remaining one are left out. A new one that reaches across its base
// is used: nobody reads what it has below the log start, and it is removed with the rest. left is empty if
// the segments have changed in another way.
func replaced(segs []SegmentInfo, c *Cleaned) (left, come, stay []SegmentInfo) {
	if len(c.Old) == 0 || len(segs) == 0 { // there was nothing to do
		return nil, nil, segs
	}
	i := slices.Index(c.Old, segs[0])
	if i < 0 {
		return nil, nil, nil
	}
	if left = c.Old[i:]; len(left) > len(segs) || !slices.Equal(left, segs[:len(left)]) {
		return nil, nil, nil
	}
	below := 0
	for below < len(c.New) && c.New[below].NextOffset <= left[0].Base {
		below++
	}
	return left, c.New[below:], segs[len(left):]
}

// Replace puts the result of a compaction into force, in place of those segments that it read and that still
// exist. If ok is false, the group's segments have changed in another way: nothing happened, and the
// compaction must be abandoned.
func (s *Segments) Replace(c *Cleaned) (res SegmentResult, ok bool, err error) {
	p := s.groups[c.Group]
	if p == nil || p.held != nil {
		return res, false, nil
	}
	if ok, err := s.fold(c.Group); !ok {
		return res, false, err
	}
	before := p.state.Segments[:0]
	if len(c.Old) > 0 { // earlier parts of the compaction
		before = p.state.Segments[:max(slices.Index(p.state.Segments, c.Old[0]), 0)]
	}
	left, come, stay := replaced(p.state.Segments[len(before):], c)
	if len(left) == 0 && len(c.Old) > 0 {
		return res, false, nil
	}
	for i := range come {
		for _, f := range come[i].all() {
			if have, err := s.fs.Stat(path.Join(p.dir, f.name)); err != nil || have < f.size {
				return res, false, nil // reverting a copy has removed them as leftovers
			}
		}
	}
	next := p.state
	next.Segments = slices.Concat(before, come, stay)
	if s.progress {
		next.resume = c.resume
	}
	next.Generation, next.CleanedTo = max(next.Generation, c.Generation), c.CleanedTo
	// Markers are not removed in order, and a copy from a replica that had removed more may have raised
	// GoneTo. Peers that know this value must notice the new removals, too, so it always increases.
	if c.GoneTo > 0 {
		next.GoneTo = max(next.GoneTo+1, c.GoneTo)
	}
	if len(left) > 0 {
		var files ranges
		files, next.purgedTo = s.filesOfRemoved(p, left)
		if err := s.noteRemoved(files); err != nil {
			return res, false, err
		}
		for i := range come {
			next.Segments[len(before)+i].sealedIn = next.purgedTo // the log has never had them
		}
	}
	s.storeSummaries(&next)
	failpoint.Here(failpoint.Compacted)
	f, err := writeManifest(s.fs, p.dir, manifestName, &next)
	if err == nil {
		err = f.Sync()
		_ = f.Close()
	}
	if errors.Is(err, syscall.ENOSPC) {
		return res, false, nil
	}
	name := path.Join(p.dir, manifestName)
	if err == nil {
		err = s.fs.Rename(name+".new", name)
	}
	if err == nil {
		err = s.fs.SyncDir(p.dir)
	}
	if err != nil { // even ENOSPC is fatal here, since the new manifest may be in force
		return res, false, err
	}
	s.set(p, next)
	failpoint.Here(failpoint.CompactedPromised)
	for _, seg := range slices.Concat(left, c.New[:len(c.New)-len(come)]) {
		if err := s.remove(p, &seg); err != nil {
			return res, false, err
		}
	}
	return next.result(), true, nil
}

// manifest writes an append's manifest. If it drops segments, it may use the reserve on a full disk.
func (s *Segments) manifest(x *appending, name string) (vfs.File, error) {
	f, err := writeManifest(s.fs, x.p.dir, name, &x.next)
	if !errors.Is(err, syscall.ENOSPC) || len(x.dropped) == 0 {
		return f, err
	}
	if spent, failed := s.spendReserve(); !spent || failed != nil {
		return nil, cmp.Or(failed, err)
	}
	return writeManifest(s.fs, x.p.dir, name, &x.next)
}

// settle makes a part of a round durable in two steps, each of which costs the file system one commit of its
// journal, however many groups there are: first the written bytes and, beside the old manifests, the new
// ones; then the renames that put these into force. A manifest without its bytes is never in force, since
// the rename comes after their sync.
func (s *Segments) settle(round []*appending, part []int, errs []error, hurry bool) error {
	var files, manifests []vfs.File
	var dirs, names []string
	var groups []*partition
	closeAll := func() {
		for _, f := range manifests {
			_ = f.Close()
		}
	}
	for _, i := range part {
		x := round[i]
		if x == nil {
			continue
		}
		s.stampSealed(&x.next)
		s.storeSummaries(&x.next)
		name := x.file()
		logAndIndexOnly := x.p.txn == nil && x.p.ref == nil // other files do not stay open
		if hurry && name == "" && logAndIndexOnly {
			x.syncDeferred = true
			continue
		}
		files, groups = append(files, x.p.unsynced()...), append(groups, x.p)
		if name == "" {
			continue
		}
		f, err := s.manifest(x, name)
		if errors.Is(err, syscall.ENOSPC) {
			errs[i] = err
			continue
		}
		if err != nil {
			closeAll()
			return err
		}
		manifests = append(manifests, f)
		dirs, names = append(dirs, x.p.dir), append(names, path.Join(x.p.dir, name))
		x.p.noted = x.p.noted || name == copyName
	}
	failpoint.Here(failpoint.SegmentWritten)
	err := vfs.SyncAll(s.fs, append(files, manifests...))
	closeAll()
	if err == nil {
		err = syncNames(s.fs, groups...)
	}
	if err != nil {
		return err
	}
	failpoint.Here(failpoint.ManifestsWritten)
	for _, i := range part {
		x := round[i]
		if x == nil || x.syncDeferred {
			continue
		}
		x.p.synced()
		if errs[i] != nil {
			x.p.closeFiles()
		}
	}
	for _, name := range names {
		if err := s.fs.Rename(name+".new", name); err != nil {
			return err
		}
	}
	failpoint.Here(failpoint.ManifestsRenamed)
	if s.moved {
		dirs, s.moved = append(dirs, s.dir), false
	}
	return vfs.SyncDirs(s.fs, dirs)
}
