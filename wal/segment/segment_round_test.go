package segment

import (
	"errors"
	"maps"
	"math/rand/v2"
	"path"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// cramped is the real disk, on which only the first batch of a write fits into the files whose names begin with dir.
// On vfs.Faults, groups would be written one after the other.
type (
	cramped struct {
		vfs.OS
		dir *string // "": there is room for all
	}
	crampedFile struct {
		vfs.File
		name string
		dir  *string
	}
)

func (c cramped) Create(name string) (vfs.File, error) {
	f, err := c.OS.Create(name)
	if !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return crampedFile{f, name, c.dir}, err
}

func (f crampedFile) WriteV(parts [][]byte, off int64) error {
	if *f.dir == "" || !strings.HasPrefix(f.name, *f.dir) {
		return f.File.WriteV(parts, off)
	}
	return errors.Join(f.File.WriteV(parts[:1], off), syscall.ENOSPC)
}

// hurried returns twelve groups, and a function that makes the next append for each.
func hurried() (feeds []*feed, next func() []SegmentAppend) {
	for g := range wal.GroupID(12) {
		feeds = append(feeds, newFeed(g+2))
	}
	return feeds, func() (as []SegmentAppend) {
		for i, f := range feeds {
			as = append(as, f.append(f.batch(1+20*i), f.other(i%2 == 0), f.batch(3)))
		}
		return as
	}
}

// haveAll checks that a start on the real disk finds all batches of the groups.
func haveAll(t *testing.T, feeds []*feed) {
	t.Helper()
	s := openSegments(t, vfs.OS{})
	defer s.Close()
	for _, f := range feeds {
		if got, err := readGroup(vfs.OS{}, f.group, s.Groups()[f.group]); err != nil || !reflect.DeepEqual(got, f.batches) {
			t.Errorf("%s has %d batches of %d, or others: %v", f.name, len(got), len(f.batches), err)
		}
	}
}

// TestHurry: groups that are written at the same time, which happens on a real disk only, each get their own
// batches.
func TestHurry(t *testing.T) {
	t.Chdir(t.TempDir())
	s := openSegments(t, vfs.OS{})
	feeds, next := hurried()
	for round := range 3 {
		as := next()
		for i := 0; round == 1 && i < len(as); i += 2 { // pieces of copies
			as[i].Hold, as[i].Checkpoint = true, nil
		}
		if _, errs, err := s.AppendAll(as, true); err != nil || errors.Join(errs...) != nil {
			t.Fatal(errs, err)
		}
	}
	s.Close()
	haveAll(t, feeds)
}

// TestHurryOnFullDisk: of groups that are written at the same time, only those fail that find no room, and their
// appends can be repeated.
func TestHurryOnFullDisk(t *testing.T) {
	t.Chdir(t.TempDir())
	full := "segments/1" // groups 10 to 13
	s := openSegments(t, cramped{dir: &full})
	feeds, next := hurried()
	as := next()
	_, errs, err := s.AppendAll(as, true)
	if err != nil {
		t.Fatal(err)
	}
	var again []SegmentAppend
	for i, a := range as {
		fits := a.Group < 10
		if fits && errs[i] != nil || !fits && !errors.Is(errs[i], syscall.ENOSPC) {
			t.Fatalf("group %d: %v", a.Group, errs[i])
		}
		if !fits {
			again = append(again, a)
		}
	}
	full = ""
	for _, as := range [][]SegmentAppend{again, next()} {
		if _, errs, err := s.AppendAll(as, true); err != nil || errors.Join(errs...) != nil {
			t.Fatal(errs, err)
		}
	}
	s.Close()
	haveAll(t, feeds)
}

// TestHurriedPiecesOverlapSyncs: pieces of copies are written while the other appends of their round are synced.
func TestHurriedPiecesOverlapSyncs(t *testing.T) {
	mem := memfs.NewMem()
	disk := vfs.NewFaults(mem)
	s, copied, flushed := openSegments(t, disk), newFeed(2), newFeed(3)
	var now time.Duration
	disk.UseDevice(vfs.NewDevice(vfs.Volume{Latency: time.Second}, func(step vfs.Step) { now += step(now) }))
	round := func(as ...SegmentAppend) time.Duration {
		began := now
		if _, errs, err := s.AppendAll(as, true); err != nil || errors.Join(errs...) != nil {
			t.Fatal(errs, err)
		}
		return now - began
	}
	piece := func() SegmentAppend {
		a := copied.append(copied.batch(3))
		a.Hold, a.Checkpoint = true, nil
		return a
	}
	round(piece(), flushed.append(flushed.batch(1))) // creates the files
	syncs := round(flushed.append(flushed.batch(1)))
	disk.Add(vfs.Fault{Op: vfs.OpSync, Times: 1, Delay: 1})
	written := true
	size := func() int64 {
		n, _ := mem.Stat(path.Join(s.dirOf(2), logName(0, 0)))
		return n
	}
	before := size()
	disk.Sleep = func(time.Duration) { written = size() > before }
	if took := round(piece(), flushed.append(flushed.batch(1))); written || took > syncs {
		t.Errorf("the round took %v, and %v without the piece; written before the first sync: %v", took, syncs, written)
	}
	crashed := mem.Crash(rand.New(rand.NewPCG(1, 0)), 0)
	got, err := readGroup(crashed, 3, openSegments(t, crashed).Groups()[3])
	if err != nil || !reflect.DeepEqual(got, flushed.batches) {
		t.Errorf("%d batches after a power cut: %v", len(got), err)
	}
}

// TestHurriedPieceIsSyncedLater: a piece of a copy takes no sync of its own, yet is durable when the copy ends.
func TestHurriedPieceIsSyncedLater(t *testing.T) {
	for _, between := range []string{"nothing", "other groups", "failed write", "failed sync"} {
		t.Run(between, func(t *testing.T) {
			mem := memfs.NewMem()
			disk := vfs.NewFaults(mem)
			s, f := openSegments(t, disk), newFeed(2)
			piece := f.append(f.batch(3))
			end, want := f.append(), maps.Clone(f.batches)
			piece.Hold, piece.Checkpoint = true, nil
			before := disk.Count(vfs.OpSync)
			_, errs, err := s.AppendAll([]SegmentAppend{piece}, true)
			if syncs := disk.Count(vfs.OpSync) - before; err != nil || errs[0] != nil || syncs > 0 {
				t.Fatalf("%d syncs: %v, %v", syncs, err, errs)
			}
			switch between {
			case "other groups": // they take its descriptors
				for g := range wal.GroupID(mostOpen) {
					other := newFeed(g + 3)
					mustAppend(t, s, other.append(other.batch(1)))
				}
			case "failed write":
				disk.Add(vfs.Fault{Op: vfs.OpWrite, Times: 1, Err: syscall.ENOSPC})
				if _, err := s.Append(f.append(f.batch(1))); !errors.Is(err, syscall.ENOSPC) {
					t.Fatal(err)
				}
			case "failed sync": // when the segment rolls
				disk.Add(vfs.Fault{Op: vfs.OpSync, Times: 1, Err: syscall.ENOSPC})
				rolls := f.append(f.other(true), f.batch(1))
				if _, _, err := s.AppendAll([]SegmentAppend{rolls}, true); err == nil {
					t.Fatal("the error is not fatal")
				}
				return
			}
			mustAppend(t, s, end)
			crashed := mem.Crash(rand.New(rand.NewPCG(1, 0)), 0)
			got, err := readGroup(crashed, 2, openSegments(t, crashed).Groups()[2])
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%d batches after a power cut: %v", len(got), err)
			}
		})
	}
}
