package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sort"
	"syscall"

	"chronik/wal/vfs"
)

// The log is a ring of files. They are created ahead of time and filled; live entries in the oldest file are
// rewritten if necessary, so that it can be used again.

// MakeRoom begins the next file, unless a write fits into the newest one. An error is a FatalError, except for ENOSPC,
// which has changed nothing.
func (l *Log) MakeRoom(w *Write) error {
	l.alone("MakeRoom")
	if need := frameSize(writeBytes(w)); need > l.room() {
		return l.roll(need)
	}
	return nil
}

// roll is nextFile, which on a full disk takes a small file from the reserve.
func (l *Log) roll(need int64) error {
	if err := l.nextFile(need); !noRoom(err) {
		return err
	}
	f, err := l.smallFile(need + headerSize)
	if err != nil {
		return err
	}
	l.free = append(l.free, f)
	return l.nextFile(need)
}

// nextFile makes a file with at least need bytes of room the head. The new header has the end of the old
// head, and is synced before any frame is written.
func (l *Log) nextFile(need int64) error {
	f, err := l.takeFree(need + headerSize)
	if err != nil {
		return err
	}
	last := l.files[len(l.files)-1]
	h := fileHeader{Gen: last.Gen + 1, PrevGen: last.Gen, PrevEnd: l.head, Synced: headerSize, Size: f.size, Salt: last.Salt}
	if err := l.beginFile(f, h); err != nil {
		return err
	}
	last.unwritten = last.unwritten && l.room() > last.size/8
	last.load.end, f.device = l.head, vfs.DeviceOffset(f.f)
	l.publishRing()
	l.head = headerSize
	return nil
}

func (l *Log) takeFree(need int64) (*file, error) {
	for i, f := range l.free {
		if f.size >= need {
			l.free = append(l.free[:i], l.free[i+1:]...)
			return f, nil
		}
	}
	return l.allocate(max(need, l.o.FileSize))
}

// allocate creates a file at once.
func (l *Log) allocate(size int64) (*file, error) {
	s := l.spareFile(size)
	if err := s.Make(); err != nil {
		return nil, err
	}
	return s.file, s.full
}

// SpareFile is a log file that is created before it is needed: MakeSpare names it, Make writes it, and
// KeepSpare adds it to the ring. Only Make takes long, up to a second for 64 MiB on a slow disk; it may run
// beside rounds and anything else that the owner does.
type SpareFile struct {
	o    *Options
	fs   vfs.FS
	dir  string
	name string
	size int64
	file *file
	full error // ENOSPC

	unwritten bool   // it need not be filled with zeros
	unfilled  int64  // bytes at its end that are left to Fill
	leave     int64  // bytes that must stay free
	drained   string // the file to recycle, if any
}

func (l *Log) spareFile(size int64) *SpareFile {
	l.nextID++
	return &SpareFile{o: &l.o, fs: l.fs, dir: l.dir, name: path.Join(l.dir, fmt.Sprintf("%08d.wal", l.nextID)), size: aligned(size),
		unwritten: len(l.files) > 0 && l.writtenOnce()}
}

// Make creates the file. It is called once, from any goroutine, and leaves nothing behind
// after an error. Every error is a FatalError. That there is no room for the file is not an error here:
// KeepSpare reports it.
func (s *SpareFile) Make() error {
	if s.leave > 0 && s.drained == "" {
		if free, err := s.fs.Free(s.dir); err == nil && free < s.size+s.leave {
			s.full = syscall.ENOSPC
			return nil
		}
	}
	f, err := s.open()
	switch {
	case err == nil && s.drained != "":
		s.file = &file{name: s.name, f: s.o.direct(s.fs, f, s.name), size: s.size, unwritten: s.unfilled > s.size/8}
	case err == nil:
		s.file = &file{name: s.name, f: s.o.direct(s.fs, f, s.name), size: s.size, unwritten: s.unwritten}
		if s.unwritten && vfs.CanReserve && vfs.CheapOverwrites(s.fs, s.dir) {
			s.unfilled = s.size
		}
	case errors.Is(err, syscall.ENOSPC):
		s.full = err
	default:
		return &FatalError{err}
	}
	return nil
}

