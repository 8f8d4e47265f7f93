//go:build e2e

package simtest

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/verify"
)

// sourceLog is a random log with gaps, empty batches and transactions, and the mirror that copies it.
type sourceLog struct {
	*mirrorBench
	random     *rand.Rand
	log        [][]byte
	start, end kafka.Offset
	epoch      kafka.LeaderEpoch
	open       map[kafka.ProducerID][]kafka.Offset
	aborted    map[kafka.Offset]bool // by base offset
	compacts   bool
}

func (s *sourceLog) add(raw []byte) {
	s.log = append(s.log, stored(s.end, s.epoch, raw))
	s.end = headerOf(s.log[len(s.log)-1]).NextOffset()
}

func (s *sourceLog) endTransaction(id kafka.ProducerID) {
	commit := s.random.IntN(2) == 0
	raw := batch.BuildMarker(batch.Producer{ID: id}, batch.Marker{Commit: commit}, kafka.Timestamp(s.end))
	if len(s.open[id]) == 0 {
		raw = emptied(raw)
	}
	for _, base := range s.open[id] {
		s.aborted[base] = !commit
	}
	delete(s.open, id)
	s.add(raw)
}

// grow appends some batches. A record's timestamp is its offset.
func (s *sourceLog) grow() {
	gaps := s.random.IntN(2) == 0
	gap := func() {
		if gaps && s.random.IntN(3) == 0 {
			s.end += 1 << s.random.IntN(34)
		}
	}
	s.epoch += kafka.LeaderEpoch(s.random.IntN(4) / 3)
	for range s.random.IntN(12) {
		gap()
		records := make([]batch.Record, 1+s.random.IntN(3))
		for i := range records {
			records[i] = batch.Record{Timestamp: kafka.Timestamp(s.end) + kafka.Timestamp(i),
				Key: fmt.Append(nil, s.random.IntN(20)), Value: make([]byte, 60)}
		}
		switch id := kafka.ProducerID(s.random.IntN(2)); s.random.IntN(7) {
		case 0:
			s.add(emptied(batch.Build(batch.Params{Producer: producer(9, 0, 0)}, records)))
		case 1:
			s.endTransaction(id)
		case 2:
			s.open[id] = append(s.open[id], s.end)
			s.add(batch.Build(batch.Params{Producer: producer(id, 0, 0), Transactional: true}, records))
		default:
			s.add(batch.Build(batch.Params{}, records))
		}
	}
	gap()
}

func (s *sourceLog) from(o kafka.Offset) [][]byte {
	return slices.DeleteFunc(slices.Clone(s.log), func(raw []byte) bool { return headerOf(raw).NextOffset() <= o })
}

func (s *sourceLog) offerRest() *rig.Asked[message.AppendMirroredReply] {
	next := s.position().Next
	return s.offer(message.AppendMirrored{From: next, SkipTo: s.end, LogStart: s.start}, s.from(next)...)
}

func (s *sourceLog) catchUp() {
	for range 20 {
		if a := s.offerRest().Wait(); a != nil && a.Reason == kerror.None {
			equal(s.t, "the log start", a.Position.Start, s.start)
			equal(s.t, "the log end", a.Position.End, s.end)
			return
		}
		s.RunFor(200 * time.Millisecond)
	}
	s.t.Fatalf("the mirror does not catch up (%v)", s.Violation)
}

// read returns a node's batches, and the offsets that a read_committed consumer takes of them.
func (s *sourceLog) read(m *rig.Machine, committed bool) (all [][]byte, offsets []kafka.Offset) {
	for next := s.start; ; {
		f := fetchOf(next)
		f.Follower, f.ReadCommitted, f.MaxBytes = true, committed, 1+s.random.IntN(2000)
		r := s.fetch(m, f).Wait()
		if r == nil || r.Reason != kerror.None {
			s.t.Fatalf("node %d, offset %d: %+v (%v)", m.ID, next, r, s.Violation)
		}
		got := &message.ColdRead{Batches: r.Batches}
		if r.Remote != nil {
			got = s.remoteBatches(m, f)
		} else if r.Cold != nil {
			got = rig.Ask[message.ColdRead](m, m.Actors.SegmentReader, func(to message.ReplyTo) any {
				return &message.ReadCold{ReplyTo: to, Range: *r.Cold}
			}).Wait()
		}
		if got == nil || got.Err != nil {
			s.t.Fatalf("node %d, offset %d: %+v (%v)", m.ID, next, got, s.Violation)
		}
		if len(got.Batches) == 0 {
			return all, offsets
		}
		var more []kafka.Offset
		more, next = taken(got.Batches, message.MergeAborted(r.Aborted, got.Aborted, s.end), next)
		all, offsets = append(all, got.Batches...), append(offsets, more...)
	}
}

