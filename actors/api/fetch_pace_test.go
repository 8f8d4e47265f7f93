package api

import (
	"testing"
	"time"

	"chronik/actors/message"
)

func TestSlowConsumersGetSmallResponses(t *testing.T) {
	const response = 1 << 20
	for _, c := range []struct {
		name             string
		contended, small bool
		takes            time.Duration
	}{
		{"slow, alone", false, false, time.Second},
		{"slow, among others", true, true, time.Second},
		{"fast, among others", true, false, time.Millisecond},
	} {
		d := newDesk(t)
		s := d.client.Shared
		s.Budget.Bytes = 1 << 30
		if c.contended {
			s.HoldResponse("others", s.Budget.Responses()/8)
		}
		var read *message.ReadCold
		for range 2 {
			d.request(11, fetchOf(1, 8*response))
			answer(d, inSegment)
			answer(d, func(m *message.ReadCold, to message.Answered) any {
				read = m
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, response)}}
			})
			d.pass(c.takes)
		}
		want := 8 * response
		if c.small {
			want = response
		}
		if read.Range.MaxBytes != want || read.Mapped == c.small {
			t.Errorf("%s: the second read has %d bytes; mapped: %v", c.name, read.Range.MaxBytes, read.Mapped)
		}
	}
}