// create creates a file of zeros. After an error nothing is left of it.
func (s *SpareFile) create(name string, size int64) (vfs.File, error) {
	f, err := s.fs.Create(name)
	if err != nil {
		return nil, err
	}
	err = errors.ErrUnsupported
	if s.unwritten || s.unfilled > 0 {
		err = vfs.ReserveOnly(f, size)
	}
	if errors.Is(err, errors.ErrUnsupported) {
		s.unwritten, s.unfilled = false, 0
		err = f.Allocate(size)
	}
	if err == nil {
		err = s.fs.SyncDir(s.dir)
	}
	if err != nil {
		f.Close()
		_ = s.fs.Remove(name)
	}
	return f, err
}

// MakeSpare returns the file that must be created so that a free one is ready. It returns nil if there is a
// free one, if one is being created, or if a new log still has half of its first file to fill.
func (l *Log) MakeSpare() *SpareFile {
	if len(l.free) > 0 {
		l.full = false
		return nil
	}
	early := l.full || l.purges(l.files[0]) || l.slowHead()
	if l.making || l.room() > l.o.FileSize/2 && len(l.files) == 1 && !early {
		return nil
	}
	l.making = true
	s := l.spareFile(l.o.FileSize)
	s.leave = l.sharing.leave.Load()
	s.drained = l.takeOffer()
	return s
}

// Making reports whether a spare file is being created.
func (l *Log) Making() bool { return l.making }

// KeepSpare adds the created file to the ring. If there was no room for it, the log is Full.
func (l *Log) KeepSpare(s *SpareFile) {
	l.making, l.full = false, s.full != nil
	l.recycling = false
	if s.file != nil {
		l.free = append(l.free, s.file)
	}
}

// Due reports whether Reclaim may have something to do. While the disk is full, call Reclaim from time to
// time anyway.
func (l *Log) Due() bool {
	if l.slowHead() && len(l.free) > 0 {
		return true
	}
	if len(l.files) == 1 {
		return false
	}
	stuck := len(l.files) <= l.maxFiles() || l.forced == l.Newest()
	return !stuck || !l.holds(l.holder, l.files[0].Gen)
}

// Full reports that no room could be reserved for the next file. New data must be refused until a spare file
// can be created. On a copy-on-write file system it also reports that the last Reclaim found too little space.
func (l *Log) Full() bool { return l.full || l.low }

// Newest is the generation of the file that is being written.
func (l *Log) Newest() uint64 { return l.files[len(l.files)-1].Gen }

// Pin is a group with entries in the oldest file. The file can be freed once its entries up to UpTo are in
// segments.
type Pin struct {
	Group GroupID
	UpTo  Index
}

// Pinned returns the groups that hold the oldest file when it is time to free it, and nil otherwise. That is
// from half of the ring on. Earlier, many busy groups would have to flush little at a time. The other half is for
// the time that segments take: rewriting a file stops all rounds for up to a second, and takes the disk from
// segments that are behind already.
func (l *Log) Pinned() []Pin {
	if len(l.files) <= l.maxFiles()/2 && (len(l.files) == 1 || !l.purges(l.files[0])) {
		return nil
	}
	return l.oldestPins()
}

// IdlePins returns the groups that hold the oldest file of a growing ring, or nil if any of them has entries in a later
// file. Idle groups lose nothing by an early flush, and it saves filling further files with zeros.
func (l *Log) IdlePins() []Pin {
	growing := len(l.files)+len(l.free) <= l.maxFiles()/2
	if !growing || len(l.files) < 3 || l.writtenOnce() { // with two files, the newer one may have only just begun
		return nil
	}
	pins := l.oldestPins()
	for _, p := range pins {
		if slices.ContainsFunc(l.groups[p.Group].spans, func(s span) bool { return s.gen != l.files[0].Gen }) {
			return nil
		}
	}
	return pins
}

func (l *Log) oldestPins() []Pin {
	oldest := l.files[0].Gen
	var pins []Pin
	for id, g := range l.groups {
		upTo := Index(0)
		for _, s := range g.spans {
			if s.gen == oldest {
				upTo = s.last
			}
		}
		if upTo > 0 {
			pins = append(pins, Pin{id, upTo})
		}
	}
	sort.Slice(pins, func(i, j int) bool { return pins[i].Group < pins[j].Group })
	return pins
}

