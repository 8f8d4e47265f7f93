package batch

import (
	"math/rand/v2"
	"testing"

	"chronik/protocol/kafka"
)

// skimChecked reports whether the fast path accepts the first record, and fails if the cursor then disagrees.
func skimChecked(t *testing.T, b []byte, delta int32, keys bool) bool {
	t.Helper()
	const now, largest = 1_000_000, 20_000
	check := recordCheck{o: Options{Now: now, TimestampBeforeMaxMs: 9000, TimestampAfterMaxMs: 9000, KeysRequired: keys}}
	fast := check.skimmer(now, largest)
	size, next := fast.skim(b, delta, delta+1)
	if next == delta {
		return false
	}
	c := cursor{window: b, largest: largest}
	r, ok := c.record()
	timestamp := now + kafka.Timestamp(r.timestampDelta)
	check.record(delta, &r, timestamp)
	if !ok || c.pos != size || r.offsetDelta != delta || check.total > 0 || fast.newest != timestamp {
		t.Fatalf("accepted %d bytes of %.60x; the cursor has %+v at %d, %v, %v", size, b, r, c.pos, c.err, check.found)
	}
	return true
}

func TestSkimAcceptsOnlyValidRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	field := func() []byte { return [][]byte{nil, {}, {1}, make([]byte, 70)}[random.IntN(4)] }
	for range 30_000 {
		delta := random.Int32N(1 << random.IntN(16))
		headers := []RecordHeader{{Value: field()}, {Key: "k", Value: []byte{1}}}[random.IntN(3):]
		b := appendRecord(nil, random.Int64N(18_001)-9000, int64(delta), field(), field(), headers)
		if !skimChecked(t, b, delta, false) {
			t.Fatalf("%x takes the slow path", b)
		}
		skimChecked(t, b, delta, true)
		skimChecked(t, b[:random.IntN(len(b))], delta, false)
		b[random.IntN(len(b))] ^= 1 << random.IntN(8)
		skimChecked(t, append(b, 0, 0, 0), delta, false)
	}
}

func FuzzSkim(f *testing.F) {
	f.Add(appendRecord(nil, 1, 0, []byte("k"), []byte("v"), []RecordHeader{{Key: "h"}}), true)
	f.Add(appendRecord(nil, 1, 0, nil, make([]byte, 20_000), nil), false)
	f.Fuzz(func(t *testing.T, b []byte, keys bool) { skimChecked(t, b, 0, keys) })
}
