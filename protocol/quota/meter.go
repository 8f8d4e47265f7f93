package quota

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"
	"time"
)

// Limit is a rate, and the account that is charged for it. The zero Limit has no rate and limits nothing.
type Limit struct {
	Rate    float64
	account [16]byte
}

// NewLimit returns the limit of an entity. A new rate opens a new account, so that raising a quota takes
// effect at once. The hash is a strong one because clients choose their ids, and must not be able to charge
// the account of another.
func NewLimit(key string, who Entity, rate float64) Limit {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %v %v", key, rate, who))
	return Limit{Rate: rate, account: [16]byte(sum[:])}
}

const (
	meterSets = 4096
	meterWays = 8
	// maxDebt keeps a tiny rate from overflowing times, and a throttle time within its field.
	maxDebt = 24 * time.Hour
)

// Meters holds a token bucket for each account that was charged recently. If there are too many, the one with
// the least debt is forgotten. The zero value is ready for use.
type Meters struct {
	table atomic.Pointer[[meterSets][meterWays]atomic.Pointer[meter]]
}

type meter struct {
	account [16]byte
	paid    atomic.Int64 // monotonic time at which the account's debt reaches zero
}

// Charge records usage at the monotonic time now, and returns how long the client must be throttled to stay within its
// rate. An idle account accumulates credit for at most burst. A negative amount is a refund.
func (m *Meters) Charge(l Limit, amount float64, now, burst time.Duration) (pause time.Duration) {
	pause, _ = m.book(l, amount, now, burst)
	return pause
}

func (m *Meters) book(l Limit, amount float64, now, burst time.Duration) (time.Duration, Charge) {
	if l.Rate == 0 {
		return 0, Charge{}
	}
	cost := time.Duration(max(min(amount/l.Rate, maxDebt.Seconds()), -maxDebt.Seconds()) * float64(time.Second))
	x := m.find(l.account)
	for {
		old := x.paid.Load()
		from := max(time.Duration(old), now-burst)
		paid := min(from+cost, now+maxDebt)
		if x.paid.CompareAndSwap(old, int64(paid)) {
			return max(paid-now, 0), Charge{x, paid - from}
		}
	}
}

// find returns the account's meter from the set-associative table. On a miss in a full set it evicts the least indebted.
func (m *Meters) find(account [16]byte) *meter {
	if m.table.Load() == nil {
		m.table.CompareAndSwap(nil, new([meterSets][meterWays]atomic.Pointer[meter]))
	}
	set := &m.table.Load()[binary.BigEndian.Uint32(account[:])%meterSets]
	for {
		var victim *meter
		at, least := 0, int64(math.MaxInt64)
		for i := range set {
			x, paid := set[i].Load(), int64(math.MinInt64)
			if x != nil {
				if x.account == account {
					return x
				}
				paid = x.paid.Load()
			}
			if paid < least {
				victim = x
				at = i
				least = paid
			}
		}
		fresh := &meter{account: account}
		fresh.paid.Store(math.MinInt64 + 1)
		if set[at].CompareAndSwap(victim, fresh) {
			return fresh
		}
	}
}

// Account is a Limit together with its meter. It is safe for concurrent use. The zero value limits nothing.
type Account struct {
	Meters *Meters
	Limit  Limit
	Burst  time.Duration
}

// Debt returns for how much longer the account is over its quota.
func (a Account) Debt(now time.Duration) time.Duration {
	return a.Meters.Charge(a.Limit, 0, now, a.Burst)
}

// Reserve charges the amount of an operation that may still be refused.
func (a Account) Reserve(amount float64, now time.Duration) Charge {
	_, c := a.Meters.book(a.Limit, amount, now, a.Burst)
	return c
}

// Charge is a refundable reservation made by Reserve. It covers less than the requested amount if the debt reached maxDebt.
type Charge struct {
	meter *meter
	cost  time.Duration
}

// Refund takes the charge back. Call it at most once.
func (c Charge) Refund() {
	if c.meter != nil {
		c.meter.paid.Add(-int64(c.cost))
	}
}