// Reclaim retires the oldest files that hold no live entries, and returns how many files were freed. If the
// ring has more files than its limit, it also retires the oldest file with live entries, after rewriting
// these at the head of the log. At most one such file is rewritten for each file that was filled: if there
// are more live entries than the limit allows, the ring grows instead of being rewritten all the time. If
// there is no room to rewrite (ENOSPC), the log is Full and nothing is lost; a later Reclaim continues.
func (l *Log) Reclaim() (int, error) {
	l.alone("Reclaim")
	if err := l.keepReserve(); err != nil {
		return 0, err
	}
	if err := l.watchMargin(); err != nil {
		return 0, err
	}
	if err := l.leaveReflinked(); err != nil {
		return 0, err
	}
	if err := l.advancePurge(); err != nil {
		return 0, err
	}
	if err := l.leaveUnwritten(); err != nil {
		return 0, err
	}
	freed := 0
	for len(l.files) > 1 {
		oldest := l.files[0]
		waits := len(l.files) <= l.maxFiles() && !l.overdue(oldest)
		if waits && l.holds(l.holder, oldest.Gen) {
			break
		}
		pinned := l.heldBy(oldest.Gen)
		if len(pinned) > 0 && (waits || l.forced == l.Newest() && !l.overdue(oldest) || l.full && l.tooLarge == l.pins(pinned)) {
			l.holder = pinned[0]
			break
		}
		err := l.rewrite(oldest, pinned)
		if len(pinned) > 0 {
			l.forced = l.files[len(l.files)-1].Gen
		}
		if err == nil {
			err = l.retire()
		}
		if err != nil {
			if noRoom(err) {
				l.full = true
				break
			}
			return freed, err
		}
		freed++
	}
	return freed, nil
}

// holds reports whether a group has live entries in a generation.
func (l *Log) holds(id GroupID, gen uint64) bool {
	if g := l.groups[id]; g != nil {
		for _, s := range g.spans {
			if s.gen == gen {
				return true
			}
		}
	}
	return false
}

func (l *Log) heldBy(gen uint64) []GroupID {
	var ids []GroupID
	for id := range l.groups {
		if l.holds(id, gen) {
			ids = append(ids, id)
		}
	}
	sort.Slice(ids, func(i, j int) bool { return ids[i] < ids[j] })
	return ids
}

// maxFree returns how many free files the ring keeps: enough to reach its limit, so that a log under load
// creates no new ones, and at least one for the next head.
func (l *Log) maxFree() int { return max(1, l.maxFiles()-len(l.files)) }

// retire turns the oldest file into a free one. Its header is overwritten and synced before the file can be
// used again. A file that segments have claimed is handed over to them instead.
func (l *Log) retire() error {
	defer l.publishRing()
	if err := l.releaseOldest(); err != nil {
		return err
	}
	f := l.files[0]
	if !f.shared.state.CompareAndSwap(unclaimed, recycled) {
		err := l.keep(f)
		if err == nil {
			l.files = append(l.files[:0], l.files[1:]...)
		}
		return err
	}
	if err := l.writeHeader(f, make([]byte, headerUsed)); err != nil {
		return err
	}
	l.files = append(l.files[:0], l.files[1:]...)
	purged := l.purges(f)
	f.fileHeader = fileHeader{}
	reusable := f.size >= l.o.FileSize && !f.reflinked() // the first file is small
	if purged && len(l.free) == 0 && reusable && l.tight() {
		l.free = append(l.free, f)
		return l.wipe(f)
	}
	if !reusable || len(l.free) >= l.maxFree() || purged {
		f.f.Close()
		if err := l.fs.Remove(f.name); err != nil {
			return &FatalError{err}
		}
		return nil
	}
	l.free = append(l.free, f)
	return nil
}

// EnsureRoom creates a spare file at once, if one is needed.
func (l *Log) EnsureRoom() error {
	s := l.MakeSpare()
	if s == nil {
		return nil
	}
	if err := s.Make(); err != nil {
		return err
	}
	l.KeepSpare(s)
	return nil
}
