//go:build e2e

package simtest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// files are a node's segment files with their bytes.
func files(t *testing.T, m *rig.Machine) map[string]string {
	t.Helper()
	dir := rig.DataDir + "/segments/" + fmt.Sprint(rig.Group)
	names, err := m.Disk.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, n := range names {
		if path.Ext(n) == ".log" || path.Ext(n) == ".idx" {
			b, err := wal.ReadFile(m.Disk, path.Join(dir, n))
			if err != nil {
				t.Fatal(err)
			}
			out[n] = string(b)
		}
	}
	return out
}

// flip changes a bit in the middle of a file of the node's segments.
func flip(t *testing.T, disk *memfs.Mem, name string) {
	t.Helper()
	name = path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), name)
	f, err := disk.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	size, _ := f.Size()
	var b [1]byte
	if _, err := f.ReadAt(b[:], size/2); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 4
	if _, err := f.WriteAt(b[:], size/2); err != nil {
		t.Fatal(err)
	}
	_ = f.Sync()
}

// filled has three replicas with the same sealed segments and an open one.
func filled(t *testing.T, o rig.Options) *bench {
	o.FlushBytes, o.KeepBytes, o.Configs = 1, 1, map[string]string{"retention.ms": "-1"}
	change := o.Broker
	o.Broker = func(c *config.Broker) {
		c.TopicDefaults.SegmentBytes = 3000
		if change != nil {
			change(c)
		}
	}
	b := newBench(t, o)
	for i := range 40 {
		b.put(b.filler(400 + i))
	}
	b.RunFor(time.Second)
	for _, m := range b.Machines {
		b.flush(m)
	}
	return b
}

// told collects what the nodes log from now on.
func (b *bench) told() *[]string {
	told := &[]string{}
	b.Tell(func(s string) {
		if strings.Contains(s, "INFO") || strings.Contains(s, "WARN") || strings.Contains(s, "ERROR") {
			*told = append(*told, s)
		}
	})
	return told
}

// healed waits until a node has files as they were; the open segment has grown.
func (b *bench) healed(m *rig.Machine, want map[string]string) bool {
	return b.RunUntil(20*time.Second, func() bool {
		now := files(b.t, m)
		for name, was := range want {
			if !strings.HasPrefix(now[name], was) {
				return false
			}
		}
		return true
	})
}

// TestScrubbing damages or removes any file of any replica, running or stopped. Scrubbing must find that
// without any read, and restore the file byte for byte. It must keep to its rate.
func TestScrubbing(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := filled(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.ScrubInterval = 500 * time.Millisecond }})
	told := b.told()
	want := files(t, b.leader())
	if len(want) < 6 {
		t.Fatalf("only files %d", len(want))
	}
	for name := range want {
		for _, stopped := range []bool{false, true} {
			for _, m := range []*rig.Machine{b.leader(), b.follower()} {
				if stopped {
					m.Crash(0)
				}
				flip(t, m.Disk, name)
				if stopped {
					m.Start()
					b.leader()
				}
				if !b.healed(m, want) {
					t.Fatalf("%s of node %d stays damaged (stopped: %v)\n%s", name, m.ID, stopped, strings.Join((*told)[max(0, len(*told)-30):], "\n"))
				}
			}
		}
		m := b.follower()
		m.Crash(0)
		if err := m.Disk.Remove(path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), name)); err != nil {
			t.Fatal(err)
		}
		m.Start()
		if !b.healed(m, want) {
			t.Fatalf("%s of node %d stays lost", name, m.ID)
		}
	}
	rate := func(bytesPerSecond int64) uint64 {
		b := filled(t, rig.Options{Broker: func(c *config.Broker) {
			c.ScrubInterval, c.ScrubRate = time.Millisecond, bytesPerSecond
			c.ScrubRateSet = true
		}})
		b.RunFor(20 * time.Second)
		return b.leader().Actors.Metrics.GetOrCreateCounter("chronik_scrub_bytes_total").Get()
	}
	if slow, fast := rate(1<<20), rate(64<<20); fast < 10*slow || slow == 0 {
		t.Errorf("%d bytes were read in 20 s at 1 MiB/s, %d at 64 MiB/s", slow, fast)
	}
}

