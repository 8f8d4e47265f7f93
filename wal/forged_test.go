package wal

import (
	"hash/crc32"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// TestForgedRound: a client stores a record that has a valid round of the log on each sector, made for the
// next use of the same file. When that use has reached the place and the process ends, the next start must
// not take the data for a round. Without a salt, which the client would have to know, it does.
func TestForgedRound(t *testing.T) {
	const data = headerSize + frameHead + recHead + 4 + entryHead // where the bytes of a first entry lie
	for salt, want := range map[uint64]Term{0: 99, 0x5a17: 1} {
		o := Options{FileSize: 16 << 10, FirstFile: 16 << 10, Files: 3, Salt: salt}
		fill := func(disk vfs.FS, record []byte) place {
			l, _ := mustOpen(t, disk, o)
			for i := Index(1); i <= 6; i++ {
				mustCommit(t, l, Write{Group: 1, Entries: []Entry{{Index: i, Term: 1, Data: record}}, HardState: &HardState{Term: 1}, Release: &Position{i, 1}})
				if _, err := l.Reclaim(); err != nil {
					t.Fatal(err)
				}
			}
			mustCommit(t, l, Write{Group: 1, HardState: &HardState{Term: 1}})
			defer l.Close()
			return place{l.Newest(), l.head}
		}
		record := make([]byte, 11_500)
		next := fill(memfs.NewMem(), record) // the same every time
		for pos := int64(headerSize + frameAlign); pos+frameAlign <= data+int64(len(record)); pos += frameAlign {
			forged := appendHardState(nil, 1, HardState{Term: 99})
			head := make([]byte, frameHead)
			encodeFrame(head, place{next.Gen, pos}, 0, place{next.Gen, headerSize}, [][]byte{forged})
			copy(record[pos-data:], append(head, forged...))
		}
		disk := memfs.NewMem()
		if at := fill(disk, record); at != next {
			t.Fatalf("the log ends at %v, expected was %v", at, next)
		}
		if _, r := mustOpen(t, disk, o); r.Groups[1].HardState.Term != want {
			t.Errorf("with the salt %#x the group's term is %d, want %d", salt, r.Groups[1].HardState.Term, want)
		}
	}
}

// TestUnsaltedLog checks that a log from a version without salts has one after the next start.
func TestUnsaltedLog(t *testing.T) {
	disk, o, m := memfs.NewMem(), small(), model{}
	o.Salt = 0
	for i := Index(1); i <= 4; i++ {
		l, r := mustOpen(t, disk, o)
		if diff := m.differ(r.Groups); diff != "" {
			t.Fatalf("start %d: %s", i, diff)
		}
		if salt := l.files[len(l.files)-1].Salt; i > 2 && salt != small().Salt {
			t.Errorf("start %d: the salt is %#x", i, salt)
		}
		w := Write{Group: 1, Entries: entriesOf(1, i, i, 5000)}
		m.apply(w)
		mustCommit(t, l, w)
		_ = l.Close()
		if o.Salt = small().Salt; i > 2 {
			o.Salt = 1 // what it has stays
		}
	}
}

// TestFalseHeads: a client stores data with the head of a round on each sector, each declaring the rest of
// the file as its length. A start that searches for rounds after the last one must not read all of that each
// time.
func TestFalseHeads(t *testing.T) {
	l := &Log{o: small().withDefaults()}
	f := &file{fileHeader: fileHeader{Gen: 2, Synced: headerSize, Salt: 7}}
	raw := make([]byte, 4<<20)
	for pos := int64(headerSize); pos < int64(len(raw)); pos += frameAlign {
		encodeFrame(raw[pos:], place{2, pos}, 0, place{2, pos}, nil)
		le.PutUint32(raw[pos+8:], uint32(int64(len(raw))-pos-frameHead))
	}
	for try := 1; ; try++ { // others may keep the machine busy
		began := time.Now()
		crc32.Checksum(raw, castagnoli)
		once := time.Since(began)
		if err := l.checkTail(f, raw, headerSize, &recovery{}); err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		if took <= 1000*once || !suite.Timed(t) { // four times as long if each head costs what it declares
			return
		}
		if try == 3 {
			t.Fatalf("the search took %v, to read all once takes %v", took, once)
		}
	}
}
