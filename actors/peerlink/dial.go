package peerlink

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// logDialEvery is the least time between two log lines about failed dials during one outage.
const logDialEvery = time.Minute

// dialIfDue dials a guessed address if there is one to try, or else the peer's address if it is this side's turn.
func (l *Link) dialIfDue(ctx actor.Context) {
	now := l.now()
	if addr := l.search.guess(now, now-l.lost, l.o.Guesses); addr != "" {
		l.search.guessed = true
		l.dial(ctx, addr)
	} else if now >= l.retryAt && (l.dials() || l.unfound()) {
		l.dial(ctx, l.o.Addr())
	}
}

func (l *Link) dial(ctx actor.Context, addr string) {
	if addr == "" {
		return
	}
	if l.isCut() {
		l.later()
		return
	}
	l.connect(ctx, addr, false)
}

// connect opens a connection. With plaintext, it does not use TLS although the node has a secret.
func (l *Link) connect(ctx actor.Context, addr string, plaintext bool) {
	l.enter(dialing)
	l.addr = addr
	root, self := l.o.Node.Runtime.System.Root, ctx.Self()
	l.o.Node.Env.Network.Dial(addr, dialTimeout, func(s socket, err error) {
		root.Send(self, &dialed{s, plaintext, err})
	})
}

// logDialError logs the cause of a failed dial. It is not logged as a warning: peers start at different times, and the
// broker warns about a member that stays away.
func (l *Link) logDialError(err error) {
	if now := l.now(); now >= l.quietUntil && !l.search.guessed {
		l.quietUntil = now + logDialEvery
		l.o.Node.Env.Log.Info("cannot connect to peer; will retry", "peer", int32(l.o.Peer), "error", err)
	}
}

func (l *Link) dialed(ctx actor.Context, m *dialed) {
	if l.state != dialing {
		if m.socket != nil {
			m.socket.Close()
		}
		return
	}
	if m.err != nil {
		l.logDialError(m.err)
		l.later()
		return
	}
	l.conn = l.beginDialed(m.socket, m.plaintext)
	l.mine = l.hello()
	l.mine.Joining = l.mine.Joining || l.o.Node.View.NodeID > l.o.Peer // or the peer would refuse it
	if l.search.guessed {
		l.mine.For = new(l.o.Peer)
	}
	l.enter(greeting)
	l.greet(encodeJSON(kindHello, l.mine))
}

// later schedules the next dial.
func (l *Link) later() {
	l.search.ended(l.now())
	l.enter(idle)
	l.retryAt = l.now() + l.backoff.Next(backoffFrom, backoffTo)
}

// dialSlowly raises the redial backoff to its maximum.
func (l *Link) dialSlowly() { l.backoff.Next(backoffTo, backoffTo) }
