package share

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// A share fetch asks its partitions one after the other, so an acquisition never waits for the object store. It
// returns nothing, and the clients that watch are woken when the download has ended.

// readRemote continues an acquisition whose records are in the object store.
func (p *partition) readRemote(ctx actor.Context, remote *message.RemoteRange) {
	r := p.reading
	if r.from == p.hole && p.now().Before(p.barren) {
		p.done(ctx, &message.ShareAcquireReply{})
		return
	}
	r.cold, r.remote = true, remote
	askLocal(p, p.node.RemoteReader, func(to message.ReplyTo) *message.ReadRemote {
		return &message.ReadRemote{ReplyTo: to, Range: *remote, MaxBytes: max(r.ask.MaxBytes, 1), MinOne: !r.ask.MustFit}
	}, p.coldRead)
}

// awaitDownload ends an acquisition whose records are not in the cache.
func (p *partition) awaitDownload(ctx actor.Context) {
	if !p.download.Pending() {
		p.download = askLocal(p, p.node.RemoteReader, func(to message.ReplyTo) *message.AwaitRemote {
			return &message.AwaitRemote{ReplyTo: to, Range: *p.reading.remote, Wait: holeWait}
		}, func(ctx actor.Context, _ *message.RemoteReady) { p.look(ctx) })
	}
	p.done(ctx, &message.ShareAcquireReply{})
}

// remoteFailed makes the next acquisitions wait after an error of the object store. Clients retry without a pause.
func (p *partition) remoteFailed() {
	if p.reading.remote != nil {
		p.hole, p.barren = p.reading.from, p.now().Add(holeWait)
	}
}
