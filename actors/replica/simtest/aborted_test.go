//go:build e2e

package simtest

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// account is a partition with transactions, and what must be read of it.
type account struct {
	*bench
	records []accounted
	txns    []*accountedTxn
	open    map[kafka.ProducerID]*accountedTxn
	seqs    map[kafka.ProducerID]kafka.Sequence
	end     kafka.Offset
	exact   bool // answers name exactly the aborted transactions of what they hold
}

// accounted is a record; txn nil: in none.
type accounted struct {
	offset kafka.Offset
	key    string
	txn    *accountedTxn
}

type accountedTxn struct {
	id          kafka.ProducerID
	first, last kafka.Offset // last -1: it is open
	commit      bool
}

func newAccount(b *bench) *account {
	return &account{bench: b, open: map[kafka.ProducerID]*accountedTxn{}, seqs: map[kafka.ProducerID]kafka.Sequence{}, exact: true}
}

// data writes records, of a transaction when a producer is named.
func (a *account) data(id kafka.ProducerID, key string, records int) {
	p := batch.Params{}
	var x *accountedTxn
	if id > 0 {
		p.Producer, p.Transactional = &batch.Producer{ID: id, Sequence: a.seqs[id]}, true
		a.seqs[id] += kafka.Sequence(records)
		if x = a.open[id]; x == nil {
			x = &accountedTxn{id: id, last: -1, first: a.end}
			a.open[id], a.txns = x, append(a.txns, x)
		}
	}
	rs := make([]batch.Record, records)
	for i := range rs {
		rs[i] = batch.Record{Timestamp: a.stamp(), Key: []byte(key), Value: fmt.Append(nil, a.end)}
		a.records = append(a.records, accounted{a.end, key, x})
		a.end++
	}
	a.put(batch.Build(p, rs))
}

// finish ends a producer's transaction; without one it writes a marker of a transaction that has nothing here.
func (a *account) finish(id kafka.ProducerID, commit bool) {
	if x := a.open[id]; x != nil {
		x.last, x.commit = a.end, commit
		delete(a.open, id)
	}
	a.put(batch.BuildMarker(batch.Producer{ID: id}, batch.Marker{Commit: commit, CoordinatorEpoch: 1}, a.stamp()))
	a.end++
}

// some does one of the things that producers do.
func (a *account) some() {
	id := kafka.ProducerID(1 + a.Rand.IntN(6))
	switch k := a.Rand.IntN(20); {
	case k < 4:
		a.data(0, fmt.Sprint("key", a.Rand.IntN(30)), 1+a.Rand.IntN(3))
	case k < 12:
		a.data(id, fmt.Sprint("key", a.Rand.IntN(30)), 1+a.Rand.IntN(3))
	default:
		a.finish(id, a.Rand.IntN(4) == 0)
	}
}

// answer is what a client of committed records gets at an offset, as the api puts it together.
func (a *account) answer(m *rig.Machine, at kafka.Offset, size int) (*message.FetchReply, [][]byte, []message.AbortedTransaction, kerror.Code) {
	a.t.Helper()
	f := fetchOf(at)
	f.Follower, f.ReadCommitted, f.MaxBytes = true, true, size
	r := a.fetch(m, f).Wait()
	if r == nil {
		a.t.Fatalf("no answer to a fetch of %d (%v)", at, a.Violation)
	}
	if r.Cold == nil {
		return r, r.Batches, r.Aborted, r.Reason
	}
	c := rig.Ask[message.ColdRead](m, m.Actors.SegmentReader, func(to message.ReplyTo) any { return &message.ReadCold{ReplyTo: to, Range: *r.Cold} }).Wait()
	switch {
	case c == nil:
		a.t.Fatalf("reading %+v: no answer", *r.Cold)
	case c.Err != nil:
		return r, nil, nil, kerror.KafkaStorageError
	case len(c.Batches) == 0:
		return r, nil, nil, kerror.None
	}
	last, _ := batch.ParseHeader(c.Batches[len(c.Batches)-1])
	return r, c.Batches, message.MergeAborted(r.Aborted, c.Aborted, last.NextOffset()), kerror.None
}

// taken is what a client takes of an answer.
func taken(batches [][]byte, rows []message.AbortedTransaction, from kafka.Offset) (out []kafka.Offset, next kafka.Offset) {
	aborted := map[kafka.ProducerID]bool{}
	for _, b := range batches {
		h, _ := batch.ParseHeader(b)
		for len(rows) > 0 && rows[0].FirstOffset <= h.LastOffset() {
			aborted[rows[0].ProducerID], rows = true, rows[1:]
		}
		next = h.NextOffset()
		if h.Control() {
			if m, _ := batch.ParseMarker(b); !m.Commit {
				delete(aborted, h.ProducerID)
			}
			continue
		}
		for x := range batch.Records(b) {
			if x.Offset >= from && !(h.Transactional() && aborted[h.ProducerID]) {
				out = append(out, x.Offset)
			}
		}
	}
	return out, next
}

