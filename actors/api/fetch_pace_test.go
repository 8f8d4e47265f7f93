package api

import (
	"testing"
	"time"

	"chronik/actors/message"
)

func TestSlowConsumersGetSmallResponses(t *testing.T) {
	const mib = 1 << 20
	perMiB := func(d time.Duration) func(int) time.Duration {
		return func(size int) time.Duration { return d * time.Duration(size) / mib }
	}
	fixed := func(d time.Duration) func(int) time.Duration { return func(int) time.Duration { return d } }
	for _, c := range []struct {
		name        string
		held        int64 // by 11 other responses
		takes       func(size int) time.Duration
		first, last int
		mapped      bool
	}{
		{"a slow link, alone", 0, perMiB(5 * time.Second), 8 * mib, 8 * mib, true},
		{"a slow link, with half as much held", 12 * mib, perMiB(5 * time.Second), mib, 2 * mib, false},
		{"a slow link", 24 * mib, perMiB(5 * time.Second), mib, 2 * mib, false},
		{"a fast link", 24 * mib, perMiB(time.Millisecond), mib, 6 * mib, true},
		{"a short delay per fetch", 24 * mib, fixed(500 * time.Millisecond), mib, 6 * mib, true},
		{"a long delay per fetch", 24 * mib, fixed(10 * time.Second), mib, 2 * mib, false},
	} {
		d := newDesk(t)
		s := d.client.Shared
		s.Budget.Bytes = 1 << 30
		s.HoldResponse("", c.held)
		s.unsentFetches.Store(11)
		var reads []*message.ReadCold
		for i := range 5 {
			d.request(11, fetchOf(1, 8*mib))
			answer(d, inSegment)
			answer(d, func(m *message.ReadCold, to message.Answered) any {
				reads = append(reads, m)
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, m.Range.MaxBytes)}}
			})
			d.pass(c.takes(reads[i].Range.MaxBytes))
		}
		first, last := reads[0], reads[len(reads)-1]
		if first.Range.MaxBytes != c.first || last.Range.MaxBytes != c.last || last.Mapped != c.mapped || s.unsentFetches.Load() != 11 {
			t.Errorf("%s: the first read has %d bytes, and the last %d; mapped: %v", c.name, first.Range.MaxBytes, last.Range.MaxBytes, last.Mapped)
		}
	}
}
