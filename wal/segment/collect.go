package segment

import (
	"path"
	"slices"
	"time"

	"chronik/wal"
)

// Work says what Collect has left to do.
type Work int

// The kinds of Work.
const (
	NoWork     Work = iota // call Collect again in a second or so
	SomeWork               // more work remains, but it may yield to client traffic
	UrgentWork             // call again at once: the disk or the journal is running out of space
)

// collector is the garbage collector for kept files: retired WAL files that still store batches of segments. A file that no
// segment refers to is deleted. When the others hold too many dead bytes, the emptiest are drained: their live batches are
// copied to the segments' own files. All maps are keyed by file generation.
type collector struct {
	sizes    map[uint64]int64         // sizes of the kept files
	changed  bool                     // segments or kept files have changed since the last plan
	scarce   bool                     // the disk was nearly full at the last plan
	deleteAt map[uint64]time.Duration // when to delete each unreferenced file; the delay lets reads finish
	drain    *drain
	retry    map[uint64]time.Duration // files whose drain has failed, and when to try again
	suspect  ranges                   // files that are drained one at a time, after a drain of several hit corruption
	usage    Usage
	cost     Cost // of drains and erasures since TakeCost
	paused   bool // see Pause
	recycles bool // see Recycle

	erasure    *erasure
	unerasable map[uint64]bool          // files that only a drain can purge
	inUse      map[uint64]time.Duration // unerasable files that responses were using, and when to retry
	holders    holders
}

const (
	readGracePeriod = time.Second
	retryDamaged    = 10 * time.Minute
	retryFull       = 10 * time.Second
	retryInUse      = 10 * time.Second
)

// Usage describes the kept files, in bytes, as of the last plan.
type Usage struct {
	Kept    int64
	Dead    int64 // an estimate
	Drained int64 // since the start
}

// Usage returns what the kept files hold.
func (s *Segments) Usage() Usage { return s.collector.usage }

// TakeCost returns the disk work of drains and erasures since the last call.
func (s *Segments) TakeCost() Cost { return s.collector.cost.take() }

// Pause sets whether Collect postpones drains and erasures. It never does when space is needed.
func (s *Segments) Pause(paused bool) { s.collector.paused = paused }

// Background reports whether Collect may have anything to do, now or later.
func (s *Segments) Background() bool {
	return s.sharing() || s.journal != nil || s.reserved < s.wanted ||
		len(s.catalog.files())+len(s.purge.deletedGroups)+len(s.purge.removedSegments)+len(s.purge.due) > 0
}

// Collect does one step of the background work: it compacts the journal, and reclaims the space of kept files. now is
// monotonic. A *DrainError reports damage; any other error is fatal for the process.
func (s *Segments) Collect(now time.Duration) (Work, error) {
	s.catalog.mappings.dropUnusedSince(now - mappingIdle)
	if more, err := s.compactJournal(); more || err != nil {
		return UrgentWork, err
	}
	if err := s.keepReserve(); err != nil || s.log == nil {
		return NoWork, err
	}
	if err := s.limitOffers(); err != nil {
		return NoWork, err
	}
	c := &s.collector
	if err := s.deleteKept(s.stillUnused(expired(c.deleteAt, now)), false); err != nil {
		return NoWork, err
	}
	if files := s.keptFiles(); len(c.sizes) < len(files) {
		return SomeWork, nil
	}
	if c.erasure == nil {
		if err := s.advancePurge(now); err != nil {
			return NoWork, err
		}
		s.plan(now)
	}
	urgent := c.drain != nil && (c.drain.urgent || c.drain.scarce)
	if c.paused && !urgent && s.roomy() {
		return SomeWork, nil
	}
	if c.drain != nil {
		return s.advanceDrain(now)
	}
	if c.erasure == nil {
		for _, gen := range expired(c.inUse, now) {
			delete(c.unerasable, gen)
		}
		c.erasure = s.nextErasure()
	}
	if c.erasure == nil {
		return NoWork, nil
	}
	return SomeWork, s.advanceErasure(now)
}