// check compares what a node answers, at one offset after the other, with a naive look at all that was written.
func (a *account) check(m *rig.Machine, step int) {
	a.t.Helper()
	d := a.describe(m)
	for at := d.LogStart; ; at = min(at+kafka.Offset(1+a.Rand.IntN(step)), d.LogEnd) {
		r, bs, rows, code := a.answer(m, at, []int{1, 500, 1 << 20}[a.Rand.IntN(3)])
		if code != kerror.None {
			a.t.Fatalf("node %d at %d: %v", m.ID, at, code)
		}
		if len(bs) == 0 {
			if at < r.LastStable && a.exact {
				a.t.Fatalf("node %d: nothing is read at %d, stable is %d", m.ID, at, r.LastStable)
			}
			if at >= r.LastStable {
				return
			}
			continue
		}
		got, next := taken(bs, rows, at)
		for _, x := range a.records {
			is, there := x.txn == nil || x.txn.commit, slices.Contains(got, x.offset)
			if x.offset < at || x.offset >= next || is == there {
				continue
			}
			if !is || a.exact {
				a.t.Fatalf("node %d at %d: offset %d is read: %v; named as aborted are %v", m.ID, at, x.offset, there, rows)
			}
		}
		if !a.exact {
			continue
		}
		want := []message.AbortedTransaction{}
		for _, x := range a.txns {
			if x.last >= at && !x.commit && x.first < next {
				want = append(want, message.AbortedTransaction{ProducerID: x.id, FirstOffset: x.first})
			}
		}
		if fmt.Sprint(rows) != fmt.Sprint(want) {
			a.t.Fatalf("node %d at %d, up to %d: named are %v, wanted %v", m.ID, at, next, rows, want)
		}
	}
}

// manifest is a node's manifest of the partition.
func (b *bench) manifest(m *rig.Machine) []byte {
	b.t.Helper()
	raw, err := wal.ReadFile(m.Disk, path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), "manifest"))
	if err != nil {
		b.t.Fatal(err)
	}
	return raw
}

// accounting is a rig with small segments.
func accounting(t *testing.T, seed uint64, nodes int, configs map[string]string) *account {
	return newAccount(newBench(t, rig.Options{Seed: seed, Nodes: nodes, FlushBytes: 700, KeepBytes: 2000, Configs: configs, Broker: func(c *config.Broker) {
		c.TopicDefaults.SegmentBytes, c.CleanerBackoff, c.CleanerRate, c.RetentionCheck = 2500, 100*time.Millisecond, 1<<20, 200*time.Millisecond
	}}))
}

// checkAgain checks a node after a restart.
func (a *account) checkAgain(m *rig.Machine) {
	a.t.Helper()
	m.Crash(0)
	m.Start()
	a.RunFor(2 * time.Second)
	a.check(m, 1)
}

// TestAbortedTransactions checks that each response of every replica names exactly the aborted transactions
// in it: from memory, from segments, after crashes and restarts, and after copies from a leader.
func TestAbortedTransactions(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			a := accounting(t, seed+1, []int{1, 3}[seed%2], map[string]string{"retention.ms": "-1"})
			for i := range 400 {
				if a.Rand.IntN(60) > 0 {
					a.some()
					continue
				}
				m := a.Machines[a.Rand.IntN(len(a.Machines))]
				m.Crash([]float64{0, 0.5, 1}[a.Rand.IntN(3)])
				if len(a.Machines) > 1 {
					for range a.Rand.IntN(120) { // it misses what leaves the memory of the others
						a.some()
					}
					a.RunFor(time.Second)
				}
				m.Start()
				a.RunFor(time.Second)
				if i%2 == 0 {
					a.check(m, 9)
				}
			}
			a.RunFor(5 * time.Second)
			for _, m := range a.Machines {
				a.check(m, 1)
				if size := len(a.manifest(m)); size > 8000 { // some 90 segments of 94 bytes
					t.Errorf("node %d: the manifest has %d bytes", m.ID, size)
				}
				a.checkAgain(m)
			}
			if a.Violation != nil {
				t.Fatal(a.Violation)
			}
		})
	}
}

// TestAbortedAndGone checks that consumers of compacted or truncated logs read all remaining committed
// records, and no aborted ones, also from replicas that start again.
func TestAbortedAndGone(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "500", "min.cleanable.dirty.ratio": "0.2"}
			if seed%2 == 1 {
				configs = map[string]string{"retention.ms": "-1", "retention.bytes": "9000"}
			}
			a := accounting(t, seed+1, 3, configs)
			a.exact = false
			for range 300 {
				if a.Rand.IntN(50) > 0 {
					a.some()
					continue
				}
				m := a.Machines[a.Rand.IntN(len(a.Machines))]
				m.Crash(0.5)
				for range a.Rand.IntN(150) {
					a.some()
				}
				a.RunFor(2 * time.Second)
				m.Start()
				a.RunFor(2 * time.Second)
				a.check(m, 5)
			}
			for id := range a.open {
				a.finish(id, false)
			}
			a.RunFor(20 * time.Second)
			for _, m := range a.Machines {
				a.check(m, 1)
				if seed%2 == 0 {
					a.newest(m)
				}
			}
			if a.Violation != nil {
				t.Fatal(a.Violation)
			}
		})
	}
}

