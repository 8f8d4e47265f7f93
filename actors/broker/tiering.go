package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/objectstore/tiering"
)

// startTiering starts the actors that write and delete tiered data, if the node has an object store.
func (b *Broker) startTiering(ctx actor.Context) {
	n := b.node
	if n.Env.Objects == nil {
		return
	}
	n.Uploader = ctx.Spawn(n.Runtime.Props(actors.KindUploader, tiering.NewUploader(n, b.st.segments.Reader())))
	ctx.Spawn(n.Runtime.Props(actors.KindSweeper, tiering.NewSweeper(n)))
}
