package segment

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"syscall"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// readsAtOnce is how many batches a drain requests before it waits for the first. That keeps a cloud volume busy, and
// delays a commit by about 5 ms at 3,000 IOPS.
const readsAtOnce = 16

// drain copies all batches that segments have in some kept files to the segments' own files, each to its position,
// and syncs these. Deleting the kept files then completes it; no reference and no manifest changes. After a crash the
// work is done again.
type drain struct {
	files  []uint64 // in order
	todo   []drainedSegment
	next   int64 // the first segment's next reference; -1 until it is known
	scarce bool  // the disk is nearly full
	urgent bool
	// optional says that it only defragments. Its files should be in the page cache, and it stops at a corrupt batch.
	optional bool
	step     int64 // the budget of a step in bytes
	copied   int64
	opened   map[uint64]vfs.File
	queued   []queuedBatch
	buf      []byte
	reads    readCounter
}

// queuedBatch is a batch that was requested from a kept file, but not copied yet.
type queuedBatch struct {
	ref
	from *wal.SharedFile
}

type drainedSegment struct {
	group      wal.GroupID
	base       int64
	generation uint32
}

// DrainError reports damage that keeps a drain from copying a group's batches. Its files stay until it was repaired.
type DrainError struct {
	Group wal.GroupID
	Err   error // a *wal.CorruptionError
}

func (e *DrainError) Error() string { return e.Err.Error() }
func (e *DrainError) Unwrap() error { return e.Err }

func (s *Segments) newDrain(window []keptFile, scarce, urgent bool) *drain {
	d := &drain{next: -1, scarce: scarce, urgent: urgent, step: max(s.log.Options.FileSize/16, 1)}
	for _, f := range window {
		d.files = append(d.files, f.gen)
	}
	for _, id := range s.ids() {
		for _, seg := range s.groups[id].state.Segments {
			if slices.ContainsFunc(d.files, func(gen uint64) bool { return seg.place.touches(gen, gen) }) {
				d.todo = append(d.todo, drainedSegment{id, seg.Base, seg.Generation})
			}
		}
	}
	return d
}

// advanceDrain does one step of the drain. On a nearly full disk it does all of it, with the help of the reserve, so that
// nothing else takes that room.
func (s *Segments) advanceDrain(now time.Duration) (Work, error) {
	c, d := &s.collector, s.collector.drain
	err := s.drainStep(d)
	if d.scarce {
		err = s.drainRest(d, err)
	}
	var damage *DrainError
	switch {
	case err == nil && len(d.todo) > 0 && d.urgent:
		return UrgentWork, nil
	case err == nil && len(d.todo) > 0:
		return SomeWork, nil
	case err == nil: // no grace period: readers fall back to the segments' own files
		err = s.recycleKept(d.files, d.scarce)
	case errors.Is(err, syscall.ENOSPC):
		c.postpone(d.files, now+retryFull)
		err = nil
	case errors.As(err, &damage) && len(d.files) > 1: // most of them may not need the damaged part
		c.suspect = c.suspect.with(generations{d.files[0], d.files[len(d.files)-1]})
	case errors.As(err, &damage):
		c.postpone(d.files, now+retryDamaged)
	}
	c.drain = nil
	c.changed = true
	s.borrowed = false
	s.log.Leave(0)
	if err == nil {
		err = s.keepReserve()
	}
	if d.urgent || d.scarce {
		return UrgentWork, err
	}
	return SomeWork, err
}

// drainRest runs the drain to its end; err is the result of the previous step. On the first ENOSPC it releases the reserve
// and retries.
func (s *Segments) drainRest(d *drain, err error) error {
	for (err == nil && len(d.todo) > 0) || (errors.Is(err, syscall.ENOSPC) && !s.borrowed) {
		if err != nil {
			s.borrowed = true
			s.log.Leave(s.reserved)
			if _, err := s.spendReserve(); err != nil {
				return err
			}
		}
		err = s.drainStep(d)
	}
	return err
}

func (c *collector) postpone(gens []uint64, until time.Duration) {
	for _, gen := range gens {
		c.retry[gen] = until
	}
}

