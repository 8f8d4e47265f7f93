package window

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/pace"
)

// cell is one record of the model: a map from offset to this is all that the model is.
type cell struct {
	state  State
	count  int16
	member string
	until  time.Time
	next   State
	op     uint64
}

type model struct {
	start, end int64
	limit      int16
	cells      map[int64]*cell
}

func (m *model) trim() {
	for m.start < m.end && m.cells[m.start].op == 0 && m.cells[m.start].state.terminal() {
		delete(m.cells, m.start)
		m.start++
	}
}

func (m *model) free(c *cell) {
	c.state, c.member, c.until = Available, "", time.Time{}
	if c.count >= m.limit {
		c.state = Archived
	}
}

// compare checks the window against the model, record by record, and the invariants of runs.
func (m *model) compare(t *testing.T, w *Window) {
	t.Helper()
	if w.Start() != m.start || w.End() != m.end {
		t.Fatalf("window is %d to %d, model %d to %d", w.Start(), w.End(), m.start, m.end)
	}
	at := w.start
	for i := range w.runs {
		r := &w.runs[i]
		if r.First != at || r.Last < r.First || i > 0 && w.runs[i-1].alike(r) {
			t.Fatalf("run %d: %+v behind %d", i, r, at)
		}
		at = r.Last + 1
		for o := r.First; o <= r.Last; o++ {
			c := m.cells[o]
			if c.state != r.State || c.count != r.Deliveries || c.member != r.member || !c.until.Equal(r.until) || c.op != r.op || c.op != 0 && c.next != r.next {
				t.Fatalf("record %d: %+v, model %+v", o, *r, *c)
			}
		}
	}
}

