package wal

import (
	"errors"
	"path"
	"slices"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func diskWithFiles(t *testing.T, files ...string) *memfs.Mem {
	t.Helper()
	disk := memfs.NewMem()
	for _, f := range files {
		disktest.Write(t, disk, path.Join("data", path.Dir(f)), path.Base(f), []byte("theirs"))
	}
	return disk
}

func TestForeignDirIsRefusedWithoutAWrite(t *testing.T) {
	for _, c := range []struct {
		program string // "": refused for another reason
		files   []string
	}{
		{apacheKafka, []string{"meta.properties", "bootstrap.checkpoint"}},
		{apacheKafka, []string{"partition.metadata", "00000000000000000000.log"}},
		{apacheKafka, []string{"meta.properties"}},
		{apacheKafka, []string{"lost+found/x", "orders-12/00000000000000000000.log"}},
		{"ZooKeeper", []string{"myid", "version-2/log.1"}},
		{"PostgreSQL", []string{"PG_VERSION"}},
		{"Prometheus", []string{"chunks_head/000001", "wal/00000000"}},
		{"", []string{"format.json"}},
	} {
		disk := diskWithFiles(t, c.files...)
		before, _ := disk.List("data")
		writes := disktest.CrashAt(disk, 1<<30)
		_, err := OpenDir(disk, "data", 1, DirectoryID{1})
		var foreign *ForeignDirError
		if err == nil || (c.program != "" && (!errors.As(err, &foreign) || foreign.Program != c.program)) {
			t.Errorf("%v: %v", c.files, err)
		}
		if after, _ := disk.List("data"); *writes > 0 || !slices.Equal(before, after) {
			t.Errorf("%v: %d writes, and the directory now has %v", c.files, *writes, after)
		}
	}
}

func TestUnrelatedFilesDoNotMakeADirForeign(t *testing.T) {
	disk := diskWithFiles(t, "lost+found/#12", ".snapshot/daily", ".DS_Store", ".gitkeep", "server.properties",
		"node-1/format.json", "notes-2")
	for range 2 { // the second time it has this program's own meta.properties
		d, err := OpenDir(disk, "data", 1, DirectoryID{1})
		if err != nil {
			t.Fatal(err)
		}
		f := d.Format
		f.ClusterID = "c"
		if err := errors.Join(d.Save(f), d.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestBlankDirWithKafkasFilesIsRefused(t *testing.T) {
	disk := memfs.NewMem()
	d, err := OpenDir(disk, "data", 1, DirectoryID{1})
	if err != nil {
		t.Fatal(err)
	}
	_ = d.Close()
	disktest.Write(t, disk, "data", "meta.properties", []byte("theirs"))
	var foreign *ForeignDirError
	if _, err := OpenDir(disk, "data", 1, DirectoryID{1}); !errors.As(err, &foreign) {
		t.Fatal(err)
	}
}