// TestDamageFoundByRead checks, without scrubbing, that damaged data is refused, repaired, and then served.
func TestDamageFoundByRead(t *testing.T) {
	b := filled(t, rig.Options{Nodes: 3})
	l := b.leader()
	want := files(t, l)
	for name := range want {
		flip(t, l.Disk, name)
	}
	for from := range 40 {
		r := b.fetch(l, fetchOf(0)).Wait()
		if r.Cold == nil {
			t.Fatal("not in a segment")
		}
		c := rig.Ask[message.ColdRead](l, l.Actors.SegmentReader, func(to message.ReplyTo) any { return &message.ReadCold{ReplyTo: to, Range: *r.Cold} }).Wait()
		if from == 0 && c.Err == nil {
			t.Fatal("a damaged segment was served")
		}
		b.RunFor(100 * time.Millisecond)
		if c.Err == nil {
			values, _ := b.all(b.follower(), 0)
			if len(values) != 40 {
				t.Fatalf("%d values", len(values))
			}
			return
		}
	}
	t.Fatal("it is not repaired")
}

// TestDamageAlone checks that without other replicas damaged data is always refused and everything else is
// served, and that the files stay as they are.
func TestDamageAlone(t *testing.T) {
	b := filled(t, rig.Options{})
	l := b.leader()
	flip(t, l.Disk, "00000000000000000000.log")
	damagedFiles := fmt.Sprint(files(t, l))
	l.Crash(0)
	l.Start()
	l = b.leader()
	b.RunFor(2 * time.Minute)
	for offset, served := range map[kafka.Offset]bool{3: false, 10: true, 39: true} {
		x := b.fetch(l, fetchOf(offset)).Wait()
		if x.Cold == nil {
			if !served {
				t.Fatalf("%d is not in a segment", offset)
			}
			continue
		}
		c := rig.Ask[message.ColdRead](l, l.Actors.SegmentReader, func(to message.ReplyTo) any { return &message.ReadCold{ReplyTo: to, Range: *x.Cold} }).Wait()
		if (c.Err == nil) != served {
			t.Errorf("offset %d: %v", offset, c.Err)
		}
	}
	if fmt.Sprint(files(t, l)) != damagedFiles {
		t.Error("the files were changed")
	}
}

// TestCompactedSegmentRenewed damages a compacted segment, of which no replica has the same bytes. All
// segments must be copied from an undamaged replica, with the same value for each key. A leader must hand
// over leadership first.
func TestCompactedSegmentRenewed(t *testing.T) {
	for _, x := range []struct {
		name             string
		leads, compacted bool
	}{{"a follower's", false, true}, {"the leader's", true, true}, {"compacted by the others only", false, false}} {
		t.Run(x.name, func(t *testing.T) {
			b := compacting(t, 1, 3, nil)
			m := b.follower()
			if x.leads {
				m = b.leader()
			}
			m.Actors.Config().CleanerEnabled = x.compacted
			written, want := map[kafka.Offset]string{}, map[string]string{}
			for i := range 200 {
				key, value := fmt.Sprint("key", i%17), fmt.Sprint("value ", i)
				if want[key] = value; i%5 == 0 {
					value = ""
					delete(want, key)
				}
				written[b.set(key, value)] = key + "=" + value
			}
			b.RunFor(20 * time.Second)
			damaged := ""
			for name, content := range files(t, m) { // compaction may leave a segment empty
				if content != "" && strings.HasSuffix(name, ".log") && strings.Contains(name, "-") == x.compacted && (damaged == "" || name < damaged) {
					damaged = name
				}
			}
			flip(t, m.Disk, damaged)
			m.Actors.Config().ScrubInterval = time.Second
			if !b.RunUntil(time.Minute, func() bool { return files(t, m)[damaged] == "" }) {
				t.Fatalf("%s stays damaged", damaged)
			}
			b.RunFor(time.Second)
			if values, _ := b.table(m, written); !maps.Equal(values, want) {
				t.Errorf("it has\n%v\nwanted\n%v", values, want)
			}
		})
	}
}

// TestSegmentDiffers checks that a replica whose segment verifies, but differs from that of the majority,
// replaces it.
func TestSegmentDiffers(t *testing.T) {
	b := filled(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.ScrubInterval = 500 * time.Millisecond }})
	told := b.told()
	m := b.follower()
	want := files(t, m)
	falsify(t, m.Disk, path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), "00000000000000000000"))
	if fmt.Sprint(files(t, m)) == fmt.Sprint(want) {
		t.Fatal("nothing was changed")
	}
	if !b.healed(m, want) {
		t.Fatalf("it stays as it is\n%s", strings.Join((*told)[max(0, len(*told)-30):], "\n"))
	}
}

