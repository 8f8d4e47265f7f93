package broker

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/ask"
	"chronik/actors/connection"
	"chronik/actors/env"
	"chronik/actors/peerlink"
)

const (
	// patienceTicks is how long clients wait at most, from the node's start, until it knows what the cluster
	// knows.
	patienceTicks = 30
	// maxEarly is how many clients may wait.
	maxEarly = 10_000
)

// clients accepts the connections of Kafka clients, and holds them back until the node can serve them.
type clients struct {
	node *actors.Node
	log  *slog.Logger
	life *lifecycle
	auth *auth.Service

	kafkaListener env.Listener
	connections   *connection.Shared
	proxied       connection.Proxied
	open          bool        // whether clients are served
	early         []*accepted // connections accepted before that, or during a burst of logins
	closed        bool
	turned        atomic.Int64 // connections refused for lack of descriptors, not logged yet
}

// accept serves a client, or lets it wait until openUp. A node that has not read the metadata log up to
// where it ended at the node's start would deny that existing topics exist. Until then, the client's
// requests wait in its socket.
func (c *clients) accept(ctx actor.Context, s *accepted) {
	switch waits := !c.open || c.auth.MustWait(s.listener); {
	case c.closed, c.connections.Outcast.Load(), waits && (c.life.stopping || len(c.early) >= maxEarly):
		s.socket.Close()
	case !waits:
		c.serve(ctx, s)
	default:
		c.early = append(c.early, s)
	}
}

func (c *clients) serve(ctx actor.Context, s *accepted) {
	session := c.auth.Admit(s.listener, s.socket)
	ctx.Spawn(c.node.Runtime.Props(actors.KindConnection, connection.New(c.node, s.socket, session, c.connections)))
}

// serveProxied serves a request that the REST proxy of this or another node has received.
func (c *clients) serveProxied(box *ask.Box, r peerlink.ProxiedRequest, reply func([]byte, error)) {
	shared := c.connections
	if c.closed || !c.open || shared.Outcast.Load() {
		shared = nil
	}
	c.proxied.Serve(box, c.node, c.auth, shared, r, reply)
}

// openUp serves the clients that wait.
func (c *clients) openUp(ctx actor.Context) {
	if !c.open {
		c.auth.ReviewBacklog(0) // so far, nobody has waited for other logins
	}
	c.open = true
	c.serveWaiting(ctx)
}

func (c *clients) serveWaiting(ctx actor.Context) {
	waiting := c.early
	c.early = nil
	for _, s := range waiting {
		c.accept(ctx, s)
	}
}

// tickOpen ends the wait of clients after patienceTicks, and refuses clients while this node is an outcast.
// why returns the reason for the log.
func (c *clients) tickOpen(ctx actor.Context, out bool, why func() string) {
	if out != c.connections.Outcast.Load() {
		c.connections.Outcast.Store(out)
		if out {
			c.logOutcast(why())
			c.turnAway()
		}
	}
	if c.open {
		c.auth.ReviewBacklog(len(c.early))
		c.serveWaiting(ctx)
	}
	if out || c.open || c.life.stopping || c.life.ticks < patienceTicks {
		return
	}
	c.logStale(why())
	c.openUp(ctx)
}

// sayTurnedAway logs and counts the connections that were refused for lack of file descriptors. The last
// descriptors are kept for files of the log, since the process would end without them.
func (c *clients) sayTurnedAway() {
	if n := c.turned.Swap(0); n > 0 {
		c.connections.Refused(int(n))
		c.log.Warn("rejecting connections: too few file descriptors left; raise the open file limit (ulimit -n "+
			"65536) or look for clients that leak connections", "connections", n)
	}
}

// close refuses new connections. A stopping node accepts them while it still leads partitions.
func (c *clients) close() {
	c.closed = true
	c.kafkaListener.Close()
}

// turnAway closes the connections that wait.
func (c *clients) turnAway() {
	for _, s := range c.early {
		s.socket.Close()
	}
	c.early = nil
}

func (c *clients) logOutcast(why string) {
	c.log.Log(context.Background(), c.life.outcastLevel(),
		"this node is no longer a cluster member; rejecting client connections", "error", why)
}

// logStale logs that the node has stopped waiting for the cluster. That is normal for the first node to start, so it
// is a warning only if the node has earlier metadata, and clients are about to get it.
func (c *clients) logStale(why string) {
	if len(c.auth.Listeners) == 0 { // a dedicated controller
		return
	}
	if !c.life.formed {
		c.log.Info("this node is not in a cluster yet, and has no metadata for clients", "error", why)
		return
	}
	level := slog.LevelInfo
	if len(c.early) > 0 {
		level = slog.LevelWarn
	}
	c.log.Log(context.Background(), level, "serving clients with possibly stale metadata", "error", why)
}