// TestAgainstModel: random operations have the same effect on a window as on a map of records.
func TestAgainstModel(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 9))
		now := time.UnixMilli(1_700_000_000_000)
		w := New(100, nil, 3)
		m := &model{start: 100, end: 100, limit: 3, cells: map[int64]*cell{}}
		stored := map[int64]Batch{} // what a new leader would read
		store := func(batches []Batch) {
			for _, b := range batches {
				for o := b.First; o <= b.Last; o++ {
					old, ok := stored[o]
					if ok && (old.Deliveries > b.Deliveries || old.State.terminal() && !b.State.terminal()) {
						t.Fatalf("seed %d: record %d goes back from %+v to %+v", seed, o, old, b)
					}
					stored[o] = b
				}
			}
		}
		var pending []Batch
		var op uint64
		for range 400 {
			now = now.Add(time.Duration(rnd.IntN(300)) * time.Millisecond)
			member := string(rune('a' + rnd.IntN(3)))
			switch n := rnd.IntN(12); {
			case n < 4: // acquire
				from := w.Next()
				var ends []int64
				for e := from; len(ends) < 1+rnd.IntN(4); {
					e += int64(rnd.IntN(5))
					ends = append(ends, e)
					e++
				}
				take := Take{Member: member, Until: now.Add(time.Second), Records: 1 + rnd.IntN(8), Strict: rnd.IntN(2) == 0, Locks: 30}
				got := w.Acquire(from, ends, take)
				total := 0
				for _, b := range got {
					for o := b.First; o <= b.Last; o++ {
						total++
						c := m.cells[o]
						if o == m.end {
							c = &cell{}
							m.cells[o] = c
							m.end++
						}
						if c == nil || c.state != Available || o < from || o > ends[len(ends)-1] {
							t.Fatalf("seed %d: record %d was acquired, model %+v", seed, o, c)
						}
						c.state, c.member, c.until = Acquired, member, take.Until
						c.count++
						if c.count != b.Deliveries {
							t.Fatalf("seed %d: %+v, model %+v", seed, b, *c)
						}
					}
				}
				if take.Strict && total > take.Records {
					t.Fatalf("seed %d: %d records for %d", seed, total, take.Records)
				}
				if total == 0 && from < w.End() {
					t.Fatalf("seed %d: nothing, though %d is available", seed, from)
				}
			case n < 8: // acknowledge
				if op != 0 {
					break
				}
				first := w.Start() - 2 + int64(rnd.IntN(int(w.End()-w.Start())+4))
				last := first + int64(rnd.IntN(4))
				types := []int8{int8(rnd.IntN(5))}
				if rnd.IntN(2) == 0 {
					for range last - first {
						types = append(types, int8(rnd.IntN(5)))
					}
				}
				good := last >= m.start
				for o := max(first, m.start); o <= last; o++ {
					c := m.cells[o]
					good = good && c != nil && c.op == 0 && c.state == Acquired && c.member == member
				}
				before := slices.Clone(w.runs)
				id, changed, err := w.Acknowledge(member, []Ack{{first, last, types}}, true, now.Add(2*time.Second))
				switch {
				case last < m.start:
					if err != nil || id != 0 {
						t.Fatalf("seed %d: %v", seed, err)
					}
				case (err == nil) != good:
					t.Fatalf("seed %d: %d to %d of %s: %v, the model says %v", seed, first, last, member, err, good)
				case err != nil:
					if !slices.Equal(before, w.runs) {
						t.Fatalf("seed %d: a refused acknowledgement has left something", seed)
					}
				default:
					for o := max(first, m.start); o <= last; o++ {
						typ := types[0]
						if len(types) > 1 {
							typ = types[o-first]
						}
						c := m.cells[o]
						if typ == TypeRenew {
							c.until = now.Add(2 * time.Second)
							continue
						}
						x := *c
						if c.op, c.next = id, Archived; typ == TypeAccept {
							c.next = Acknowledged
						} else if typ == TypeRelease {
							m.free(&x)
							c.next = x.state
						}
					}
					op, pending = id, changed
				}
			case n == 8: // the write ends
				if op == 0 {
					break
				}
				ok := rnd.IntN(3) > 0
				if ok {
					store(pending)
					w.Commit(op, time.Time{})
				} else {
					w.Rollback(op)
				}
				for _, c := range m.cells {
					if c.op != 0 && ok {
						c.state, c.member, c.until = c.next, "", time.Time{}
					}
					c.op, c.next = 0, 0
				}
				op, pending = 0, nil
			case n == 9:
				store(w.Expire(now))
				for _, c := range m.cells {
					if c.state == Acquired && c.op == 0 && !c.until.After(now) {
						m.free(c)
					}
				}
			case n == 10:
				store(w.Release(member))
				for _, c := range m.cells {
					if c.state == Acquired && c.op == 0 && c.member == member {
						m.free(c)
					}
				}
			case rnd.IntN(20) == 0: // the log's start moves
				to := w.Start() + int64(rnd.IntN(5))
				w.Advance(to)
				for m.start < to {
					delete(m.cells, m.start)
					m.start++
				}
				m.end = max(m.end, m.start)
			}
			m.trim()
			m.compare(t, w)
			if w.Complete() != func() (n int32) {
				for _, c := range m.cells {
					if c.state.terminal() {
						n++
					}
				}
				return n
			}() {
				t.Fatalf("seed %d: complete", seed)
			}
		}
		// A new leader: what was stored as dealt with stays so, all else is available.
		var batches []Batch
		for o := m.start; o < m.end; o++ {
			if b, ok := stored[o]; ok {
				batches = append(batches, Batch{o, o, b.State, b.Deliveries})
			}
		}
		again := New(m.start, batches, 3)
		for o := m.start; o < again.End(); o++ {
			b, ok := stored[o]
			if o < again.Start() && !(ok && b.State.terminal()) {
				t.Fatalf("seed %d: record %d is lost", seed, o)
			}
		}
		for _, r := range again.runs {
			for o := r.First; o <= r.Last; o++ {
				if b := stored[o]; b.State != r.State || b.Deliveries != r.Deliveries {
					t.Fatalf("seed %d: record %d is %+v, stored was %+v", seed, o, r, b)
				}
			}
		}
	}
}