// keptFile is the space usage of one kept file, as input to plan.
type keptFile struct {
	gen        uint64
	size, live int64 // live is an estimate
	referred   bool
}

// estimateUsage returns the usage of the kept files that are not scheduled for deletion, and the size of all segments. It
// assumes that a span's bytes are spread evenly over its files.
func (s *Segments) estimateUsage(files sharedFiles) (kept []keptFile, total int64) {
	live, spans := make([]int64, len(files)+1), make([]int, len(files)+1) // differences from the file before
	for _, p := range s.groups {
		for i := range p.state.Segments {
			seg := &p.state.Segments[i]
			total += seg.Bytes
			if seg.place == nil {
				continue
			}
			for _, x := range seg.place.spans {
				if from, to := files.between(x.first, x.last); from < to {
					live[from], live[to] = live[from]+x.bytes/x.width(), live[to]-x.bytes/x.width()
					spans[from], spans[to] = spans[from]+1, spans[to]-1
				}
			}
		}
	}
	for i, f := range files {
		live[i+1], spans[i+1] = live[i+1]+live[i], spans[i+1]+spans[i]
		if _, deleting := s.collector.deleteAt[f.Gen]; !deleting {
			size := s.collector.sizes[f.Gen]
			kept = append(kept, keptFile{f.Gen, size, min(live[i], size), spans[i] > 0})
		}
	}
	return kept, total
}

// sizesAtOnce limits the files that one step looks up after a start, since flushes wait meanwhile.
const sizesAtOnce = 1024

// keptFiles returns the files that the log has handed over, and notes the sizes of new ones.
func (s *Segments) keptFiles() sharedFiles {
	files, c := s.catalog.files(), &s.collector
	for len(files) > 0 && !files[len(files)-1].Kept() {
		files = files[:len(files)-1]
	}
	want := min(len(c.sizes)+sizesAtOnce, len(files))
	for i := len(files) - 1; i >= 0 && len(c.sizes) < want; i-- {
		if _, known := c.sizes[files[i].Gen]; !known {
			c.sizes[files[i].Gen], _ = s.fs.Stat(files[i].KeptName()) // a lost file has no size
			c.changed = true
		}
	}
	return files
}

// plan schedules unreferenced files for deletion, and starts a drain if one is due. Otherwise it starts a scan of a file
// that could be reclaimed unless a group of unknown state pins it.
func (s *Segments) plan(now time.Duration) {
	c := &s.collector
	files, scarce := s.keptFiles(), !s.roomy()
	if len(expired(c.retry, now)) == 0 && !c.changed && scarce == c.scarce {
		return
	}
	c.changed, c.scarce = false, scarce
	kept, total := s.estimateUsage(files)
	c.usage.Kept, c.usage.Dead = 0, 0
	kept = slices.DeleteFunc(kept, func(f keptFile) bool {
		if c.drain != nil && slices.Contains(c.drain.files, f.gen) {
			f.referred = true // the drain deletes it
		}
		if !f.referred && !c.holders.pinned(f.gen) {
			c.deleteAt[f.gen] = now + readGracePeriod
			return true
		}
		c.usage.Kept, c.usage.Dead = c.usage.Kept+f.size, c.usage.Dead+f.size-f.live
		return false
	})
	// Files of partitions with the same retention empty by themselves, so some dead space is better left alone.
	size := s.log.Options.FileSize
	excess := c.usage.Dead - 4*size - total*3/10
	urgent := excess > 4*size+total/10
	if d := c.drain; d != nil { // a paced drain can take long
		d.urgent = d.urgent || urgent || scarce
		return
	}
	wasteful := func(f *keptFile) bool {
		return (excess > 0 && f.live < f.size*8/10) || (scarce && f.live < f.size*9/10) || c.unerasable[f.gen]
	}
	due := func(f *keptFile) bool {
		_, failed := c.retry[f.gen]
		return !failed && !c.holders.pinned(f.gen) && wasteful(f)
	}
	room := 8 * size
	if free, err := s.fs.Free(s.dir); err == nil {
		room = min(room, free/4)
	}
	if window := chooseWindow(kept, due, room); len(window) > 0 {
		if i := slices.IndexFunc(window, func(f keptFile) bool { return c.suspect.contain(f.gen) }); i >= 0 {
			window = window[i : i+1]
		}
		c.drain = s.newDrain(window, scarce, urgent)
		return
	}
	for _, f := range kept {
		if c.holders.unscanned(f.gen) && (!f.referred || wasteful(&f)) {
			c.erasure = &erasure{file: files.find(f.gen), unknown: map[wal.GroupID]bool{}, scanOnly: true}
			return
		}
	}
}

