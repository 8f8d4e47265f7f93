package verify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/segment"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// node is a data directory as a node keeps it: identity, log and segments together, for two partitions.
type node struct {
	fs    vfs.FS
	dir   *wal.Dir
	log   *wal.Log
	segs  *segment.Segments
	feeds map[wal.GroupID]*feed
	tail  map[wal.GroupID][]segment.SegmentEntry // committed, not in segments yet
	acked map[wal.GroupID]int64                  // next offset
	acks  int
}

func startNode(fsys vfs.FS) (*node, error) {
	n := &node{fs: fsys, feeds: map[wal.GroupID]*feed{}, tail: map[wal.GroupID][]segment.SegmentEntry{}, acked: map[wal.GroupID]int64{}}
	var err error
	if n.dir, err = wal.OpenDir(fsys, "data", 1, wal.DirectoryID{1}); err != nil {
		return nil, err
	}
	if n.log, _, err = wal.Open(fsys, "data/wal", small()); err != nil {
		return nil, err
	}
	n.segs, err = segment.OpenSegments(fsys, "data/segments", nil)
	return n, err
}

// step does one thing that a node does; an error ends its life.
func (n *node) step(rng *rand.Rand) error {
	id := wal.GroupID(2 + rng.IntN(2))
	f := n.feeds[id]
	if f == nil {
		f = newFeed(id)
		n.feeds[id] = f
		return n.log.Commit([]wal.Write{{Group: id, Birth: &wal.Birth{Group: id, Name: f.name, Voters: []wal.ReplicaID{1, 2, 3}}, HardState: &wal.HardState{Term: 1, Vote: 1}}})
	}
	if rng.IntN(5) == 0 && len(n.tail[id]) > 0 {
		return n.move(id, f, rng)
	}
	var es []segment.SegmentEntry
	switch rng.IntN(7) {
	case 0:
		es = append(es, f.other(true))
	case 1:
		f.term++
		es = append(es, f.other(false))
	}
	es = append(es, f.batch(1+rng.IntN(4)), f.batch(1+rng.IntN(9)))
	if rng.IntN(2) == 0 {
		es = append(es, f.txn(kafka.ProducerID(5+rng.IntN(3))))
	} else {
		es = append(es, f.end(kafka.ProducerID(5+rng.IntN(3)), rng.IntN(3) == 0))
	}
	w := wal.Write{Group: id, HardState: &wal.HardState{Term: f.term, Vote: 1, Commit: es[0].Index - 1}}
	for _, e := range es {
		w.Entries = append(w.Entries, e.Entry)
	}
	if err := n.log.Commit([]wal.Write{w}); err != nil {
		return err
	}
	n.tail[id] = append(n.tail[id], es...)
	n.acked[id] = f.offset
	n.acks++
	if err := n.log.EnsureRoom(); err != nil {
		return err
	}
	_, err := n.log.Reclaim()
	return err
}

func (n *node) move(id wal.GroupID, f *feed, rng *rand.Rand) error {
	es := n.tail[id][:1+rng.IntN(len(n.tail[id]))]
	a := segment.SegmentAppend{Group: id, Name: f.name, Entries: es, Checkpoint: []byte("state"), NextOffset: f.offset, LogStart: max(0, f.offset-60), Aborted: rowsIn(&f.open, es)}
	for _, e := range n.tail[id] {
		if e.BaseOffset >= 0 {
			a.NextOffset = e.BaseOffset
			break
		}
	}
	res, err := n.segs.Append(a)
	if err != nil {
		return err
	}
	n.tail[id] = n.tail[id][len(es):]
	return n.log.Commit([]wal.Write{{Group: id, Release: &res.Last}})
}

func (n *node) stop() {
	if n.segs != nil {
		n.segs.Close()
	}
	if n.log != nil {
		_ = n.log.Close()
	}
	_ = n.dir.Close()
}

