package api

import (
	"strconv"
	"testing"
	"time"

	"chronik/actors/message"
)

// A consumer whose partitions each lag a little sends no large response, but must still get to read them together.
func TestShortReadsRaiseTheAllowance(t *testing.T) {
	d := newDesk(t)
	s := d.client.Shared
	s.Budget.Bytes = 1 << 30
	s.HoldResponse("", s.Budget.Responses()/8*3)
	reads := 0
	for range 6 {
		d.request(11, fetchOfBoth())
		answer(d, inSegment)
		answer(d, inSegment)
		reads = len(d.asked)
		for range reads {
			answer(d, func(_ *message.ReadCold, to message.Answered) any {
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, 1000)}}
			})
		}
	}
	if reads != 2 {
		t.Errorf("the last fetch read %d partitions of 2", reads)
	}
}

func TestLargeBatchesLeaveRoomForSmallOnes(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		held, largest, batch int // in MiB; responses have 64
		waits                bool
	}{{32, 8, 5, false}, {33, 8, 5, true}, {33, 100, 50, true}, {32, 100, 50, false}, {47, 8, 1, false}, {47, 1, 1, false}} {
		d := newDesk(t)
		d.Node.View.Image().Topics["t"].Configs = map[string]string{"max.message.bytes": strconv.Itoa(c.largest * mib)}
		s := d.client.Shared
		s.Budget.Bytes = 1 << 30
		release := s.HoldResponse("", int64(c.held)*mib)
		read := func(m *message.ReadCold, to message.Answered) any {
			if most := m.Range.MaxFirst; !m.Range.MinOne || (most > 0 && most < c.batch*mib) {
				return &message.ColdRead{Answered: to}
			}
			return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, c.batch*mib)}}
		}
		d.request(11, fetchOf(1, 1000))
		answer(d, inSegment)
		answer(d, read)
		d.pass(memoryBackoff)
		if waits := len(d.answers) == 0; waits != c.waits || len(d.asked) > 0 {
			t.Fatalf("%+v: the fetch waits: %v, with %d reads", c, waits, len(d.asked))
		}
		release()
		if c.waits {
			d.pass(memoryBackoff)
			answer(d, read)
		}
		if len(d.answers) != 1 || len(d.answers[0]) < c.batch*mib || s.coldBytes.Load() != 0 {
			t.Errorf("%+v: %d responses, and %d bytes stay charged", c, len(d.answers), s.coldBytes.Load())
		}
	}
}

func TestUnsentFetchMemoryCountsBuffers(t *testing.T) {
	d := newDesk(t)
	var unsent int64
	d.socket = func([][]byte) { unsent = d.client.UnsentFetchMemory() }
	d.request(11, fetchOf(1, 1<<20))
	answer(d, inSegment)
	answer(d, func(_ *message.ReadCold, to message.Answered) any {
		return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, 600_000)}, Held: 1 << 20}
	})
	if after := d.client.UnsentFetchMemory(); unsent != 1<<20 || after != 0 {
		t.Errorf("%d bytes before the response was sent, and %d after", unsent, after)
	}
}

func TestSlowConsumersGetSmallResponses(t *testing.T) {
	const kib, mib = 1 << 10, 1 << 20
	// The socket's buffer takes 128 KiB at once.
	link := func(perMiB time.Duration) func(int) time.Duration {
		return func(size int) time.Duration { return perMiB * time.Duration(max(size-128*kib, 0)) / mib }
	}
	slow, fast := link(8*time.Second), link(time.Millisecond)
	for _, c := range []struct {
		name           string
		held           int64 // by other responses, of 64 MiB
		waits          func(size int) time.Duration
		first, largest int
		mapped         bool
	}{
		{"a slow link, alone", 0, slow, 8 * mib, 8 * mib, true},
		{"a slow link, beside one", 8 * mib, slow, 100 * kib, 1_560_380, false}, // about longWait
		{"a slow link, beside a few", 22 * mib, slow, 100 * kib, mib, false},
		{"a slow link, beside many", 24 * mib, slow, 100 * kib, 200 * kib, false},
		{"a fast link, beside many", 24 * mib, fast, 100 * kib, 6 * mib, true},
	} {
		d := newDesk(t)
		s := d.client.Shared
		s.Budget.Bytes = 1 << 30
		s.HoldResponse("", c.held)
		var reads []*message.ReadCold
		size, largest := 0, 0
		d.socket = func([][]byte) { d.passed += c.waits(size) }
		for range 10 {
			d.request(11, fetchOf(1, 8*mib))
			answer(d, inSegment)
			answer(d, func(m *message.ReadCold, to message.Answered) any {
				reads = append(reads, m)
				size = m.Range.MaxBytes
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, size)}}
			})
			largest = max(largest, size)
			d.pass(10 * time.Second) // the time between fetches holds no memory, and does not count
		}
		first, last := reads[0], reads[len(reads)-1]
		if first.Range.MaxBytes != c.first || largest != c.largest || last.Mapped != c.mapped {
			t.Errorf("%s: the first read has %d bytes, and the largest %d; mapped: %v", c.name, first.Range.MaxBytes, largest, last.Mapped)
		}
	}
}
