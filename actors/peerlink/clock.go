package peerlink

import (
	"encoding/binary"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

const (
	// clockEvery is how often a ping carries the time. Releases before feature level 5 ignore the body of a ping.
	clockEvery = 2 * time.Second
	// clockDrift is the smallest change of a peer's clock, in milliseconds, that is reported to the broker actor.
	clockDrift = 100
)

// clockExchange tracks the exchange of wall clock readings on one connection or relay session.
type clockExchange struct {
	next     time.Duration
	reported *message.PeerClock
}

// sendClock sends this node's time if that is due.
func (l *Link) sendClock() {
	now := l.now()
	if !l.connected() || now < l.clock.next {
		return
	}
	l.clock.next = now + clockEvery
	if l.peer().Row.Supports.MaxLevel() < cluster.Level5 {
		return
	}
	own := l.o.Node.ReadClock()
	frame := binary.AppendUvarint([]byte{frameVersion, kindPing}, uint64(own.Wall+now.Milliseconds()))
	l.sendAs(urgent, [][]byte{binary.AppendUvarint(frame, uint64(own.Jump))})
}

// pinged reports the peer's clock reading in a ping to the broker actor. Network delay makes that clock appear behind, which
// only postpones expiry.
func (l *Link) pinged(ctx actor.Context, body []byte) error {
	if len(body) == 0 {
		return nil
	}
	r := &reader{b: body}
	wall, jump := int64(r.uint())-l.now().Milliseconds(), int64(r.uint())
	if r.bad {
		return errMalformed
	}
	near := func(a, b int64) bool { return max(a-b, b-a) < clockDrift }
	if reported := l.clock.reported; reported == nil || !near(wall, reported.Wall) || !near(jump, reported.Jump) {
		l.clock.reported = &message.PeerClock{Node: l.o.Peer, ClockReading: cluster.ClockReading{Wall: wall, Jump: jump}}
		ctx.Send(l.o.Node.Broker(), l.clock.reported)
	}
	return nil
}