// run starts a node and lets it work.
func run(fsys vfs.FS, seed uint64, steps int) *node {
	n, err := startNode(fsys)
	if err != nil {
		return &node{acked: map[wal.GroupID]int64{}, feeds: map[wal.GroupID]*feed{}}
	}
	rng := rand.New(rand.NewPCG(seed, 3))
	for range steps {
		if n.step(rng) != nil {
			break
		}
	}
	return n
}

func verify(t testing.TB, fsys vfs.FS) *Report {
	t.Helper()
	r, err := Verify(fsys, "data", nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestVerifySound(t *testing.T) {
	disk := memfs.NewMem()
	n := run(disk, 1, 150)
	if _, err := Verify(disk, "data", nil); !errors.Is(err, vfs.ErrLocked) {
		t.Fatalf("a running node: %v", err)
	}
	n.stop()
	count := disktest.CrashAt(disk, 1<<30)
	r, err := Verify(disk, "data", nil)
	if err != nil || r.Damaged() || r.Torn != nil {
		t.Fatalf("%v %v %v %v", err, r.Problems, r.Torn, r.Notes)
	}
	if *count > 0 {
		t.Fatalf("%d operations changed the disk", *count)
	}
	for id, f := range n.feeds {
		g := r.Group(id)
		if g == nil || g.NextOffset != f.offset || g.LastIndex != f.index || g.Segments == 0 || g.LogEntries == 0 || g.Name != f.name {
			t.Errorf("group %d: %+v, want offset %d, entry %d", id, g, f.offset, f.index)
		}
		if g.HighWatermark > g.NextOffset || g.HighWatermark < g.FirstOffset {
			t.Errorf("group %d: high watermark %d", id, g.HighWatermark)
		}
	}
	if _, err := Verify(disk, "elsewhere", nil); err == nil {
		t.Error("a directory that is none verifies")
	}
}

// TestVerifyAfterEveryCrash checks that Verify finds no damage after a power failure at any operation, before
// and after the next start, and that everything acknowledged is there.
func TestVerifyAfterEveryCrash(t *testing.T) {
	suite.Require(t, suite.Integration)
	const steps = 60
	disk := memfs.NewMem()
	total := disktest.CrashAt(disk, 1<<30)
	run(disk, 2, steps)
	for k := 0; k <= *total; k++ {
		disk := memfs.NewMem()
		disktest.CrashAt(disk, k)
		n := run(disk, 2, steps)
		after := disk.Crash(rand.New(rand.NewPCG(uint64(k), 0)), []float64{0, 0.5, 1}[k%3])
		check := func(when string) {
			t.Helper()
			r, err := Verify(after, "data", nil)
			if err != nil {
				if n.acks == 0 && strings.Contains(err.Error(), "not a data directory") {
					return
				}
				t.Fatalf("operation %d, %s: %v", k, when, err)
			}
			if r.Damaged() {
				t.Fatalf("operation %d, %s: %v", k, when, r.Problems)
			}
			for id, offset := range n.acked {
				if g := r.Group(id); g == nil || g.NextOffset < offset {
					t.Fatalf("operation %d, %s: group %d: %+v, acknowledged up to %d", k, when, id, g, offset)
				}
			}
		}
		check("before the start")
		next, err := startNode(after)
		if err != nil {
			t.Fatalf("operation %d: %v", k, err)
		}
		next.stop()
		check("after the start")
	}
}

// TestVerifyFindsDamage flips bytes in all files of a directory. Verify must find them and name the file,
// except for unused space, padding and the last round.
func TestVerifyFindsDamage(t *testing.T) {
	suite.Require(t, suite.Integration)
	disk := memfs.NewMem()
	n := run(disk, 1, 80)
	n.stop()
	n2, err := startNode(disk) // so that no round is the last
	if err != nil {
		t.Fatal(err)
	}
	ok := n2.log.Commit([]wal.Write{{Group: 2, HardState: &wal.HardState{Term: n.feeds[2].term, Commit: n.feeds[2].index}}})
	if ok != nil {
		t.Fatal(ok)
	}
	n2.stop()
	if r := verify(t, disk); r.Damaged() {
		t.Fatal(r.Problems)
	}
	flip := func(name string, from, to, step int64, what func(int64) bool) {
		whole := disktest.Read(t, disk, name)
		for at := from; at < min(to, int64(len(whole))); at += step {
			d := disk.Kill()
			b := bytes.Clone(whole)
			b[at] ^= 0x40
			disktest.Write(t, d, path.Dir(name), path.Base(name), b)
			r, err := Verify(d, "data", nil)
			if errors.Is(err, wal.ErrUnknownVersion) && what(at) {
				continue
			}
			if err != nil {
				t.Fatalf("%s, byte %d: %v", name, at, err)
			}
			if !r.Damaged() && what(at) {
				t.Fatalf("%s, byte %d: nothing was found", name, at)
			}
			if r.Damaged() && !strings.HasPrefix(r.Problems[0].File, path.Dir(name)) {
				t.Fatalf("%s, byte %d: %v", name, at, r.Problems[0])
			}
		}
	}
	always := func(int64) bool { return true }
	for _, g := range []string{"2", "3"} {
		names, _ := disk.List("data/segments/" + g)
		for _, f := range names {
			flip("data/segments/"+g+"/"+f, 0, 1<<20, 11, always)
		}
	}
	const headerUsed, headerSize, frameHead, frameAlign = 64, 4096, 32, 512
	files := slices.DeleteFunc(verify(t, disk).Files, func(f wal.FileReport) bool { return f.Generation == 0 })
	checked := 0
	for i, f := range files {
		whole := disktest.Read(t, disk, f.Name)
		flip(f.Name, 0, headerUsed, 1, always)
		for pos, end := int64(headerSize), headerSize+f.Bytes; pos < end; checked++ {
			size := frameHead + int64(binary.LittleEndian.Uint32(whole[pos+8:]))
			next := pos + (size+frameAlign-1)/frameAlign*frameAlign
			last := i == len(files)-1 && next == end // the round of the last commit: cut when damaged
			flip(f.Name, pos, pos+size, 13, func(int64) bool { return !last })
			pos = next
		}
	}
	if checked < 20 {
		t.Fatalf("only %d rounds", checked)
	}
}

// TestVerifySaysWhatIsWrong has damage with correct checksums, made by hand.
func TestVerifySaysWhatIsWrong(t *testing.T) {
	type change func(es []segment.SegmentEntry)
	cases := map[string]change{
		"not contiguous": func(es []segment.SegmentEntry) {
			batch.Stamp(es[2].Data, 40, 1)
			es[2].BaseOffset, es[2].LastOffset = 40, 41
		},
		"leader epoch":    func(es []segment.SegmentEntry) { es[0].Term = 5; batch.Stamp(es[0].Data, 0, 5) },
		"found entry":     func(es []segment.SegmentEntry) { es[2].Index++ },
		"its index entry": func(es []segment.SegmentEntry) { es[1].LastOffset++; es[2].BaseOffset++; es[2].LastOffset++ },
		"stored CRC":      func(es []segment.SegmentEntry) { es[1].Data[70] ^= 1 },
	}
	for want, change := range cases {
		for _, where := range []string{"segments", "log"} {
			disk := memfs.NewMem()
			n, err := startNode(disk)
			if err != nil {
				t.Fatal(err)
			}
			f := newFeed(2)
			es := []segment.SegmentEntry{f.batch(2), f.batch(2), f.batch(2)}
			change(es)
			var entries []wal.Entry
			for _, e := range es {
				entries = append(entries, e.Entry)
			}
			w := wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: f.name}, HardState: &wal.HardState{Term: 9}}
			if where == "log" {
				if want == "found entry" || want == "its index entry" {
					continue
				}
				w.Entries = entries
			}
			mustCommit(t, n.log, w)
			if where == "segments" {
				func() {
					defer func() { _ = recover() }() // a writer does not take offsets with a gap
					mustAppend(t, n.segs, segment.SegmentAppend{Group: 2, Name: f.name, Entries: es, Checkpoint: []byte("x")})
				}()
				if want == "not contiguous" {
					continue
				}
				mustCommit(t, n.log, wal.Write{Group: 2, Release: &wal.Position{Index: es[2].Index, Term: es[2].Term}})
			}
			n.stop()
			r := verify(t, disk)
			if !strings.Contains(fmt.Sprint(r.Problems), want) {
				t.Errorf("%s in %s: %v", want, where, r.Problems)
			}
		}
	}
}