// chooseWindow returns the emptiest of the files that are due, with as many of its neighbours as are due and whose live
// bytes fit into room. Draining neighbours together gives each partition larger writes.
func chooseWindow(kept []keptFile, due func(*keptFile) bool, room int64) []keptFile {
	best := -1
	for i := range kept {
		if due(&kept[i]) && (best < 0 || kept[i].size-kept[i].live > kept[best].size-kept[best].live) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	from, to := best, best+1
	room -= kept[best].live
	fits := func(i int) bool {
		outOfRange := i < 0 || i == len(kept)
		if outOfRange || to-from == maxWindow || !due(&kept[i]) || kept[i].live >= room {
			return false
		}
		room -= kept[i].live
		return true
	}
	for fits(from - 1) {
		from--
	}
	for fits(to) {
		to++
	}
	return kept[from:to]
}

// maxWindow is how many files are drained together. None of them is deleted before all are done.
const maxWindow = 32

// stillUnused filters a sorted list of files down to those that no span covers. Merged spans also cover the files between
// them; these are left to a drain.
func (s *Segments) stillUnused(gens []uint64) []uint64 {
	if len(gens) == 0 {
		return nil
	}
	for _, p := range s.groups {
		for _, seg := range p.state.Segments {
			if seg.place == nil {
				continue
			}
			for _, x := range seg.place.spans {
				from, _ := slices.BinarySearch(gens, x.first)
				if to, _ := slices.BinarySearch(gens, x.last+1); from < to {
					gens, s.collector.changed = slices.Delete(gens, from, to), true
				}
			}
		}
	}
	return gens
}

// deleteKept deletes the kept files in the sorted list gens. Unless atOnce is set, a file may only be renamed, to be deleted
// gradually; see Leaving.
func (s *Segments) deleteKept(gens []uint64, atOnce bool) error {
	for _, f := range s.forgetKept(gens) {
		if err := s.discard(f.KeptName(), atOnce); err != nil {
			return err
		}
	}
	return nil
}

func (s *Segments) discard(name string, atOnce bool) error {
	if !atOnce && leave(s.fs, name, s.dir, path.Base(name)) {
		s.left = true
		return nil
	}
	return remove(s.fs, name)
}

// forgetKept removes the kept files in the sorted list gens from the catalog, and returns them.
func (s *Segments) forgetKept(gens []uint64) (forgotten sharedFiles) {
	if len(gens) == 0 {
		return nil
	}
	files := s.catalog.files()
	s.catalog.setFiles(slices.DeleteFunc(slices.Clone(files), func(f *wal.SharedFile) bool {
		_, found := slices.BinarySearch(gens, f.Gen)
		return found
	}))
	s.catalog.mappings.drop(func(m *sharedMapping) bool { return slices.Contains(gens, m.gen) })
	for _, gen := range gens {
		forgotten = append(forgotten, files.find(gen))
		delete(s.collector.sizes, gen)
		delete(s.collector.deleteAt, gen)
		delete(s.collector.retry, gen)
		delete(s.collector.unerasable, gen)
		delete(s.collector.holders.scanned, gen)
	}
	return forgotten
}

// expired removes the files whose time has come from a schedule, and returns them in order.
func expired(schedule map[uint64]time.Duration, now time.Duration) (gens []uint64) {
	for gen, at := range schedule {
		if at <= now {
			gens = append(gens, gen)
			delete(schedule, gen)
		}
	}
	slices.Sort(gens)
	return gens
}
