package segment

import (
	"encoding/binary"
	"errors"
	"io"
	"sort"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Cleaning is a compaction under way. It reads sealed segments, which never change, and writes new ones
// beside them, so it can work beside the segment writer. The first pass finds the newest offset of every key
// in the part of the log that was never compacted; the second pass writes the records that are still the
// newest of their key.
//
// It also keeps
//
//   - everything from the first undecided transaction on, and the record before it
//   - all abort markers, and commit markers while they are needed (clean_marker.go)
//   - tombstones until their delete horizon
//
// Records of aborted transactions are removed. Their markers are found in the part of the log that is read,
// since no compaction gets past an undecided transaction. The rows of abort markers are written anew for what
// is left of the log: a transaction without any records left begins at its marker.
type Cleaning struct {
	groupFiles
	reader *SegmentReader
	job    CleanJob
	old    []SegmentInfo

	cleaned int64 // earlier compactions cleaned the log up to here
	gone    wal.Index
	gen     uint32
	indexed int64 // from here on, abort markers have rows in .txn files

	keys *keyMap
	txns map[kafka.ProducerID]*openTxn
	// aborted has the offset ranges of aborted transactions, by producer.
	aborted map[kafka.ProducerID][][2]int64
	pending []batchPlace // of a committed transaction, whose keys are read next
	reached int64        // offset of the newest batch that the first pass has read
	end     int64        // the map has all keys of records below this offset
	limit   int64        // the map counts as full from this offset on
	resume  resumePoint  // of an interrupted compaction that this one continues
	ahead   lookAhead
	last    int64 // last offset of the old segments; a marker there stays, so that the log does not end with a gap

	rewriting bool
	at        int // segment that is being read, an index in old
	from      int // the first segment of the current part, likewise
	scan      *segmentScan
	out       *segmentOut
	removed   int64
	txnsRead  OpenTxns // open at the current position of the old log
	txnsLeft  OpenTxns // the same for what is left of the log
	done      []SegmentInfo
	work      int64 // bytes read and written
	requests  int   // disk requests of the current step
}

// openTxn is a transaction while the first pass looks for its marker.
type openTxn struct {
	first   int64
	batches []batchPlace
}

type batchPlace struct {
	segment int
	row     row
}

// NewCleaning prepares a compaction. It returns nil when there is nothing to compact.
func NewCleaning(r *SegmentReader, job CleanJob) (*Cleaning, error) {
	st, err := r.State(job.Group)
	if err != nil {
		return nil, err
	}
	c := &Cleaning{groupFiles: r.files(job.Group), reader: r, job: job, cleaned: st.CleanedTo, gen: st.Generation | 1, indexed: st.IndexedFrom,
		aborted: map[kafka.ProducerID][][2]int64{}}
	if c.gen == st.Generation {
		c.gen += 2
	}
	c.old = job.segments(st)
	if len(c.old) > 0 && job.Below > 0 {
		return c.beginTrim()
	}
	if len(c.old) == 0 || c.old[len(c.old)-1].NextOffset <= c.cleaned {
		return nil, nil
	}
	c.resume, c.limit = job.bounds(st)
	c.first()
	c.last = c.end - 1
	return c, nil
}

// first begins the first pass.
func (c *Cleaning) first() {
	if c.keys == nil {
		c.keys = newKeyMap(max(c.job.KeyBuffer, minKeyBuffer))
	}
	clear(c.keys.slots)
	c.keys.used, c.txns = 0, map[kafka.ProducerID]*openTxn{}
	c.end = c.old[len(c.old)-1].NextOffset
	for c.at = 0; c.old[c.at].NextOffset <= c.cleaned; {
		c.at++
	}
}

// Step works on about as many bytes as asked for, and returns how many it has read and written. done is nil
// until the compaction, or a part, is finished. ENOSPC is returned before the disk is quite full (room.go). After an
// error the log is unchanged, and Abandon must be called.
func (c *Cleaning) Step(about int) (bytes int64, done *Cleaned, err error) {
	before := c.work
	c.requests = 0
	if c.rewriting {
		err = crowds(c.fs, c.dir, littleRoom, c.written)
	}
	for err == nil && c.work-before < int64(about) && c.requests <= about/bytesPerRequest {
		if len(c.pending) > 0 {
			err = c.learnAgain()
			continue
		}
		if c.scan == nil {
			if c.rewriting && (c.at == len(c.old) || c.partFull()) {
				done, err = c.finish()
				return c.work - before, done, err
			}
			if c.at == len(c.old) {
				if c.lookAgain() {
					c.first()
				} else {
					c.settle()
				}
				continue
			}
			if c.rewriting {
				if err = c.begin(&c.old[c.at]); err != nil {
					break
				}
			}
			if c.scan, err = c.groupFiles.scan(&c.old[c.at]); err != nil && c.dropped(c.at) {
				err = nil
				c.pass()
			}
			continue
		}
		var r row
		var b []byte
		r, b, err = c.scan.next()
		c.charge(c.scan)
		switch {
		case errors.Is(err, io.EOF), err != nil && c.dropped(c.at):
			err = nil
			c.pass()
		case err != nil:
		case c.rewriting:
			c.out.covers(r.index)
			if b != nil {
				err = c.rewrite(&r, b)
			}
		case b != nil && r.last >= c.cleaned:
			c.reached = r.base
			err = c.learn(&r, b)
			c.learnt()
		}
	}
	return c.work - before, nil, err
}

// Requests returns about how many disk requests the last Step took.
func (c *Cleaning) Requests() int { return c.requests }

func (c *Cleaning) charge(s *segmentScan) {
	cost := s.takeCost()
	c.work += cost.Bytes
	c.requests += cost.Requests
}

// pass continues with the next segment.
func (c *Cleaning) pass() {
	if c.scan != nil {
		c.scan.close()
		c.scan = nil
	}
	if c.rewriting {
		c.out.info.NextOffset = c.old[c.at].NextOffset
		c.out.info.LastIndex = max(c.out.info.LastIndex, c.old[c.at].LastIndex)
	}
	c.at++
}

// dropped reports whether a segment that cannot be read is below the log start by now. Then nothing of it is
// missed.
func (c *Cleaning) dropped(i int) bool {
	st, err := c.reader.State(c.job.Group)
	return err == nil && len(st.Segments) > 0 && st.Segments[0].Base >= c.old[i].NextOffset
}

// full reports whether the map of keys ends before the segments do.
func (c *Cleaning) full() bool { return c.end < c.old[len(c.old)-1].NextOffset }

// learn processes a batch in the first pass: it puts the keys into the map, or handles a transaction's
// marker.
func (c *Cleaning) learn(r *row, b []byte) error {
	h, ok := batch.ParseHeader(b)
	if !ok {
		return &wal.CorruptionError{File: c.scan.name, Offset: r.pos, What: "invalid record batch"}
	}
	switch {
	case h.Control():
		return c.decide(&h, b)
	case h.Transactional() && !within(c.ahead.committed[h.ProducerID], r.base):
		t := c.txns[h.ProducerID]
		if c.wasAborted(h.ProducerID, r.base) || t == nil && c.ahead.looking && r.base >= c.ahead.upTo {
			return nil
		}
		if t == nil {
			t = &openTxn{first: r.base}
			c.txns[h.ProducerID] = t
		}
		if !c.ahead.looking {
			t.batches = append(t.batches, batchPlace{c.at, *r})
		}
		return nil
	case c.ahead.looking:
		return nil
	}
	return c.keysOf(b, r.base)
}

// keysOf puts the keys of a batch into the map. If there is no room for one, the map ends at the offset
// before, or within the batch if that alone fills the map.
func (c *Cleaning) keysOf(b []byte, before int64) error {
	if before >= c.limit {
		c.end = c.limit
		return nil
	}
	alone := c.keys.used == 0
	for r, err := range batch.Records(b) {
		if err != nil {
			return err
		}
		if r.Key == nil || int64(r.Offset) < c.cleaned {
			continue
		}
		if !c.keys.put(r.Key, int64(r.Offset)) {
			c.end = before
			if alone {
				c.end = int64(r.Offset)
			}
			return nil
		}
	}
	return nil
}

// decide handles a transaction's marker. The keys of a committed transaction are read next; an aborted one is
// remembered.
func (c *Cleaning) decide(h *batch.Header, b []byte) error {
	t := c.txns[h.ProducerID]
	if t == nil {
		return nil // it wrote nothing here
	}
	commit, known := false, false
	for r, err := range batch.Records(b) {
		if err != nil {
			return err
		}
		if len(r.Key) >= 4 {
			kind := binary.BigEndian.Uint16(r.Key[2:])
			commit, known = kind == 1, kind <= 1
		}
	}
	if !known {
		return nil
	}
	delete(c.txns, h.ProducerID)
	if !commit {
		c.aborted[h.ProducerID] = append(c.aborted[h.ProducerID], [2]int64{t.first, int64(h.BaseOffset)})
		return nil
	}
	if c.ahead.looking {
		c.ahead.committed[h.ProducerID] = append(c.ahead.committed[h.ProducerID], [2]int64{t.first, int64(h.BaseOffset)})
	}
	c.pending = t.batches
	return nil
}

// learnAgain reads the keys of the next batch of a committed transaction. The map may end within the
// transaction, since all of it is decided.
func (c *Cleaning) learnAgain() error {
	p := c.pending[0]
	c.pending = c.pending[1:]
	data, err := c.again(p)
	if err != nil && c.dropped(p.segment) {
		return nil
	}
	if err == nil {
		err = c.keysOf(data, p.row.base)
	}
	c.learnt()
	return err
}

// again reads a batch a second time.
func (c *Cleaning) again(p batchPlace) ([]byte, error) {
	s, err := c.groupFiles.scan(&c.old[p.segment])
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.bytes = 0 // no read-ahead
	b, err := s.batch(&p.row)
	c.work += int64(len(b))
	return b, err
}

// settle ends the first pass. What can be compacted ends before the first undecided transaction. Segments
// behind that are left alone, and so are all others if nothing new can be compacted.
func (c *Cleaning) settle() {
	c.end = c.decided()
	if c.resume.at > 0 {
		c.end = min(c.end, c.resume.end)
	}
	c.rewriting = true
	n := 0
	for n < len(c.old) && c.old[n].Base < c.end && c.end > c.cleaned {
		n++
	}
	c.old = c.old[:n]
	c.from = countBelow(c.old, c.resume.at)
	c.at = c.from
	for _, t := range c.resume.open {
		c.txnsRead.Begin(t.producer, t.first)
		c.txnsLeft.Begin(t.producer, t.first)
	}
}

// begin chooses the new segment for the records of an old one: the current one if it stays small enough, else
// another.
func (c *Cleaning) begin(seg *SegmentInfo) error {
	if c.out != nil && c.out.info.Bytes+int64(c.out.buffered)+seg.Bytes <= c.job.SegmentBytes {
		return nil
	}
	if err := c.close(); err != nil {
		return err
	}
	out, err := newSegmentOut(c.fs, c.dir, SegmentInfo{Base: seg.Base, NextOffset: seg.Base, MaxTimestamp: -1, OffsetOfMax: -1, Sealed: true, Compacted: true,
		Generation: c.gen, DataEnd: seg.Base, FirstIndex: seg.FirstIndex, LastIndex: seg.LastIndex})
	c.out = out
	return err
}

func (c *Cleaning) close() error {
	if c.out == nil {
		return nil
	}
	c.requests += 2 * fileRequests
	info, err := c.out.close()
	if err == nil {
		c.done = append(c.done, info)
		c.out = nil
	}
	return err
}

// rewrite writes what is left of a batch.
func (c *Cleaning) rewrite(r *row, b []byte) error {
	h, ok := batch.ParseHeader(b)
	if !ok {
		return &wal.CorruptionError{File: c.scan.name, Offset: r.pos, What: "invalid record batch"}
	}
	left := b
	var err error
	if t, _ := c.txnsRead.Take(&h, b); c.job.Below > 0 {
		left, err = c.trim(&h, b)
	} else if h.Control() {
		left, err = c.marker(&h, r, b, t.First < t.Last)
	} else if int64(h.BaseOffset) < c.end {
		horizon, marked := h.DeleteHorizon()
		expired := marked && int64(horizon) <= c.job.Now
		// The parts before an interruption may have kept older values. A split batch got its horizon with its first piece.
		if r.last >= c.cleaned && (c.resume.at > 0 || r.base < c.cleaned) {
			expired = false
		}
		aborted := h.Transactional() && c.wasAborted(h.ProducerID, r.base)
		gone := false
		left, err = batch.Filter(b, c.horizon(0), func(x *batch.Record) bool {
			if int64(x.Offset) >= c.end-1 { // consumers that read up to the last stable offset must get there
				return true
			}
			if aborted || x.Key == nil {
				return false
			}
			switch newest := c.keys.newest(x.Key); {
			case newest >= c.end: // read_committed consumers may not see the newer record yet
				return true
			case newest > int64(x.Offset):
				return false
			case x.Value == nil && expired:
				gone = true
				return false
			}
			return true
		})
		if left == nil && r.last == c.end-1 { // a mirror's source has removed that last record
			left, gone = b, false
		}
		if gone {
			c.forget(r.index)
		}
	}
	if err != nil {
		return &wal.CorruptionError{File: c.scan.name, Offset: r.pos, What: err.Error()}
	}
	n := int64(h.RecordCount)
	if left == nil {
		c.removed += n
		return nil
	}
	lh, _ := batch.ParseHeader(left)
	c.removed += n - int64(lh.RecordCount)
	c.work += int64(len(left))
	if a, aborted := c.txnsLeft.Take(&lh, left); aborted && a.Last >= c.indexed {
		c.out.aborted(&a)
	}
	return c.out.append(r, left, int64(lh.MaxTimestamp))
}

func (c *Cleaning) wasAborted(id kafka.ProducerID, offset int64) bool {
	return within(c.aborted[id], offset)
}

// within reports whether an offset is in one of the ranges, which are in order.
func within(ranges [][2]int64, offset int64) bool {
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i][1] > offset })
	return i < len(ranges) && ranges[i][0] <= offset
}

// finish makes the new segments durable.
func (c *Cleaning) finish() (*Cleaned, error) {
	if err := c.close(); err != nil {
		return nil, err
	}
	if err := c.fs.SyncDir(c.dir); err != nil {
		return nil, err
	}
	out := &Cleaned{Group: c.job.Group, Old: c.old[c.from:c.at], New: c.done, Generation: c.gen, CleanedTo: max(c.cleaned, c.end),
		GoneTo: c.gone, Removed: c.removed, More: c.at < len(c.old)}
	if out.More {
		out.resume = c.resumePoint()
		out.CleanedTo = max(c.cleaned, out.resume.at)
	}
	return out, nil
}

// Abandon gives the compaction up and removes what it wrote; it leaves large files to Leaving.
func (c *Cleaning) Abandon() {
	if c.scan != nil {
		c.scan.close()
		c.scan = nil
	}
	gone := c.done
	if c.out != nil {
		c.out.closeFiles()
		gone = append(gone, c.out.info)
		c.out = nil
	}
	for i := range gone {
		f := gone[i].files()
		for _, name := range []string{f[0], f[1], gone[i].TxnFile()} {
			_, _ = unlink(c.fs, c.dir, name) // what stays is removed by the next start
		}
	}
}
