package peerlink

import (
	"encoding/binary"
	"slices"
	"time"

	"chronik/protocol/kafka"
)

const (
	statusEvery = time.Second
	// maxMissing bounds Status.Missing. Omitting a node only costs a failed attempt to relay.
	maxMissing = 1024
)

// Status is what a node tells its direct peers about itself. It is immutable. A duration of 0 is unknown.
type Status struct {
	Sync      time.Duration  // of a recent round of its write-ahead log
	RoundTrip time.Duration  // the median of its links
	Missing   []kafka.NodeID // members to which it has no direct link
}

// probe exchanges statuses on one connection, and measures the round trip with them: each status echoes the timestamp of the
// last one received, plus the time since it arrived.
type probe struct {
	next    time.Duration // when the next status is due
	theirs  *Status
	stamp   time.Duration // of theirs, on the peer's clock
	arrived time.Duration
	samples [3]time.Duration
	count   int
}

// roundTrip returns the least of the recent samples, which filters out brief spikes. It is 0 until there are enough.
func (p *probe) roundTrip() time.Duration { return slices.Min(p.samples[:]) }

func (p *probe) encode(now time.Duration, s *Status) []byte {
	p.next = now + statusEvery - tickEvery/2
	echo := time.Duration(0)
	if p.theirs != nil {
		echo = p.stamp + now - p.arrived
	}
	b := append(make([]byte, 0, 32), frameVersion, kindStatus)
	for _, d := range [...]time.Duration{now, echo, s.Sync, s.RoundTrip} {
		b = binary.AppendUvarint(b, uint64(d))
	}
	for _, n := range s.Missing[:min(len(s.Missing), maxMissing)] {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func (p *probe) receive(now time.Duration, body []byte) error {
	r := &reader{b: body}
	stamp, echo := time.Duration(r.uint()), time.Duration(r.uint())
	s := &Status{Sync: time.Duration(r.uint()), RoundTrip: time.Duration(r.uint())}
	for len(r.b) > 0 && len(s.Missing) < maxMissing {
		s.Missing = append(s.Missing, kafka.NodeID(r.uint()))
	}
	if r.bad || len(r.b) > 0 || min(stamp, echo, s.Sync, s.RoundTrip) < 0 {
		return errMalformed
	}
	p.theirs = s
	p.stamp = stamp
	p.arrived = now
	if echo > 0 {
		p.samples[p.count%len(p.samples)] = max(now-echo, 1)
		p.count++
	}
	return nil
}
