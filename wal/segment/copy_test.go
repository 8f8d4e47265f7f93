package segment

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// leaderSegments are those of a partition's leader: several, with rows that have no records.
func leaderSegments(t *testing.T, logStart int64) (*memfs.Mem, *feed, *SegmentState) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	for range 5 {
		a := f.append(f.other(false), f.batch(3), f.batch(2), f.other(true))
		a.NextOffset, a.LogStart = f.offset-5, logStart
		mustAppend(t, s, a)
		f.term++
	}
	mustAppend(t, s, f.append(f.batch(1), f.other(false)))
	s.Close()
	return disk, f, s.Groups()[2]
}

// copying is a follower's way to its leader's segments, in small chunks, as a replica goes it.
type copying struct {
	s      *Segments
	from   wal.Index
	offset int64
	gone   wal.Index
	open   OpenTxns
}

// newCopying begins behind what the follower has, and goes on with what was held when the process ended.
func newCopying(s *Segments) *copying {
	c := &copying{s: s, from: 1}
	if st := s.Groups()[2]; st != nil {
		if st.Copy != nil {
			st = st.Copy
		}
		c.from, c.offset, c.open = st.Last.Index+1, st.NextOffset, openBehind(s, st)
	}
	return c
}

// copyFrom brings a follower's segments to where the leader's are.
func copyFrom(leader *SegmentReader, s *Segments, upTo wal.Index) error {
	c := newCopying(s)
	for c.from <= upTo {
		if err := c.step(leader, upTo); err != nil {
			return err
		}
	}
	return nil
}

func (c *copying) step(leader *SegmentReader, upTo wal.Index) error {
	got, err := leader.Entries(CopyRange{Group: 2, From: c.from, UpTo: upTo, GoneTo: c.gone, Offset: c.offset, MaxBytes: 200})
	if err != nil {
		return err
	}
	a := SegmentAppend{Group: 2, Name: "topic-2", Entries: got.Entries, NextOffset: c.offset, Hold: true, Checkpoint: []byte("copied")}
	if len(got.Entries) == 0 && (got.Holes == nil || got.Holes.Last.Index == 0) {
		c.from, c.offset, c.open = got.First, got.FirstOffset, OpenTxns{}
		if got.Holes != nil {
			c.gone = got.Holes.GoneTo
		}
		a.Restart, a.NextOffset = true, c.offset
	}
	for _, e := range got.Entries {
		c.from = e.Index + 1
		if e.BaseOffset >= 0 {
			c.offset = e.LastOffset + 1
		}
	}
	if got.Holes != nil && got.Holes.Last.Index > 0 {
		a.Holes = got.Holes
		c.from, c.offset = got.Holes.Last.Index+1, max(c.offset, got.Holes.NextOffset)
	}
	a.Aborted = rowsIn(&c.open, a.Entries)
	a.Hold = c.from <= upTo
	_, err = c.s.Append(a)
	return err
}

// TestCopy copies to followers that have nothing, a part, or only data that the leader's retention has
// deleted. They must end with the same segments, byte for byte. A crash at any operation must leave the old
// state or the finished copy, and the copied data up to the last stored progress, which can be continued or
// reverted.
func TestCopy(t *testing.T) {
	suite.Require(t, suite.Integration)
	resumed, reverted := 0, 0
	for _, logStart := range []int64{0, 12} {
		disk, f, want := leaderSegments(t, logStart)
		leader := NewSegmentReader(disk, "segments")
		for _, has := range []int{0, 1, 2} {
			start := func() *memfs.Mem {
				follower := memfs.NewMem()
				s := openSegments(t, follower)
				g := newFeed(2)
				for i := range has {
					a := g.append(g.other(false), g.batch(3), g.batch(2), g.other(true))
					a.NextOffset = int64(i) * 5
					mustAppend(t, s, a)
					g.term++
				}
				s.Close()
				return follower
			}
			for n := 0; ; n++ {
				follower := start()
				s := openSegments(t, follower)
				before := s.Groups()[2]
				disktest.CrashAt(follower, n)
				err := copyFrom(leader, s, want.Last.Index)
				after := follower.Crash(rand.New(rand.NewPCG(uint64(n), 0)), float64(n%3)/2)
				where := fmt.Sprintf("log start %d, %d segments before, operation %d", logStart, has, n)
				s, oerr := OpenSegments(after, "segments", nil)
				if oerr != nil {
					t.Fatalf("%s: %v", where, oerr)
				}
				st := s.Groups()[2]
				if err != nil && st != nil && st.Copy != nil {
					if st.Copy.Last.Index <= st.Last.Index || st.Copy.Last.Index >= want.Last.Index {
						t.Fatalf("%s: held up to %v, promised %v, copied %v", where, st.Copy.Last, st.Last, want.Last)
					}
					if n%2 == 0 {
						resumed++
					} else if r := mustAppend(t, s, SegmentAppend{Group: 2, Revert: true}); r.Last != st.Last {
						t.Fatalf("%s: given up, and %+v is left of %+v", where, r, st)
					} else {
						reverted++
					}
				}
				if err != nil && st != nil && st.Last.Index > 0 && string(st.Checkpoint) != "copied" {
					if st.Last != before.Last || st.NextOffset != before.NextOffset {
						t.Fatalf("%s: %+v, before %+v", where, st, before)
					}
				} else if err == nil && st == nil {
					t.Fatalf("%s: nothing is there", where)
				}
				if err := copyFrom(leader, s, want.Last.Index); err != nil {
					t.Fatalf("%s: again: %v", where, err)
				}
				st = s.Groups()[2]
				if st.Last != want.Last || st.NextOffset != want.NextOffset || logStart > 0 && has < 2 && !reflect.DeepEqual(st.Segments, want.Segments) {
					t.Fatalf("%s: %+v, want %+v", where, st, want)
				}
				got, rerr := readGroup(after, 2, st)
				if rerr != nil {
					t.Fatalf("%s: %v", where, rerr)
				}
				for base, b := range got {
					if string(b) != string(f.batches[base]) {
						t.Fatalf("%s: the batch at %d is another one", where, base)
					}
				}
				s.Close()
				if err == nil {
					break
				}
			}
		}
	}
	if resumed < 50 || reverted < 50 {
		t.Errorf("%d copies went on after a crash, %d were given up", resumed, reverted)
	}
}

