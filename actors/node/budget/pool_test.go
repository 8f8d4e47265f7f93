package budget

import (
	"math/rand/v2"
	"testing"
)

func TestNoUserExhaustsAPool(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var p Pool
		limit, take := 1000+r.Int64N(1<<20), p.Take
		if r.IntN(2) == 0 {
			take = p.Overdraw
		}
		for range 200 {
			take("greedy", r.Int64N(4*limit)>>r.IntN(12), limit)
		}
		held := p.Load()
		if held < limit/2 || !take("modest", limit/10, limit) {
			t.Fatalf("one user holds %d of %d, and leaves %d", held, limit, p.Room("modest", limit))
		}
		if held >= limit && take("third", limit, limit) {
			t.Fatal("the pool was overdrawn twice")
		}
		p.Add("greedy", -held)
		p.Add("modest", -limit/10)
		if len(p.byUser) > 0 || !p.Take("", limit, limit) {
			t.Fatalf("still held: %v", p.byUser)
		}
	}
}

func TestHoldingMovesToItsUser(t *testing.T) {
	var m Meter
	var h Holding
	m.Hold(&h, "", 700)
	m.Hold(&h, "a", 700)
	if m.Used() != 700 || m.AdmitFor("a", 50, 800) || !m.AdmitFor("b", 50, 800) {
		t.Errorf("%d used, by user %v", m.Used(), m.used.byUser)
	}
}

func TestHoldings(t *testing.T) {
	var m Meter
	var h Holdings
	m.Grow(&h, "b", 700)
	m.Replace(&h, Holdings{"a": 600})
	m.Grow(&h, "a", 100)
	if m.Used() != 700 || m.AdmitFor("a", 50, 800) || !m.AdmitFor("b", 50, 800) {
		t.Errorf("%d used, by user %v", m.Used(), m.used.byUser)
	}
}
