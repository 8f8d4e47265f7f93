package wal

// A recycled file keeps what was written to it until that is overwritten, which on a quiet node may be never. A purge
// removes all files that the log has at some moment, so that the records of deleted groups leave the disk.

// purgeTries is how many calls of Reclaim a purge waits for one group to release a file, before it rewrites entries.
const purgeTries = 3

// Purge makes the log remove the files that it has now.
func (s *Sharing) Purge() { s.purge.Store(s.newest.Load()) }

// Purging reports whether a purge is waiting or under way. While it waits, the ring may move past its files.
func (s *Sharing) Purging() bool {
	upTo := s.purge.Load()
	return upTo != s.purged.Load() || s.oldest.Load() <= upTo
}

// advancePurge removes the free files that were used before, and rolls to a new head file once one is ready.
func (l *Log) advancePurge() error {
	if !l.sharing.Purging() {
		l.purgeTries = 0
		return nil
	}
	if upTo := l.sharing.purge.Load(); upTo != l.sharing.purged.Load() {
		if l.low || l.recycling { // there might be no space for replacement files; see takeOffer
			return nil
		}
		l.sharing.purged.Store(l.Newest()) // it may be a recycled file that was begun after the request
		l.sharing.purge.CompareAndSwap(upTo, l.Newest())
		var spare *file
		if len(l.free) > 0 && l.tight() {
			spare = l.free[0]
			if err := l.wipe(spare); err != nil {
				return err
			}
		}
		if err := l.removeFree(func(f *file) bool { return f != spare }); err != nil {
			return err
		}
	}
	switch {
	case l.Newest() <= l.sharing.purged.Load() && len(l.free) > 0:
		return l.nextFile(0)
	case l.purgeTries > purgeTries || l.holds(l.holder, l.files[0].Gen):
		l.purgeTries++
	default:
		l.purgeTries = 0
	}
	return nil
}

// purges reports whether a file must be removed when it is retired.
func (l *Log) purges(f *file) bool { return f.Gen <= l.sharing.purged.Load() }

// overdue reports whether the entries in a file must be rewritten because a purge has waited long enough.
func (l *Log) overdue(f *file) bool { return l.purges(f) && l.purgeTries > purgeTries }

// wipe overwrites a free file with zeros.
func (l *Log) wipe(f *file) error {
	zeros := make([]byte, min(f.size, 1<<20))
	for at := int64(0); at < f.size; at += int64(len(zeros)) {
		if err := f.f.WriteV([][]byte{zeros[:min(int64(len(zeros)), f.size-at)]}, at); err != nil {
			return &FatalError{err}
		}
	}
	f.unwritten = false
	return l.sync(f.f)
}
