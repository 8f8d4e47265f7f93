package peerlink

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
)

const tickEvery = 100 * time.Millisecond

// TimeoutHint accompanies each peer timeout in the log. A path that drops large packets still lets TCP connect.
const TimeoutHint = "if the peer is running, check firewalls and the MTU; the network may drop large packets"

// planTick sets the link's own timer. Ticks from the broker would stop, and the pings with them, whenever the broker actor
// is busy.
func (l *Link) planTick() {
	now := l.now()
	wait := tickEvery - (now-l.o.Mesh.Began)%tickEvery
	l.box.After(wait, func() {
		l.extendTimeouts(l.now() - now - wait)
		l.tick(l.box.Context())
		l.planTick()
	})
}

// extendTimeouts extends the timeouts by the time for which this node was stalled, and so could not hear the peer.
func (l *Link) extendTimeouts(delay time.Duration) {
	now := l.now()
	for _, t := range [...]*time.Duration{&l.heard, &l.since, &l.relay.heard} {
		*t = min(*t+max(delay, 0), now)
	}
}

func (l *Link) tick(ctx actor.Context) {
	now := l.now()
	switch l.state {
	case idle:
		l.dialIfDue(ctx)
	case greeting, proving:
		if now-l.since > greetWithin {
			l.logHandshakeTimeout()
			l.down(ctx)
		}
	case up:
		l.checkAlive(ctx, now)
	}
	l.tickRelay(ctx, now)
	l.calls.sweep(now)
	if l.store != nil {
		l.store.sender.Tick()
	}
	if own := l.o.Mesh.Own.Load(); own != nil && now >= l.probe.next && l.meshed() {
		l.sendAs(urgent, [][]byte{l.probe.encode(now, own)})
	}
	l.sendClock()
	if l.connected() && now-l.sent >= pingEvery {
		l.ping()
	}
}

// handshakeStalled reports whether a handshake has lasted so long that its end counts as a timeout. If the peer's timer
// fires first, this side sees only a closed connection; a peer that rejects the handshake closes at once.
func (l *Link) handshakeStalled() bool {
	return (l.state == greeting || l.state == proving) && l.now()-l.since > greetWithin/2
}

func (l *Link) logHandshakeTimeout() {
	if now := l.now(); now >= l.hintAfter && !l.search.guessed {
		l.hintAfter = now + logDialEvery
		l.o.Node.Env.Log.Warn("peer handshake timed out; will retry", "peer", int32(l.o.Peer), "hint", TimeoutHint)
	}
}

func (l *Link) ping() { l.sendAs(urgent, [][]byte{{frameVersion, kindPing}}) }

func (l *Link) checkAlive(ctx actor.Context, now time.Duration) {
	if l.mustEncrypt() {
		l.down(ctx)
		return
	}
	// A large frame may take long on a slow line: its first bytes show that the peer is alive.
	if n := l.conn.Socket.Received(); n != l.bytes && !l.shapesIn() {
		l.bytes, l.heard = n, now
	}
	if now-l.heard > deadAfter {
		l.o.Node.Env.Log.Warn("peer timed out; closing connection",
			"peer", int32(l.o.Peer), "duration", (now - l.heard).String(), "hint", TimeoutHint)
		l.down(ctx)
		l.relayAt = now
	}
}

// meshed reports whether the direct link is up, to a member that understands statuses and relayed frames. A peer that
// has sent a status knows the feature level, even if this node's metadata is behind.
func (l *Link) meshed() bool {
	return l.state == up && l.theirs.Replica != 0 && l.mine.Replica != 0 && (l.probe.theirs != nil ||
		(l.o.Node.View.Image().AtLeast(cluster.Level4) && l.theirs.Row.Supports.MaxLevel() >= cluster.Level4))
}

func (l *Link) now() time.Duration { return l.o.Node.Env.Clock.Monotonic() }

func (l *Link) enter(s state) { l.state, l.since = s, l.now() }
