package segment

import (
	"errors"
	"slices"
	"sort"
	"syscall"
	"time"

	"chronik/wal"
)

// Replaying a few partitions from kept files takes one disk request for each batch. Defragmentation drains such files
// while the disk has time to spare, newest first, since those have the longest life ahead.
const (
	// scatteredBelow is the mean size of a file's extents, in multiples of the log's LargeEntry, below which a cloud volume
	// runs out of requests before it runs out of bandwidth.
	scatteredBelow = 6
	// leastGain is how many extents a drain must join for each segment that it writes to.
	leastGain = 8
	// groupsPerPlan spaces the searches of a larger node, so that they take no larger share of its time.
	groupsPerPlan = 4000
	// windowTimeout is how long a busy node waits for a window to fill.
	windowTimeout = time.Hour
	// retryWindow is the pause before a failed window is tried again.
	retryWindow = time.Hour
)

// DefragmentPolicy holds the decisions of the caller of Defragment.
type DefragmentPolicy struct {
	// MinAge returns the age from which a group's batches are worth rewriting, or false if they never are.
	MinAge func(wal.GroupID) (time.Duration, bool)
	// Window is how many bytes of files the page cache is trusted to hold while they are drained.
	Window int64
	// Step is about how many bytes a call reads or writes.
	Step int64
	// PlanEvery is the interval between searches that find nothing.
	PlanEvery time.Duration
	// Idle says that clients have stopped writing, so that no more files are expected.
	Idle bool
}

type defragmenter struct {
	seen     map[uint64]time.Duration // when a plan first saw each shared file
	failed   map[uint64]time.Duration // when to retry each file
	nextPlan time.Duration
	left     int64 // the live bytes of scattered files at the last plan, less those drained since

	drain  *drain
	unread []extent // of the drain's files
}

// scatter is an estimate of how the live batches lie in a shared file.
type scatter struct {
	bytes float64
	// These count only the segments that are worth rewriting. weighted is the sum of their batches times their bytes.
	segments, batches, weighted float64
}

func (s *scatter) add(x scatter, sign float64) {
	s.bytes += sign * x.bytes
	s.segments += sign * x.segments
	s.batches += sign * x.batches
	s.weighted += sign * x.weighted
}

// extents returns how many of the batches follow one of another segment, if their order is random.
func (s *scatter) extents() float64 { return s.batches - s.weighted/max(s.bytes, 1) }

func worthDraining(window []scatter) bool {
	extents, segments := 0.0, 1.0
	for i := range window {
		extents += window[i].extents()
		segments = max(segments, window[i].segments)
	}
	return extents >= leastGain*segments
}

// Defragment does one step of defragmentation, and returns about how many bytes remain, or 0 if it found nothing to do.
// now and the errors are as for Collect, whose work comes first.
func (s *Segments) Defragment(now time.Duration, policy DefragmentPolicy) (left int64, err error) {
	f := &s.defragmenter
	if !s.sharing() || s.collector.drain != nil || s.collector.erasure != nil {
		return 0, nil
	}
	if f.drain == nil && now >= f.nextPlan {
		f.nextPlan = now + policy.PlanEvery*time.Duration(1+len(s.groups)/groupsPerPlan)
		s.planDefragmentation(now, policy)
	}
	switch {
	case f.drain == nil:
		return 0, nil
	case len(f.unread) > 0:
		s.loadWindow(policy.Step)
	default:
		err = s.drainWindow(now, policy.Step)
	}
	return max(f.left, 1), err
}

// loadWindow reads a piece of the window into the page cache, so that the drain's small reads need no disk requests.
// Errors are left to those reads.
func (s *Segments) loadWindow(step int64) {
	f := &s.defragmenter
	x := &f.unread[0]
	end := min(x.from+step, x.to)
	if file, err := x.file.Open(s.fs); err == nil {
		f.drain.buf = slices.Grow(f.drain.buf[:0], int(end-x.from))
		_, _ = file.ReadAt(f.drain.buf[:end-x.from], x.from)
		_ = file.Close() // it was only read
	}
	s.collector.cost.add(Cost{Bytes: end - x.from})
	x.from = end
	if x.from == x.to {
		f.unread = f.unread[1:]
	}
}

