package quota

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

func TestPrecedence(t *testing.T) {
	t.Parallel()
	u, c := Named("u"), Named("c")
	order := []Entity{{User: u, ClientID: c}, {User: u, ClientID: Default}, {User: u}, {User: Default, ClientID: c},
		{User: Default, ClientID: Default}, {User: Default}, {ClientID: c}, {ClientID: Default}}
	var s Set
	for i, e := range order {
		s = s.With(Entry{e, map[string]float64{Produce: float64(i + 1)}})
	}
	for i, e := range order {
		l := s.Find(Produce, "u", "c")
		if l.Rate != float64(i+1) || s.Find(Consume, "u", "c").Rate != 0 {
			t.Errorf("%v should decide, but the rate is %v", e, l.Rate)
		}
		if shared := l == s.Find(Produce, "u", "other"); shared != !e.ClientID.Set {
			t.Errorf("%v: shared by client ids: %v", e, shared)
		}
		if shared := l == s.Find(Produce, "other", "c"); shared != !e.User.Set {
			t.Errorf("%v: shared by users: %v", e, shared)
		}
		s = s.With(Entry{Entity: e})
	}
	if s != nil {
		t.Errorf("left: %v", s)
	}
}

// TestRateHolds: clients that share an account and pause as told get its rate, whatever their requests' sizes.
func TestRateHolds(t *testing.T) {
	t.Parallel()
	const burst, length = 10 * time.Second, 300 * time.Second
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		var m Meters
		l := NewLimit(Produce, Entity{User: Named("u")}, float64(1000+r.IntN(1e6)))
		next, total := make([]time.Duration, 1+r.IntN(8)), 0.0
		for now := time.Duration(0); now < length; now += 10 * time.Millisecond {
			for i := range next {
				if next[i] <= now {
					size := l.Rate * r.Float64()
					total += size
					next[i] = now + m.Charge(l, size, now, burst)
				}
			}
		}
		if got := total / length.Seconds() / l.Rate; got < 1 || got > 1.1 {
			t.Errorf("seed %d: %.3f times the rate", seed, got)
		}
	}
}

// TestDebtSurvivesManyAccounts: a flood of new client ids does not wipe out the debt of a heavy client.
func TestDebtSurvivesManyAccounts(t *testing.T) {
	t.Parallel()
	var m Meters
	heavy := NewLimit(Produce, Entity{ClientID: Named("heavy")}, 1)
	m.Charge(heavy, 100, 0, 0)
	for i := range 3 * meterSets * meterWays {
		m.Charge(NewLimit(Produce, Entity{ClientID: Named(strconv.Itoa(i))}, 1), 1, 0, 0)
	}
	if pause := m.Charge(heavy, 0, 0, 0); pause != 100*time.Second {
		t.Error(pause)
	}
	if pause := m.Charge(NewLimit(Request, Entity{}, math.SmallestNonzeroFloat64), 1e9, 0, 0); pause != maxDebt {
		t.Error(pause)
	}
}
