package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/backup"
)

// startBackups must run before there is a link, since links deliver to the actor.
func (b *Broker) startBackups(ctx actor.Context) {
	if n := b.node; n.Env.Objects != nil {
		n.View.Backups = ctx.Spawn(n.Runtime.Props(actors.KindGroup, backup.New(n, b.st.segments.Reader())))
	}
}