// newest compares what is read of a compacted log with the newest committed record of each key.
func (a *account) newest(m *rig.Machine) {
	a.t.Helper()
	want, have, key := map[string]kafka.Offset{}, map[string]kafka.Offset{}, map[kafka.Offset]string{}
	for _, x := range a.records {
		if key[x.offset] = x.key; x.txn == nil || x.txn.commit {
			want[x.key] = x.offset
		}
	}
	for at := kafka.Offset(0); ; {
		r, bs, rows, code := a.answer(m, at, 1<<20)
		if code != kerror.None {
			a.t.Fatal(code)
		}
		if len(bs) == 0 && at >= r.LastStable {
			break
		}
		if len(bs) == 0 {
			at++
			continue
		}
		got, next := taken(bs, rows, at)
		for _, o := range got {
			have[key[o]] = o
		}
		at = next
	}
	if fmt.Sprint(have) != fmt.Sprint(want) {
		a.t.Fatalf("node %d has %v, wanted %v", m.ID, have, want)
	}
}

// TestAbortedIndexDamaged damages .txn files of running and stopped nodes. They must be rebuilt, without
// anybody reading aborted records meanwhile. Scrubbing must find the damage without any read.
func TestAbortedIndexDamaged(t *testing.T) {
	indexes := func(a *account, m *rig.Machine) (names []string) {
		all, _ := m.Disk.List(path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group)))
		for _, n := range all {
			if path.Ext(n) == ".txn" {
				names = append(names, n)
			}
		}
		if len(names) < 4 {
			a.t.Fatalf("indexes are %v", names)
		}
		return names
	}
	bytesOf := func(m *rig.Machine, name string) string {
		b, _ := wal.ReadFile(m.Disk, path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), name))
		return string(b)
	}
	begin := func(seed uint64, scrub time.Duration) (*account, *rig.Machine) {
		a := accounting(t, seed, 1, map[string]string{"retention.ms": "-1"})
		m := a.Machines[0]
		m.Actors.Config().ScrubInterval = scrub
		for range 200 {
			a.some()
		}
		for id := range a.open {
			a.finish(id, false)
		}
		a.flush(m)
		a.RunFor(time.Second)
		return a, m
	}
	t.Run("read", func(t *testing.T) {
		a, m := begin(1, time.Hour)
		told := a.told()
		for _, name := range indexes(a, m) {
			was := bytesOf(m, name)
			flip(t, m.Disk, name)
			refused := 0
			for at := range a.end {
				_, bs, rows, code := a.answer(m, at, 1)
				if code == kerror.KafkaStorageError {
					refused++
					continue
				}
				for _, o := range first(taken(bs, rows, at)) {
					if x := a.records[slices.IndexFunc(a.records, func(x accounted) bool { return x.offset == o })]; x.txn != nil && !x.txn.commit {
						t.Fatalf("%s: offset %d is read", name, o)
					}
				}
			}
			a.RunFor(time.Second)
			if now := bytesOf(m, name); refused == 0 || now != was {
				t.Fatalf("%s: refused %d times, written anew: %v", name, refused, now == was)
			}
		}
		if s := strings.Join(*told, "\n"); !strings.Contains(s, ".txn") || !strings.Contains(s, "rebuilt corrupt index") {
			t.Errorf("told is\n%s", s)
		}
		a.check(m, 1)
	})
	t.Run("stopped", func(t *testing.T) {
		a, m := begin(2, time.Hour)
		for i, name := range indexes(a, m) {
			was := bytesOf(m, name)
			m.Crash(0)
			if i%2 == 0 {
				flip(t, m.Disk, name)
			} else if err := m.Disk.Remove(path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group), name)); err != nil {
				t.Fatal(err)
			}
			m.Start()
			a.RunFor(2 * time.Second)
			if bytesOf(m, name) != was {
				t.Fatalf("%s was not written anew", name)
			}
		}
		a.check(m, 1)
	})
	t.Run("scrubbed", func(t *testing.T) {
		a, m := begin(3, 500*time.Millisecond)
		names := indexes(a, m)
		was := bytesOf(m, names[2])
		flip(t, m.Disk, names[2])
		if !a.RunUntil(20*time.Second, func() bool { return bytesOf(m, names[2]) == was }) {
			t.Error("scrubbing did not find it")
		}
	})
}

func first[T any](x []T, _ kafka.Offset) []T { return x }