// TestDump checks that the lines of a partition are the same wherever its batches are, up to "where".
func TestDump(t *testing.T) {
	dump := func(moved int) ([]string, string) {
		disk := memfs.NewMem()
		n, err := startNode(disk)
		if err != nil {
			t.Fatal(err)
		}
		f := newFeed(2)
		es := []segment.SegmentEntry{f.other(false), f.batch(2), f.batch(3), f.other(true), f.batch(1), f.batch(2)}
		w := wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: "a-topic-7"}, HardState: &wal.HardState{Term: 1, Vote: 1, Commit: 5}}
		for _, e := range es {
			w.Entries = append(w.Entries, e.Entry)
		}
		mustCommit(t, n.log, w)
		if moved > 0 {
			res := mustAppend(t, n.segs, segment.SegmentAppend{Group: 2, Name: "a-topic-7", Entries: es[:moved], Checkpoint: []byte("x")})
			mustCommit(t, n.log, wal.Write{Group: 2, Release: &res.Last})
		}
		n.stop()
		var out bytes.Buffer
		r, err := Dump(disk, "data", "a-topic-7", DumpOptions{Records: true}, &out)
		if err != nil || r.Damaged() {
			t.Fatalf("%v %v", err, r.Problems)
		}
		var lines []string
		for _, l := range strings.Split(strings.TrimSpace(out.String()), "\n") {
			l, _, _ = strings.Cut(l, " where ")
			lines = append(lines, l)
		}
		if _, err := Dump(disk, "data", "a-topic-8", DumpOptions{}, &out); !errors.Is(err, ErrNoPartition) {
			t.Errorf("no such partition: %v", err)
		}
		return lines, out.String()
	}
	inLog, text := dump(0)
	if len(inLog) != 4+8+1 {
		t.Fatalf("%d lines:\n%s", len(inLog), text)
	}
	if !strings.HasPrefix(inLog[0], "batch 0-1 epoch 1 producer 4/1 seq 0 records 2 ") || !strings.Contains(text, "where log 00000001.wal@4096") || inLog[9] != "high watermark 6" ||
		!strings.Contains(text, "where log-uncommitted ") {
		t.Errorf("\n%s", text)
	}
	for _, moved := range []int{2, 4, 5} {
		lines, text := dump(moved)
		if strings.Join(lines, "\n") != strings.Join(inLog, "\n") {
			t.Errorf("with %d entries in segments:\n%s", moved, text)
		}
		if !strings.Contains(text, "where segment 00000000000000000000.log@0") {
			t.Errorf("with %d entries in segments:\n%s", moved, text)
		}
	}
}

// TestVerifyOvertaken: a copy from the leader is complete, but the end of the log, which was never committed,
// is not reset yet.
func TestVerifyOvertaken(t *testing.T) {
	disk := memfs.NewMem()
	n, err := startNode(disk)
	if err != nil {
		t.Fatal(err)
	}
	mine, leaders := newFeed(2), newFeed(2)
	leaders.term = 3
	w := wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: mine.name}, HardState: &wal.HardState{Term: 3}}
	for range 3 {
		w.Entries = append(w.Entries, mine.batch(2).Entry)
	}
	mustCommit(t, n.log, w)
	copied := []segment.SegmentEntry{leaders.batch(1), leaders.batch(4)}
	mustAppend(t, n.segs, segment.SegmentAppend{Group: 2, Name: leaders.name, Entries: copied, Checkpoint: []byte("x")})
	n.stop()
	r := verify(t, disk)
	if g := r.Group(2); r.Damaged() || len(r.Notes) == 0 || g.NextOffset != 5 || g.HighWatermark != 5 {
		t.Fatalf("%v %v %+v", r.Problems, r.Notes, g)
	}
}
