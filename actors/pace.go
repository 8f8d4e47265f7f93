package actors

import (
	"context"
	"time"

	"chronik/actors/background"
	"chronik/actors/objectstore"
)

// Pace records bytes of background work, and returns how long to pause before more of its class. It is safe for
// concurrent use.
func (n *Node) Pace(class background.Class, bytes int) time.Duration {
	return n.Background.Charge(n.Env.Clock.Monotonic(), class, bytes,
		background.Conditions{Config: n.Config(), UploadLag: n.Tiered.LagBytes.Load(), Rounds: n.Rounds.Load()})
}

// Pacer returns Pace for one class.
func (n *Node) Pacer(class background.Class) objectstore.Pacer {
	return func(bytes int) time.Duration { return n.Pace(class, bytes) }
}

// PacedTransfers makes what a job sends to the object store, and reads from it, background work.
func (n *Node) PacedTransfers(job context.Context, reads background.Class) context.Context {
	return objectstore.WithPacers(job, objectstore.Pacers{Read: n.Pacer(reads), Send: n.Pacer(background.Send)})
}