// retryNow makes the failed drains due, since a repair may have removed their cause.
func (c *collector) retryNow() {
	for gen := range c.retry {
		c.retry[gen] = 0
	}
}

// drainStep copies and syncs a bounded amount of batches. After an error the drain's position is unchanged.
func (s *Segments) drainStep(d *drain) error {
	step := d.todo[:min(len(d.todo), foldsAtOnce, s.MaxRound())]
	if d.optional {
		step = step[:min(len(step), max(int(d.step/(fileRequests*bytesPerRequest)), 1))]
	}
	var ids []wal.GroupID
	for _, x := range step {
		ids = append(ids, x.group)
	}
	// A group with batches in its own files always has a manifest, which goes with them when it is deleted.
	if ok, err := s.fold(slices.Compact(ids)...); err != nil {
		return err
	} else if !ok {
		return syscall.ENOSPC
	}
	var written []vfs.File
	var groups []*partition
	d.opened = map[uint64]vfs.File{}
	defer func() {
		for _, f := range slices.AppendSeq(written, maps.Values(d.opened)) {
			_ = f.Close() // what was written is synced, or does not count
		}
	}()
	done := 0
	next := d.next
	budget := d.step
	for ; done < len(step) && budget > 0; done++ {
		p, i := s.groups[step[done].group], -1
		if p != nil {
			i = p.state.find(step[done].base, step[done].generation)
		}
		if i < 0 { // the segment was removed meanwhile
			next = -1
			continue
		}
		if err := p.leaveFiles(s.fs); err != nil { // the writer may remember the end of the file
			return err
		}
		own, err := p.openOrCreate(s.fs, p.state.Segments[i].File())
		if err != nil {
			return err
		}
		written, groups = append(written, own), append(groups, p)
		d.copied = 0
		if next, err = d.copyBatches(p, &p.state.Segments[i], own, next, &budget); err != nil {
			return err
		}
		s.collector.usage.Drained += d.copied
		s.collector.cost.add(Cost{Bytes: 2 * d.copied, Requests: d.reads.take() + fileRequests})
		if next >= 0 {
			break
		}
	}
	if err := vfs.SyncAll(s.fs, written); err != nil {
		return fmt.Errorf("syncing drained batches: %s", err) // fatal even if it is ENOSPC
	}
	if err := syncNames(s.fs, groups...); err != nil {
		return err
	}
	d.todo, d.next = d.todo[done:], next
	return nil
}

// copyBatches copies the batches of a segment, from reference i on, until budget is used up. It returns the next
// reference, or -1 if it is done.
func (d *drain) copyBatches(p *partition, seg *SegmentInfo, own vfs.File, i int64, budget *int64) (int64, error) {
	refs, err := p.openRefs(seg, &pendingRows{place: seg.place})
	if err != nil {
		return 0, err
	}
	defer refs.close()
	if i < 0 {
		i = refs.search(func(r *ref) bool { return r.file >= d.files[0] })
	}
	own = vfs.KeepMargin(p.fs, own, p.dir)
	d.queued = d.queued[:0]
	for checked := false; ; i++ {
		var r ref
		from := i
		i, r = refs.from(i)
		if refs.damage != nil {
			return 0, &DrainError{p.id, refs.damage}
		}
		if i > from && !checked {
			if err := checkVoidRefs(p, seg); err != nil {
				return 0, err
			}
			checked = true
		}
		end := i == refs.rows || r.file > d.files[len(d.files)-1]
		if end || *budget <= 0 || len(d.queued) == readsAtOnce {
			if err := d.copyQueued(p, seg, own); err != nil {
				return 0, err
			}
		}
		switch {
		case end:
			return -1, nil
		case *budget <= 0:
			return i, nil
		}
		if k, member := slices.BinarySearch(d.files, r.file); !member { // skip to the next file of this drain
			i = max(i, refs.search(func(r *ref) bool { return r.file >= d.files[k] })-1)
			continue
		}
		requests := d.reads.count
		if err := d.request(p, r); err != nil {
			return 0, err
		}
		if d.optional && d.reads.count > requests { // the page cache has lost it
			*budget -= bytesPerRequest
		}
		d.copied += int64(r.length)
		*budget -= int64(r.length)
	}
}

