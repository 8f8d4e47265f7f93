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
	// clockDrift is the change of a peer's clock, in milliseconds, that the broker is told about.
	clockDrift = 100
)

// clockExchange is the state of one connection or session.
type clockExchange struct {
	next time.Duration
	told *message.PeerClock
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

// pinged passes the peer's time on. The delay of the ping makes it seem earlier, which only postpones expiry.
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
	if told := l.clock.told; told == nil || !near(wall, told.Wall) || !near(jump, told.Jump) {
		l.clock.told = &message.PeerClock{Node: l.o.Peer, ClockReading: cluster.ClockReading{Wall: wall, Jump: jump}}
		ctx.Send(l.o.Node.Broker(), l.clock.told)
	}
	return nil
}
