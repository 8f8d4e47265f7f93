package batch

import (
	"encoding/binary"
	"math"

	"chronik/protocol/kafka"
)

// skimmer is the fast path of record validation. It accepts only records that cursor.record and recordCheck would
// accept, and leaves the rest to that slow path, including invalid records and those not completely in the cursor's
// window.
type skimmer struct {
	base, newest kafka.Timestamp
	low, high    int64 // allowed timestamps
	shortestKey  int64
	largest      int64 // size of a record
	inspection   *Inspection
}

// skimmer returns the fast path for a batch with the producer's timestamps. A positive largest limits the record size.
func (c *recordCheck) skimmer(base kafka.Timestamp, largest int) skimmer {
	s := skimmer{base: base, newest: kafka.NoTimestamp, low: math.MinInt64, high: math.MaxInt64, shortestKey: -1,
		largest: math.MaxInt32, inspection: c.o.Inspection}
	if !c.o.LogAppendTime {
		s.low, s.high = c.bounds()
	}
	if c.o.KeysRequired {
		s.shortestKey = 0
	}
	if largest > 0 {
		s.largest = int64(largest)
	}
	return s
}

// skim validates records from the start of b, expecting consecutive offset deltas in [next, count), and stops at the
// first one that it cannot accept. It returns the bytes consumed and the next expected delta.
func (s *skimmer) skim(b []byte, next, count int32) (size int, _ int32) {
	for ; next < count; next++ {
		length, at := shortVarint(b, size)
		if at < 0 {
			length, at = longVarint(b, size)
		}
		if at < 0 || length <= 0 || length > min(s.largest, int64(len(b)-at)) || !s.record(b[at:at+int(length)], next) {
			break
		}
		size = at + int(length)
	}
	return size, next
}

// record reports whether b is exactly one valid record, without its length.
func (s *skimmer) record(b []byte, delta int32) bool {
	elapsed, at := shortVarint(b, 1) // after the attributes
	if at < 0 {
		elapsed, at = longVarint(b, 1)
	}
	offset, keyAt := shortVarint(b, at)
	if keyAt < 0 {
		offset, keyAt = longVarint(b, at)
	}
	valueAt := skipField(b, keyAt, s.shortestKey)
	at = skipField(b, valueAt, -1)
	if at < 0 || at >= len(b) || b[at]&0x81 != 0 { // 0 to 63 headers
		return false
	}
	headers, headersAt := b[at]>>1, at
	for at++; headers > 0; headers-- {
		at = skipField(b, skipField(b, at, 0), -1)
	}
	t := s.base + kafka.Timestamp(elapsed)
	if at != len(b) || offset != int64(delta) || int64(t) < s.low || int64(t) > s.high {
		return false
	}
	s.newest = max(s.newest, t)
	if s.inspection != nil {
		s.inspection.visitSkimmed(b, delta, keyAt, valueAt, headersAt)
	}
	return true
}

// The following functions read at position at and return the next position, or -1 on failure. They also fail if at is
// -1, so calls can be chained.

// skipField skips a length-prefixed field. It fails if the length is below shortest; -1 allows null.
func skipField(b []byte, at int, shortest int64) int {
	n, next := shortVarint(b, at)
	if next < 0 {
		n, next = longVarint(b, at)
	}
	if next < 0 || n < shortest || n > int64(len(b)-next) {
		return -1
	}
	return next + int(max(n, 0))
}

// shortVarint reads a varint of one or two bytes and fails at the last byte of b. It is small enough to be inlined.
func shortVarint(b []byte, at int) (int64, int) {
	if at < 0 || at+1 >= len(b) {
		return 0, -1
	}
	v := int64(b[at])
	if v >= 0x80 {
		at++
		v += int64(b[at])<<7 - 0x80
		if v >= 1<<14 {
			return 0, -1
		}
	}
	return v>>1 ^ -(v & 1), at + 1
}

func longVarint(b []byte, at int) (int64, int) {
	if at >= 0 {
		if v, n := binary.Varint(b[at:]); n > 0 {
			return v, at + n
		}
	}
	return 0, -1
}