// checkVoidRefs makes sure that every batch of a segment can be found. A repair zeros the reference of a batch that it
// has written to the own file, but corruption makes zeros too, and then a kept file has the only copy.
func checkVoidRefs(p *partition, seg *SegmentInfo) error {
	s, err := p.open(seg)
	if err == nil {
		defer s.close()
	}
	for k := int64(0); err == nil && k < seg.Rows; k++ {
		var r row
		r, err = s.row(k)
		if err != nil || r.base < 0 {
			continue
		}
		var prefix [batch.LengthPrefix]byte
		_, err = s.log.ReadAt(prefix[:], r.pos)
		if err == nil && prefix == [len(prefix)]byte{} {
			err = &wal.CorruptionError{File: path.Join(p.dir, refName(seg.Base, seg.Generation)), Offset: -1,
				What: fmt.Sprintf("no reference leads to the batch at offset %d", r.base)}
		}
	}
	err = gone(path.Join(p.dir, seg.IndexFile()), err)
	if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) {
		return &DrainError{p.id, err}
	}
	return err
}

// request queues a batch and begins to load it, unless its file is gone.
func (d *drain) request(p *partition, r ref) error {
	shared := p.catalog.files().find(r.file)
	if shared == nil {
		return nil
	}
	f := d.opened[r.file]
	if f == nil {
		var err error
		f, err = shared.Open(p.fs)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		d.opened[r.file] = f
	}
	d.queued = append(d.queued, queuedBatch{r, shared})
	offset, length := int64(r.offset), int64(r.length)
	if d.optional && vfs.Resident(f, offset, length) {
		return nil
	}
	requests := d.reads.count
	d.reads.read(r.file, offset, length)
	if d.reads.count > requests || length >= windowPage { // the kernel's readahead is better for a run of small batches
		vfs.Prefetch(f, offset, length)
	}
	return nil
}

// copyQueued writes the queued batches to a segment's own file, adjacent ones together.
func (d *drain) copyQueued(p *partition, seg *SegmentInfo, own vfs.File) error {
	for rest := d.queued; len(rest) > 0; {
		pos := rest[0].pos
		d.buf = d.buf[:0]
		for len(rest) > 0 && rest[0].pos == pos+int64(len(d.buf)) && len(d.buf) < outBytes {
			if err := d.read(p, seg, &rest[0]); err != nil {
				return err
			}
			rest = rest[1:]
		}
		if len(d.buf) == 0 {
			continue
		}
		if err := own.WriteV([][]byte{d.buf}, pos); err != nil {
			return err
		}
	}
	d.queued = d.queued[:0]
	return nil
}

// read adds a batch to the buffer, unless its file no longer has it. Only an optional drain verifies it; otherwise a
// corrupt batch stays corrupt, and the checksum in its index row reveals that.
func (d *drain) read(p *partition, seg *SegmentInfo, r *queuedBatch) error {
	f, shared := d.opened[r.file], r.from
	have := len(d.buf)
	b := slices.Grow(d.buf, int(r.length))[:have+int(r.length)]
	switch n, err := f.ReadAt(b[have:], int64(r.offset)); {
	case n == int(r.length) && d.optional && !batch.Intact(b[have:]):
		return &DrainError{p.id, &wal.CorruptionError{File: path.Join(p.dir, seg.File()), Offset: r.pos,
			What: fmt.Sprintf("checksum mismatch in its batch in %s at offset %d", shared.Path(), r.offset)}}
	case n == int(r.length):
		d.buf = b
	case !errors.Is(err, io.EOF): // a file is short if a crash has interrupted its deletion
		return &DrainError{p.id, &wal.CorruptionError{File: path.Join(p.dir, seg.File()), Offset: r.pos,
			What: fmt.Sprintf("cannot read its batch from %s: %v", shared.Path(), err)}}
	}
	return nil
}

// Drained reports whether a segment's references lead to no file any more, so that nothing reads them.
func (r *SegmentReader) Drained(seg *SegmentInfo) bool {
	b := placedBatches{files: r.catalog.files()}
	return seg.place == nil || !slices.ContainsFunc(seg.place.spans, b.exists)
}
