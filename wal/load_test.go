package wal

import (
	"bytes"
	"errors"
	"testing"

	"chronik/wal/vfs/memfs"
)

func TestOpenLoadsUpToALimit(t *testing.T) {
	const entries, size = 100, 1000
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	data := func(i int) []byte { return bytes.Repeat([]byte{byte(i + 1)}, size) }
	disk, o := memfs.NewMem(), Options{FileSize: 128 << 10, LoadBytes: 10 * size}
	l, _, err := Open(disk, "wal", o)
	check(err)
	for i := range entries {
		es := []Entry{{Index: Index(i + 1), Term: 1, Data: data(i)}}
		check(l.Commit([]Write{{Group: MetaGroup, Entries: es}, {Group: 2, Entries: es}}))
	}
	check(l.Close())
	_, found, err := Open(disk, "wal", o)
	check(err)
	g := found.Groups[2]
	if own, meta := BytesOf(g.Entries), BytesOf(found.Groups[MetaGroup].Entries); own != 10*size || meta != entries*size {
		t.Errorf("loaded %d bytes of the partition, and %d of the metadata", own, meta)
	}

	x := g.unread[11]
	_, err = x.file.f.WriteAt([]byte{0}, x.offset)
	check(err)
	var corrupt *CorruptionError
	if err := g.Load(10, 11); !errors.As(err, &corrupt) {
		t.Errorf("loading a changed entry: %v", err)
	}
	check(g.Load(11, entries))
	for i, e := range g.Entries {
		if i != 10 && !bytes.Equal(e.Data, data(i)) {
			t.Errorf("entry %d has wrong data", e.Index)
		}
	}
}
