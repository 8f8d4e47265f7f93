package segment

import (
	"testing"

	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// counting counts the files that are open, reads, and how often a directory is synced.
type counting struct {
	vfs.FS
	open, most int
	reads      int
	synced     map[string]int
}

func (c *counting) SyncDir(dir string) error {
	if c.synced != nil {
		c.synced[dir]++
	}
	return c.FS.SyncDir(dir)
}

type counted struct {
	vfs.File
	in *counting
}

func (c *counting) opened(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.open++
	c.most = max(c.most, c.open)
	return &counted{f, c}, nil
}

func (c *counting) Open(name string) (vfs.File, error)   { return c.opened(c.FS.Open(name)) }
func (c *counting) Create(name string) (vfs.File, error) { return c.opened(c.FS.Create(name)) }

func (f *counted) ReadAt(b []byte, at int64) (int, error) {
	f.in.reads++
	return f.File.ReadAt(b, at)
}

func (f *counted) Close() error {
	f.in.open--
	return f.File.Close()
}

// TestManyGroupsFewFiles checks that the number of open files is limited, however many groups are written to.
func TestManyGroupsFewFiles(t *testing.T) {
	disk := &counting{FS: memfs.NewMem()}
	s := openSegments(t, disk)
	var feeds []*feed
	for g := range 3 * mostOpen {
		feeds = append(feeds, newFeed(wal.GroupID(g+2)))
	}
	for range 3 {
		for _, f := range feeds {
			mustAppend(t, s, f.append(f.batch(1)))
		}
	}
	if disk.most > 2*mostOpen+10 {
		t.Errorf("%d files were open", disk.most)
	}
	for _, f := range feeds {
		st := s.Groups()[f.group]
		if got, err := readGroup(disk, f.group, st); err != nil || len(got) != 3 {
			t.Fatalf("group %d has %d batches: %v", f.group, len(got), err)
		}
	}
	if s.Close(); disk.open != 0 {
		t.Errorf("%d files are open still", disk.open)
	}
}

// TestManyGroupsComeAndGo checks that groups that are created, rolled or deleted together need few syncs of
// directories.
func TestManyGroupsComeAndGo(t *testing.T) {
	disk := &counting{FS: memfs.NewMem()}
	s := openSegments(t, disk)
	var feeds []*feed
	for g := range wal.GroupID(50) {
		feeds = append(feeds, newFeed(g+2))
	}
	all := func(what string, each int, of func(*feed) SegmentAppend) {
		var as []SegmentAppend
		for _, f := range feeds {
			as = append(as, of(f))
		}
		disk.synced = map[string]int{}
		if _, errs, err := s.AppendAll(as, false); err != nil || errs[0] != nil {
			t.Fatal(what, err, errs[0])
		}
		for dir, n := range disk.synced {
			if dir == "segments" && n > 1 || dir != "segments" && n > each {
				t.Errorf("%s: %s was synced %d times", what, dir, n)
			}
		}
	}
	all("groups come", 2, func(f *feed) SegmentAppend { return f.append(f.batch(1), f.other(true), f.batch(1)) })
	all("groups go on", 1, func(f *feed) SegmentAppend { return f.append(f.batch(1)) })
	all("groups go", 0, func(f *feed) SegmentAppend { return SegmentAppend{Group: f.group, Delete: true} })
}