// compare wants the source's bytes, or with compaction the newest committed record of each key.
func (s *sourceLog) compare(m *rig.Machine) {
	equal(s.t, "the high watermark", s.describe(m).HighWatermark, s.end)
	var want []kafka.Offset
	newest := map[string]kafka.Offset{}
	for _, raw := range s.log {
		for r := range batch.Records(raw) {
			if h := headerOf(raw); !h.Control() && !s.aborted[h.BaseOffset] && r.Offset >= s.start {
				want, newest[string(r.Key)] = append(want, r.Offset), r.Offset
			}
		}
	}
	all, got := s.read(m, true)
	trimmed := func(raw []byte) bool { return headerOf(raw).BaseOffset < s.start }
	if s.compacts {
		needed := slices.Collect(maps.Values(newest))
		want = slices.DeleteFunc(want, func(o kafka.Offset) bool { return !slices.Contains(needed, o) && !slices.Contains(got, o) })
	} else if !slices.EqualFunc(slices.DeleteFunc(all, trimmed), slices.DeleteFunc(s.from(0), trimmed), bytes.Equal) {
		s.t.Errorf("the %d batches of node %d differ from the source's %d", len(all), m.ID, len(s.from(s.start)))
	}
	same(s.t, fmt.Sprint("committed offsets on node ", m.ID), got, want)
}

// search compares ListOffsets with the records.
func (s *sourceLog) search() {
	next, epoch := kafka.NoOffset, kafka.NoLeaderEpoch
	for _, raw := range slices.Backward(s.log) {
		h := headerOf(raw)
		if h.RecordCount > 0 {
			next, epoch = h.BaseOffset, h.LeaderEpoch
		}
		if h.BaseOffset >= s.start {
			found := s.list(s.leader(), int64(h.BaseOffset))
			equal(s.t, fmt.Sprint("the offset for timestamp ", h.BaseOffset), found.Offset, next)
			equal(s.t, "its epoch", found.LeaderEpoch, epoch)
		}
	}
}

// verify wants neither `verify` nor `repair` to find fault with a node's disk.
func (s *sourceLog) verify(m *rig.Machine) {
	disk := m.Disk.Kill()
	report, err := verify.Verify(disk, rig.DataDir, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, p := range report.Problems {
		if path.Base(p.File) != "format.json" { // a rig has none
			s.t.Fatalf("verifying node %d: %v", m.ID, p)
		}
	}
	found, err := verify.Salvage(disk, rig.DataDir, report.Format, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r := found.Replica(rig.Group)
	err = found.Search(0)
	if err == nil {
		err = r.Collect()
	}
	if err != nil || r.Corrupt || len(r.Lost) > 0 {
		s.t.Fatalf("salvaging node %d: %v, lost %v, %v", m.ID, err, r.Lost, found.Problems)
	}
}

// corrupt flips a bit in one of a node's files, or removes an index while the node is down.
func (s *sourceLog) corrupt(m *rig.Machine, ext string) {
	all := files(s.t, m)
	maps.DeleteFunc(all, func(name, data string) bool { return path.Ext(name) != ext || data == "" })
	if len(all) == 0 {
		return
	}
	name := slices.Sorted(maps.Keys(all))[s.random.IntN(len(all))]
	if ext == ".log" || s.random.IntN(2) == 0 {
		flip(s.t, m.Disk, name)
		return
	}
	m.Crash(1)
	if err := m.Disk.Remove(path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), name)); err != nil {
		s.t.Fatal(err)
	}
	m.Start()
}