// TestWhatDiffersIsNotCopied checks that a leader with such a segment gives it to no follower until it is
// replaced.
func TestWhatDiffersIsNotCopied(t *testing.T) {
	b := filled(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.ScrubInterval = 500 * time.Millisecond }})
	l, f := b.leader(), b.follower()
	const token = 1 << 40
	var given *message.SegmentChunk
	mended := false
	b.Drop = func(_, _ int, m any) bool {
		if c, ok := m.(*message.SegmentChunk); ok && c.Token == token {
			given = c
		}
		q, ok := m.(*message.SegmentRequest)
		return ok && q.Repair && !mended
	}
	copied := func() bool {
		given = nil
		l.Send(l.PID(rig.Group), &message.SegmentRequest{Group: rig.Group, From: f.Replica, Index: 1, UpTo: 5, MaxBytes: 1 << 20, Token: token, Holes: true})
		if !b.RunUntil(5*time.Second, func() bool { return given != nil }) {
			t.Fatal("no answer")
		}
		return given.Why == ""
	}
	falsify(t, l.Disk, path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), "00000000000000000000"))
	if !b.RunUntil(20*time.Second, func() bool { return b.fetch(l, fetchOf(0)).Wait().Reason == kerror.KafkaStorageError }) {
		t.Fatal("it is served")
	}
	if copied() {
		t.Error("a follower was given what most replicas do not have")
	}
	mended = true
	if !b.RunUntil(20*time.Second, func() bool { return b.fetch(l, fetchOf(0)).Wait().Reason == kerror.None }) || !copied() {
		t.Error("it is never given")
	}
}

// falsify changes a batch of a segment, and its row so that it verifies.
func falsify(t *testing.T, disk *memfs.Mem, segment string) {
	t.Helper()
	log, err := disk.Open(segment + ".log")
	if err != nil {
		t.Fatal(err)
	}
	idx, err := disk.Open(segment + ".idx")
	if err != nil {
		t.Fatal(err)
	}
	const rowSize = 64
	table, le := crc32.MakeTable(crc32.Castagnoli), binary.LittleEndian
	row := make([]byte, rowSize)
	for i := int64(0); ; i++ { // the first row with records; see wal/FORMAT.md
		if _, err := idx.ReadAt(row, i*rowSize); err != nil {
			t.Fatal(err)
		}
		if int64(le.Uint64(row[24:])) < 0 {
			continue
		}
		b, pos := make([]byte, le.Uint32(row[48:])), int64(le.Uint64(row[16:]))
		_, _ = log.ReadAt(b, pos)
		b[len(b)-5] ^= 1
		binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], table))
		le.PutUint32(row[52:], crc32.Checksum(b, table))
		le.PutUint32(row[60:], crc32.Checksum(row[:60], table))
		_, _ = log.WriteAt(b, pos)
		_, _ = idx.WriteAt(row, i*rowSize)
		return
	}
}

// TestCopyOutlastsItsLeadersTrouble: the leader cannot read a part of its segments for a while, because a
// damaged one is being repaired. It stays leader and offers its snapshot again. The copied data must still be
// there.
func TestCopyOutlastsItsLeadersTrouble(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 64 << 10, KeepBytes: 16 << 10})
	f := b.follower()
	b.leaveBehind(f)
	questions := b.questions(f)
	ask, lost := b.Drop, (*message.SegmentChunk)(nil)
	b.Drop = func(from, to int, m any) bool {
		if c, ok := m.(*message.SegmentChunk); ok && lost == nil && len(*questions) >= 5 {
			lost = c
			return true
		}
		return ask(from, to, m)
	}
	f.Start()
	if !b.RunUntil(20*time.Second, func() bool { return lost != nil }) {
		t.Fatalf("it asks for %v", *questions)
	}
	had := len(*questions)
	f.Send(f.PID(rig.Group), &message.SegmentChunk{Group: lost.Group, Token: lost.Token, Why: "it does not verify"})
	if !b.RunUntil(time.Minute, func() bool { return len(*questions) > had }) {
		t.Fatalf("it asks for %v", *questions)
	}
	if at, next := (*questions)[had-1].index, (*questions)[had].index; next < at {
		t.Errorf("it asked from entry %d on last, and goes on from %d", at, next)
	}
}
