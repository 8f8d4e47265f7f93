package autopilot

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"testing"

	"chronik/actors/node/replicaload"
	"chronik/wal"
)

// exchange polls node 1 until it has nothing more, and returns the number of rows.
func exchange(t *testing.T, c *collector, r *reporter) (rows int) {
	t.Helper()
	c.round += reaskRounds
	for more := true; more; {
		got := r.report(c.poll(1))
		if !c.add(1, got) || len(got.Rows) > maxRows {
			t.Fatalf("a report of %d rows was not accepted, or is too long", len(got.Rows))
		}
		rows, more = rows+len(got.Rows), got.More
	}
	return rows
}

func sized(n int64) replicaload.Change { return replicaload.Change{Sized: true, Size: n} }

func TestIdleReplicasAreReportedOnce(t *testing.T) {
	const replicas = 3 * maxRows
	c, r := newCollector(1), newReporter()
	for g := range wal.GroupID(replicas) {
		r.record(g, sized(1000))
	}
	first, version := exchange(t, c, r), c.version
	r.record(7, sized(1001))
	r.tick()
	if again := exchange(t, c, r); first != replicas || again != 0 || c.version != version || len(r.rates) > 0 {
		t.Errorf("%d rows, then %d; version %d, then %d", first, again, version, c.version)
	}
}

func TestReportsSurviveLossAndNewLeaders(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	c, r := newCollector(1), newReporter()
	late := &replicaload.Report{}
	for step := range 5000 {
		switch g := wal.GroupID(random.IntN(20)); random.IntN(12) {
		case 0:
			c.round += reaskRounds
			late = r.report(c.poll(1))
		case 1:
			c.add(1, late)
		case 2:
			c = newCollector(c.last.Term + 1)
		case 3:
			r = newReporter()
		case 4:
			r.record(g, sized(replicaload.Gone))
		case 5, 6:
			exchange(t, c, r)
			if !maps.Equal(c.of(1).rows, r.loads) {
				t.Fatalf("step %d: the leader has %v, the node %v", step, c.of(1).rows, r.loads)
			}
		default:
			r.record(g, sized(random.Int64N(1000)))
		}
	}
}

func TestTrafficIsAveraged(t *testing.T) {
	r := newReporter()
	r.record(1, sized(0))
	for range 5 * trafficTicks {
		r.record(1, replicaload.Change{Traffic: 1000})
		r.tick()
	}
	if got := r.loads[1].traffic; got < 900 || got > 1000 {
		t.Errorf("1000 B/s are reported as %d", got)
	}
	for range 15 * trafficTicks {
		r.tick()
	}
	if r.loads[1].traffic != 0 || len(r.rates) > 0 {
		t.Errorf("a quiet replica still has traffic: %v", r.rates)
	}
}

func FuzzFrame(f *testing.F) {
	f.Add([]byte(`{"ID":{"Term":1,"Seq":1},"Rows":[{"G":1,"B":5,"T":5},{"G":1,"B":-7,"T":2},{"G":2,"B":3}]}`))
	f.Add([]byte(`[]`))
	f.Fuzz(func(t *testing.T, body []byte) {
		c, sum := newCollector(1), int64(0)
		c.poll(1)
		if r := new(replicaload.Report); json.Unmarshal(body, r) == nil {
			c.add(1, r)
		}
		for _, l := range c.of(1).rows {
			sum += l.bytes
		}
		if sum != c.of(1).sum.bytes {
			t.Errorf("the rows have %d bytes, their sum is %d", sum, c.of(1).sum.bytes)
		}
	})
}
