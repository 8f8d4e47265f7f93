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
	r.token, r.cold, r.remote = p.nextToken(), true, remote
	ctx.Send(p.node.RemoteReader, &message.ReadRemote{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: r.token},
		Range: *remote, MaxBytes: max(r.ask.MaxBytes, 1), MinOne: !r.ask.MustFit})
}

// awaitDownload ends an acquisition whose records are not in the cache.
func (p *partition) awaitDownload(ctx actor.Context) {
	if p.download == 0 {
		p.download = p.nextToken()
		ctx.Send(p.node.RemoteReader, &message.AwaitRemote{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: p.download},
			Range: *p.reading.remote, Wait: holeWait})
	}
	p.done(ctx, &message.ShareAcquireReply{})
}

func (p *partition) downloaded(ctx actor.Context, m *message.RemoteReady) {
	if m.Token == p.download {
		p.download = 0
		p.look(ctx)
	}
}

// remoteFailed makes the next acquisitions wait after an error of the object store. Clients retry without a pause.
func (p *partition) remoteFailed() {
	if p.reading.remote != nil {
		p.hole, p.barren = p.reading.from, p.now().Add(holeWait)
	}
}