func (s *sourceLog) fault() {
	switch m := s.Machines[s.random.IntN(len(s.Machines))]; s.random.IntN(8) {
	case 0, 1:
		s.offerRest()
		s.RunFor(time.Duration(s.random.IntN(3000)) * time.Microsecond)
		s.StartAll()
		m.Crash(s.random.Float64())
		s.verify(m)
		if len(s.Machines) == 1 {
			m.Start()
		}
	case 2:
		s.meta.Term += 1000
		s.offerRest()
		s.SetMirror(s.meta)
	case 3:
		if rest := s.from(s.start + 1); len(rest) > 0 {
			s.start = headerOf(rest[s.random.IntN(min(len(rest), 15))]).NextOffset() - kafka.Offset(s.random.IntN(2))
		}
	}
	s.RunFor(300 * time.Millisecond)
}

func runSourceLog(t *testing.T, seed uint64, o rig.Options) {
	o.Seed = seed
	o.FlushBytes = 1 << (8 + seed%6)
	o.KeepBytes = 1 << (seed % 5 * 3)
	o.Broker = func(c *config.Broker) {
		c.TopicDefaults.SegmentBytes = 2500
		c.CleanerBackoff = 100 * time.Millisecond
		c.CleanerRate = 1 << 20
		c.Tiering.TaskInterval = 500 * time.Millisecond
		c.ScrubInterval = 5 * time.Second
		c.RetentionCheck = time.Second
	}
	s := &sourceLog{mirrorBench: newMirrorBench(t, o), random: rand.New(rand.NewPCG(seed, 7)), epoch: -1,
		open: map[kafka.ProducerID][]kafka.Offset{}, aborted: map[kafka.Offset]bool{}, compacts: o.Configs["cleanup.policy"] != ""}
	t.Cleanup(s.EndJobs)
	s.start = kafka.Offset(seed % 2 * 1000)
	s.end = s.start
	for range 30 {
		s.grow()
		s.fault()
		s.catchUp()
		if !o.ObjectStore {
			s.read(s.leader(), false)
		}
	}
	s.endTransaction(0)
	s.endTransaction(1)
	s.catchUp()
	s.StartAll()
	s.RunFor(30 * time.Second)
	for _, ext := range []string{".idx", ".log"}[:min(2, o.Nodes)] {
		s.corrupt(s.Machines[s.random.IntN(o.Nodes)], ext)
		s.RunFor(80 * time.Second)
		for _, m := range s.Machines {
			s.compare(m)
			s.verify(m)
		}
	}
	if s.compacts {
		equal(t, "compacted", s.Invariants.Compactions > 0, true)
	} else {
		s.search()
	}
	tiered, _ := (&tierRig{bench: s.bench}).state(s.leader())
	equal(t, "tiered", tiered.End > 0, o.ObjectStore)
	s.enter(cluster.Promoting)
	equal(t, "the first own offset", s.put(s.values("own")).BaseOffset, s.end)
	s.verify(s.leader())
}

// TestMirrorStorage copies logs with gaps and foreign epochs amid power cuts, segment copies, trims and raised terms,
// and then corrupts files.
func TestMirrorStorage(t *testing.T) {
	suite.Require(t, suite.Integration)
	mirrorStorage(t, 1, 2)
}

func TestMirrorStorageLong(t *testing.T) {
	suite.Require(t, suite.Extended)
	mirrorStorage(t, 3, 79)
}

func mirrorStorage(t *testing.T, first, last uint64) {
	for name, o := range map[string]rig.Options{
		"single":    {Nodes: 1},
		"plain":     {Nodes: 3},
		"compacted": {Nodes: 3, Configs: map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.1"}},
		"tiered":    {Nodes: 3, ObjectStore: true, Configs: tierConfigs("local.retention.bytes", "6000")},
	} {
		for seed := first; seed <= last; seed++ {
			t.Run(fmt.Sprint(name, "-", seed), func(t *testing.T) { runSourceLog(t, seed, o) })
		}
	}
}