// TestCopyGivenUp reverts a copy. The copied data must be removed, and the group continue from its manifest.
func TestCopyGivenUp(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3)))
	before := *s.Groups()[2]
	a := f.append(f.batch(2), f.other(true), f.batch(1))
	a.Hold = true
	mustAppend(t, s, a)
	now := *s.Groups()[2]
	if now.Copy = nil; !reflect.DeepEqual(now, before) {
		t.Fatal("what is held counts as promised")
	}
	if r := mustAppend(t, s, SegmentAppend{Group: 2, Revert: true}); r.Last != before.Last || !reflect.DeepEqual(r.Segments, before.Segments) {
		t.Fatalf("%+v", r)
	}
	a.Hold = false
	mustAppend(t, s, a)
	got, err := readGroup(disk, 2, s.Groups()[2])
	if err != nil || !reflect.DeepEqual(got, f.batches) {
		t.Fatal(err)
	}
	if r := mustAppend(t, s, SegmentAppend{Group: 3, Revert: true}); len(r.Segments) != 0 {
		t.Fatalf("a group without segments: %+v", r)
	}
}

// TestCopyOfHoles: the end of a snapshot lies in a part of the log that was compacted after the snapshot was
// offered. A copy up to there must not claim anything about later offsets, even if no record is left of that
// part. The peer still gets a segment, which others can copy.
func TestCopyOfHoles(t *testing.T) {
	for _, joined := range []bool{true, false} { // with the record that is left, or not
		disk := memfs.NewMem()
		s := openSegments(t, disk)
		f := newFeed(2)
		mustAppend(t, s, f.append(f.other(false), f.batch(3), f.batch(3)))
		upTo, end := f.index, f.offset
		mustAppend(t, s, f.append(f.batch(3), f.other(true), f.batch(3), f.other(true)))
		job := CleanJob{Group: 2, UpTo: f.offset, SegmentBytes: 10}
		if joined {
			job.SegmentBytes = 10_000
		}
		if _, err := compactOnce(disk, s, job); err != nil {
			t.Fatal(err)
		}
		for range 2 { // a peer, and a peer of that one
			peer := memfs.NewMem()
			s = openSegments(t, peer)
			if err := copyFrom(NewSegmentReader(disk, "segments"), s, upTo); err != nil {
				t.Fatal(err)
			}
			s.Close()
			s = openSegments(t, peer)
			st := s.Groups()[2]
			if st.Last.Index != upTo || st.NextOffset > end || len(st.Segments) != 1 || len(s.Damaged) > 0 {
				t.Fatalf("joined %v: up to entry %d and offset %d are %+v, %v", joined, upTo, end, st, s.Damaged)
			}
			disk = peer
		}
		s.Close()
		verifySegments(t, disk)
	}
}

// TestCopyBegunAnew checks that the copied data is removed from the disk when a copy starts again.
func TestCopyBegunAnew(t *testing.T) {
	disk, peer := memfs.NewMem(), memfs.NewMem()
	s, p := openSegments(t, disk), openSegments(t, peer)
	f := newFeed(2)
	for range 6 {
		mustAppend(t, s, f.append(f.batch(3), f.batch(3), f.other(true)))
	}
	upTo := f.index
	leader, c := NewSegmentReader(disk, "segments"), newCopying(p)
	copyTo := func(end wal.Index) {
		for c.from <= end {
			if err := c.step(leader, upTo); err != nil {
				t.Fatal(err)
			}
		}
	}
	copyTo(upTo / 2)
	if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: f.offset, SegmentBytes: 10_000}); err != nil {
		t.Fatal(err)
	}
	s.groups[2].state.GoneTo = upTo // as if a tombstone had gone
	mustAppend(t, s, f.append(f.other(false)))
	copyTo(upTo)
	st := p.Groups()[2]
	if names, _ := peer.List("segments/2"); len(names) != filesOf(st) || len(st.Segments) != 1 {
		t.Errorf("files are %v, segments %+v", names, st.Segments)
	}
}

// TestCopyBesideDamage checks that a copy can be reverted although the manifest is damaged, and continued
// with holes although an index is damaged.
func TestCopyBesideDamage(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	before := mustAppend(t, s, f.append(f.other(false), f.batch(3)))
	disktest.Write(t, disk, "segments/2", manifestName, []byte("damaged"))
	disktest.Write(t, disk, "segments/2", idxName(0, 0), make([]byte, 2*rowSize))
	s.groups[2].closeFiles() // as when many other groups came
	a := f.append(f.batch(2))
	a.Hold, a.Holes = true, &Holes{Last: wal.Position{Index: f.index + 1, Term: f.term}, NextOffset: f.offset + 1}
	mustAppend(t, s, a)
	if seg := s.groups[2].held.Segments[0]; seg.FirstIndex != 1 || seg.LastIndex != f.index+1 || !seg.Compacted {
		t.Errorf("with holes it is %+v", seg)
	}
	if r := mustAppend(t, s, SegmentAppend{Group: 2, Revert: true}); !reflect.DeepEqual(r, before) {
		t.Errorf("given up, %+v is left of %+v", r, before)
	}
}