func (s *Segments) drainWindow(now time.Duration, step int64) error {
	f, c := &s.defragmenter, &s.collector
	d, before := f.drain, c.usage.Drained
	d.step = step
	err := s.drainStep(d)
	f.left -= c.usage.Drained - before
	if err == nil && len(d.todo) > 0 {
		return nil
	}
	f.drain, f.nextPlan = nil, now
	if err == nil {
		c.changed = true
		files := s.catalog.files() // the collector may have deleted some meanwhile
		return s.recycleKept(slices.DeleteFunc(d.files, func(gen uint64) bool { return files.find(gen) == nil }), false)
	}
	for _, gen := range d.files {
		f.failed[gen] = now + retryWindow
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// ages returns for how long each file has been known. That understates the age of files from before the start.
func (f *defragmenter) ages(files sharedFiles, now time.Duration) []time.Duration {
	ages, seen := make([]time.Duration, len(files)), make(map[uint64]time.Duration, len(files))
	for i, file := range files {
		if at, known := f.seen[file.Gen]; known {
			ages[i] = now - at
		}
		seen[file.Gen] = now - ages[i]
	}
	f.seen = seen
	return ages
}

// estimateScatter assumes that a span's bytes are spread evenly over its files, in batches of the segment's mean size.
func (s *Segments) estimateScatter(files sharedFiles, ages []time.Duration, policy DefragmentPolicy) []scatter {
	all := make([]scatter, len(files)+1) // at first, the differences from the file before
	spread := func(from, to int, each scatter) {
		if from < to {
			all[from].add(each, 1)
			all[to].add(each, -1)
		}
	}
	for _, id := range s.ids() {
		minAge, worthwhile := policy.MinAge(id)
		old := sort.Search(len(ages), func(i int) bool { return !worthwhile || ages[i] < minAge })
		for _, seg := range s.groups[id].state.Segments {
			if seg.place == nil {
				continue
			}
			batchSize := seg.place.meanBatch()
			for _, x := range seg.place.spans {
				from, to := files.between(x.first, x.last)
				bytes := float64(x.bytes) / float64(x.width())
				spread(from, to, scatter{bytes: bytes})
				spread(from, min(to, old), scatter{segments: 1, batches: bytes / batchSize, weighted: bytes * bytes / batchSize})
			}
		}
	}
	for i := range files {
		all[i+1].add(all[i], 1)
	}
	return all[:len(files)]
}

// planDefragmentation starts a drain of the newest window of scattered files that is worth it.
func (s *Segments) planDefragmentation(now time.Duration, policy DefragmentPolicy) {
	f, c, files := &s.defragmenter, &s.collector, s.catalog.files()
	ages := f.ages(files, now)
	free, err := s.fs.Free(s.dir)
	if len(files) == 0 || err != nil || !s.log.Roomy(free/2) || s.log.Purging() {
		return
	}
	expired(f.failed, now)
	all, kept := s.estimateScatter(files, ages, policy), len(s.keptFiles())
	if policy.Idle && s.ringIsScattered(all[kept:]) {
		s.log.Purge() // an idle log never retires its files by itself
		return
	}
	due := make([]bool, kept)
	f.left = 0
	for i, file := range files[:kept] {
		_, failed := f.failed[file.Gen]
		due[i] = s.scattered(all[i]) && c.sizes[file.Gen] > 0 && !failed && !c.holders.pinned(file.Gen)
		if due[i] {
			f.left += int64(all[i].bytes)
		}
	}
	full := int(min(max(min(policy.Window, free/8)/s.catalog.fileSize, 1), maxWindow))
	for to := kept; to > 0; to-- {
		from := to
		for from > 0 && due[from-1] && to-from < full {
			from--
		}
		if worthDraining(all[from:to]) && (to-from == full || policy.Idle || ages[from] >= windowTimeout) {
			s.beginDefragmentation(files[from:to])
			return
		}
	}
}

func (s *Segments) scattered(x scatter) bool {
	return x.extents() >= 1 && x.bytes < x.extents()*float64(scatteredBelow*s.catalog.largeEntry)
}

// ringIsScattered reports whether draining the log's live files is worth the cost of replacing them.
func (s *Segments) ringIsScattered(ring []scatter) bool {
	var bytes float64
	for _, x := range ring {
		if s.scattered(x) {
			bytes += x.bytes
		}
	}
	return bytes >= float64(s.catalog.fileSize/4) && worthDraining(ring)
}

func (s *Segments) beginDefragmentation(files sharedFiles) {
	f := &s.defragmenter
	var window []keptFile
	for _, file := range files {
		window = append(window, keptFile{gen: file.Gen})
		f.unread = append(f.unread, extent{file, 0, s.collector.sizes[file.Gen]})
	}
	f.drain = s.newDrain(window, false, false)
	f.drain.optional = true
}