// TestDeliveryLimit: a record that is released again and again is archived after its last allowed delivery.
func TestDeliveryLimit(t *testing.T) {
	w := New(0, nil, 5)
	for n := int16(1); n <= 5; n++ {
		got := w.Acquire(w.Next(), []int64{0}, Take{Member: "m", Records: 1, Locks: 100})
		if len(got) != 1 || got[0].Deliveries != n {
			t.Fatalf("delivery %d: %+v", n, got)
		}
		op, _, err := w.Acknowledge("m", []Ack{{0, 0, []int8{TypeRelease}}}, true, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		w.Commit(op, time.Time{})
	}
	if w.Start() != 1 {
		t.Fatalf("after five deliveries the window starts at %d", w.Start())
	}
}

// TestHolesAreSkipped: offsets without records do not hold up the start.
func TestHolesAreSkipped(t *testing.T) {
	w := New(0, nil, 5)
	w.Acquire(0, []int64{9}, Take{Member: "m", Records: 100, Locks: 100})
	w.Release("m")
	w.Skip(0, 4)
	if w.Start() != 5 || w.Next() != 5 {
		t.Fatalf("start %d, next %d", w.Start(), w.Next())
	}
	w.Skip(10, 12)
	if got := w.Acquire(5, []int64{9, 15}, Take{Member: "m", Records: 100, Locks: 100}); len(got) != 2 || got[1].First != 13 {
		t.Fatalf("%+v", got)
	}
}

// TestAcknowledgeBehindRestart: a new leader does not know who had which records. A member that
// acknowledges such a record is told that it is too late, not that its request is invalid.
func TestAcknowledgeBehindRestart(t *testing.T) {
	for name, stored := range map[string][]Batch{"nothing is stored": nil, "something behind it is": {{First: 7, Last: 7, State: Acknowledged, Deliveries: 1}}} {
		_, _, err := New(5, stored, 3).Acknowledge("a", []Ack{{First: 5, Last: 9, Types: []int8{TypeAccept}}}, false, time.Time{})
		var why *Problem
		if !errors.As(err, &why) || !why.State {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestManyRuns: a group has locked as many records as it may, releases every other one, and acquires them
// again. No step goes through all runs for each record, which took half a minute.
func TestManyRuns(t *testing.T) {
	const n = 10_000
	now := time.Unix(1000, 0)
	take := Take{Member: "m", Until: now, Records: n, Locks: n}
	w := New(0, nil, 5)
	w.Acquire(0, []int64{n - 1}, take)
	types, single := make([]int8, n), make([]Ack, n)
	for i := range types {
		types[i] = []int8{TypeRelease, TypeAccept}[i%2]
		single[i] = Ack{int64(i), int64(i), types[i : i+1]}
	}
	pace.Check(t, "acknowledging 10,000 records", 5_000_000, func() {
		for _, acks := range [][]Ack{{{0, n - 1, types}}, single} {
			w := *w
			op, changed, err := w.Acknowledge("m", acks, false, now)
			if err != nil || len(changed) != n {
				t.Fatal(len(changed), err)
			}
			w.Commit(op, time.Time{})
			if got := w.Acquire(0, []int64{n - 1}, take); len(got) != n/2 {
				t.Errorf("%d of %d records are taken again", len(got), n/2)
			}
		}
	})
}

// TestPoison: whoever gets one certain record crashes. The records delivered with it are delivered without it
// before they reach the limit, so that only this one is given up.
func TestPoison(t *testing.T) {
	const n, poison = 100, 42
	w := New(0, nil, 5)
	accepted := 0
	for range 10 * n {
		got := w.Acquire(w.Next(), []int64{n/2 - 1, n - 1}, Take{Member: "m", Records: n, Locks: n})
		if len(got) == 0 {
			break
		}
		first, last := got[0].First, got[len(got)-1].Last
		if first <= poison && poison <= last {
			w.Release("m")
			continue
		}
		op, _, err := w.Acknowledge("m", []Ack{{first, last, []int8{TypeAccept}}}, false, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		w.Commit(op, time.Time{})
		accepted += int(last - first + 1)
	}
	if accepted != n-1 || w.Start() != n {
		t.Errorf("%d of %d good records were processed, and the window starts at %d", accepted, n-1, w.Start())
	}
}

// TestRenewalOff: a member that may not renew its locks gets the same error as from Apache Kafka.
func TestRenewalOff(t *testing.T) {
	w := New(0, nil, 5)
	w.Acquire(0, []int64{0}, Take{Member: "m", Records: 1, Locks: 1})
	_, _, err := w.Acknowledge("m", []Ack{{0, 0, []int8{TypeRenew}}}, false, time.Time{})
	var why *Problem
	if !errors.As(err, &why) || !why.State {
		t.Error(err)
	}
}
