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
	l.enter(dialing)
	node, self := l.o.Node, ctx.Self()
	root := node.Runtime.System.Root
	node.Env.Network.Dial(addr, dialTimeout, func(s socket, err error) {
		if err != nil {
			root.Send(self, &dialed{err: err})
			return
		}
		root.Send(self, &dialed{conn: Begin(node, s, self)})
	})
}

// logDialError logs the cause of a failed dial. That is no warning: peers start at different times, and the broker
// warns about a member that stays away.
func (l *Link) logDialError(err error) {
	if now := l.now(); now >= l.quietUntil && !l.search.guessed {
		l.quietUntil = now + logDialEvery
		l.o.Node.Env.Log.Info("cannot connect to peer; will retry", "peer", int32(l.o.Peer), "error", err)
	}
}

func (l *Link) dialed(ctx actor.Context, m *dialed) {
	if l.state != dialing {
		if m.conn != nil {
			m.conn.Socket.Close()
		}
		return
	}
	if m.err != nil {
		l.logDialError(m.err)
		l.later()
		return
	}
	l.conn = m.conn
	l.mine = l.hello()
	l.mine.Joining = l.mine.Joining || l.o.Node.View.NodeID > l.o.Peer // or the peer would refuse it
	if l.search.guessed {
		l.mine.For = new(l.o.Peer)
	}
	l.enter(greeting)
	l.send([][]byte{encodeJSON(kindHello, l.mine)})
}
