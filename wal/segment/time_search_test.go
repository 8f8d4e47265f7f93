package segment

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// timeline is a segment of one-record batches whose timestamps are roughly in order.
type timeline struct {
	*feed
	t       *testing.T
	mem     *memfs.Mem
	disk    *vfs.Faults
	s       *Segments
	rng     *rand.Rand
	entries []SegmentEntry // by offset
}

func newTimeline(t *testing.T, level7 bool, batches int) *timeline {
	l := &timeline{feed: newFeed(2), t: t, mem: memfs.NewMem(), rng: rand.New(rand.NewPCG(1, 2))}
	l.disk = vfs.NewFaults(l.mem)
	l.s = openSegments(t, l.disk)
	if level7 {
		l.s.RecordProgress()
	}
	mustAppend(t, l.s, l.append(l.other(false)))
	l.grow(batches, false)
	return l
}

func timedEntry(index wal.Index, offset, timestamp int64) SegmentEntry {
	b := batch.Build(batch.Params{}, []batch.Record{
		{Timestamp: kafka.Timestamp(timestamp), Key: strconv.AppendInt(nil, offset, 10), Value: []byte("v")}})
	batch.Stamp(b, kafka.Offset(offset), 1)
	return SegmentEntry{Entry: wal.Entry{Index: index, Term: 1, Data: b}, BaseOffset: offset, LastOffset: offset,
		MaxTimestamp: timestamp}
}

func (l *timeline) grow(batches int, hold bool) {
	for range batches {
		timestamp := l.offset + l.rng.Int64N(500)
		if l.offset == blockRows-1 { // the first row of the second block is from the future
			timestamp = 1 << 50
		}
		l.index++
		l.entries = append(l.entries, timedEntry(l.index, l.offset, timestamp))
		l.offset++
	}
	a := l.append(l.entries[len(l.entries)-batches:]...)
	a.Hold = hold
	mustAppend(l.t, l.s, a)
}

func (l *timeline) restart() {
	l.s.Close()
	l.s = openSegments(l.t, l.disk)
	l.s.RecordProgress()
}

// search checks both kinds of search in a range, and returns what they read with a cold cache.
func (l *timeline) search(from, to, timestamp int64) vfs.VolumeUsage {
	l.t.Helper()
	device := vfs.NewDevice(vfs.GP3, func(step vfs.Step) { step(0) })
	l.disk.UseDevice(device)
	defer l.disk.UseDevice(nil)
	var first []byte
	largest := int64(-1)
	for _, e := range slices.Backward(l.entries[from:to]) {
		largest = max(largest, e.MaxTimestamp)
		if e.MaxTimestamp >= timestamp {
			first = e.Data
		}
	}
	c := ColdRange{Group: 2, From: from, To: to}
	if got, err := l.s.Reader().FindBatch(c, timestamp); err != nil || !bytes.Equal(got, first) {
		l.t.Fatalf("time %d in [%d, %d): found %x, want %x: %v", timestamp, from, to, got, first, err)
	}
	if got, err := l.s.Reader().LargestTimestamp(c); err != nil || got != largest {
		l.t.Fatalf("largest time in [%d, %d): %d, want %d: %v", from, to, got, largest, err)
	}
	return device.Usage()
}

func (l *timeline) checkCheap(when string) {
	l.t.Helper()
	from, to, timestamp := int64(blockRows), l.offset, l.offset-blockRows
	for i := range 12 {
		used := l.search(from, to, timestamp)
		if i == 0 {
			l.t.Logf("%s: %d bytes in %d requests", when, used.ReadBytes, used.Reads)
		}
		if used.ReadBytes >= 1_000_000 || used.Reads > 48 { // two binary searches for offsets take up to 32
			l.t.Fatalf("%s: time %d in [%d, %d): %+v", when, timestamp, from, to, used)
		}
		from = l.rng.Int64N(l.offset / 2)
		to = from + l.rng.Int64N(l.offset-from)
		timestamp = l.rng.Int64N(l.offset)
	}
}

func searchThroughLifecycle(t *testing.T, batches int) {
	l := newTimeline(t, true, batches)
	l.checkCheap("open")
	l.restart()
	l.checkCheap("restarted")
	l.grow(blockRows, true)
	l.restart()
	l.grow(blockRows, false)
	l.checkCheap("copied")
	mustAppend(t, l.s, l.append(l.other(true)))
	done, err := compactOnce(l.disk, l.s, CleanJob{Group: 2, UpTo: l.offset, SegmentBytes: 1 << 30, KeyBuffer: 64 << 20})
	if err != nil || done == nil || len(done.New) != 1 {
		t.Fatalf("compaction: %+v, %v", done, err)
	}
	l.restart()
	l.checkCheap("compacted")
}

func TestTimeSearchReadsLittle(t *testing.T) { searchThroughLifecycle(t, 30_000) }

func TestTimeSearchInMillionBatches(t *testing.T) {
	suite.Require(t, suite.Extended)
	searchThroughLifecycle(t, 1_000_000)
}

func TestTimeSearchInReleasedSegment(t *testing.T) {
	l := newTimeline(t, false, 30_000)
	if version := disktest.Read(t, l.mem, "segments/2/manifest")[8]; version > 4 {
		t.Fatalf("manifest version %d below level 7", version)
	}
	l.restart()
	l.grow(blockRows, false)
	l.search(0, l.offset, 0)
	l.checkCheap("searched before")
	mustAppend(t, l.s, l.append(l.other(true)))
	l.restart()
	l.checkCheap("sealed and restarted")
}

func TestTimeSearchAfterRestartInBlock(t *testing.T) {
	l := newTimeline(t, true, blockRows+10)
	l.restart()
	l.grow(blockRows, false)
	l.search(0, l.offset, 1<<40)
}

func TestTimeSearchAfterRepair(t *testing.T) {
	for name, repair := range map[string]func(*timeline){
		"rows move": func(l *timeline) {
			disktest.Must(t, l.mem.Remove("segments/2/"+idxName(0, 0)))
			l.restart()
		},
		"a timestamp changes": func(l *timeline) {
			l.entries[0] = timedEntry(2, 0, 1<<40)
			if why, err := l.s.Mend(&Mend{Group: 2, At: 1, Entries: l.entries[:1], Other: true}); why != "" || err != nil {
				t.Fatal(why, err)
			}
		},
	} {
		t.Log(name)
		l := newTimeline(t, true, 2*blockRows)
		before := l.s.groups[2].state.Segments[0].times
		repair(l)
		racing := &openSegment{times: before}
		l.s.Reader().checkSummary(&ColdRange{Group: 2}, racing)
		if racing.times.known() != "" {
			t.Error("a concurrent search uses the old summary")
		}
		l.search(0, l.offset, 1<<40)
		l.restart()
		l.search(0, l.offset, 1<<40)
	}
}

func summarizedState(segments, blocks int) *SegmentState {
	seg := SegmentInfo{Rows: int64(blocks) * blockRows, times: timeSummary{blocks: blockTimes(make([]byte, 8*blocks))}}
	return &SegmentState{Segments: slices.Repeat([]SegmentInfo{seg}, segments), summarized: true}
}

func TestTimeSummariesAreBounded(t *testing.T) {
	st := summarizedState(1000, 250)
	b := encodeManifest(st)
	if added := len(b) - len(encodeManifest(summarizedState(1000, 0))); added > maxSummaryBytes {
		t.Errorf("summaries take %d bytes", added)
	}
	if got := decodeManifest(b[16:], manifestVersion); got == nil || got.Segments[999] != st.Segments[999] {
		t.Error("the newest segment has lost its summary")
	}
}
