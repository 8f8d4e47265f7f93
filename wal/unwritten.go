package wal

import "slices"

// Under a heavy load, a file that segments will keep is only allocated, since zeros would write each byte twice after all
// (SpareFile.FillOptional). But syncing blocks that were never written takes twice as long for a small round. So when the
// load turns to small rounds, the log rolls to another file early.

// writtenOnce reports whether the next file will probably be kept, and get few small rounds.
func (l *Log) writtenOnce() bool {
	head := l.files[len(l.files)-1]
	f := head
	if n := len(l.files); n > 1 && f.load.bytes < l.files[n-2].load.bytes/8 {
		f = l.files[n-2]
	}
	largeRounds := f.load.bytes >= int64(f.load.rounds*l.o.LargeEntry)
	kept := l.sharing.Enabled() && (f.shared.Large() || (f.shared.Crowded() && largeRounds))
	return kept && !l.worthZeros(f) && !l.worthZeros(head)
}

// worthZeros reports whether small rounds have lost about as much time in a file as filling one with zeros takes. Each small
// round loses about the time needed to write 64 KiB.
func (l *Log) worthZeros(f *file) bool {
	return int64(f.load.smallRounds) >= max(l.o.FileSize/(64<<10), 4)
}

// slowHead reports whether the log should roll early, because the newest file is not zero-filled and gets many small rounds.
func (l *Log) slowHead() bool {
	head := l.files[len(l.files)-1]
	return head.unwritten && l.worthZeros(head)
}

// leaveUnwritten removes the free files that are only allocated, so that a spare file of zeros is created. Once there is
// one, the log rolls to it. Such a file is always used up, so the zeros never exceed what the log writes by more than a
// file.
func (l *Log) leaveUnwritten() error {
	if !l.slowHead() {
		return nil
	}
	if free, err := l.fs.Free(l.dir); err != nil || !l.sharing.Roomy(free) {
		l.files[len(l.files)-1].unwritten = false // stay: there might be no room for another spare file
		return nil
	}
	if err := l.removeFree(func(f *file) bool { return f.unwritten }); err != nil || len(l.free) == 0 {
		return err
	}
	return l.nextFile(0)
}

// removeFree removes the free files that match.
func (l *Log) removeFree(match func(*file) bool) error {
	for i := slices.IndexFunc(l.free, match); i >= 0; i = slices.IndexFunc(l.free, match) {
		f := l.free[i]
		l.free = slices.Delete(l.free, i, i+1)
		_ = f.f.Close() // it holds no live data
		if err := l.fs.Remove(f.name); err != nil {
			return &FatalError{err}
		}
	}
	return nil
}
