package transit

import (
	"context"
	"errors"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/wal"
)

// idleSweepEvery is the interval of sweeps while no topic uses the store, and nothing was found.
const idleSweepEvery = time.Hour

// sweeper deletes the objects that crashes and failed requests leave behind: those that two listings in a row contain.
// Only the metadata leader sweeps. A mistake would cost a fallback, and no data.
type sweeper struct {
	node    *actors.Node
	box     *ask.Box
	listed  map[string]bool // the first page of the last listing
	idleAt  time.Duration   // when a sweep is due in any case
	running bool
}

func newSweeper(node *actors.Node, box *ask.Box) *sweeper {
	return &sweeper{node: node, box: box, idleAt: node.Env.Clock.Monotonic() + idleSweepEvery}
}

func (s *sweeper) sweepIfDue() {
	objects, view, now := s.node.Env.Objects, s.node.View, s.node.Env.Clock.Monotonic()
	leads := view.Leader(wal.MetaGroup).Leader == view.NodeID
	if objects == nil || s.running || !leads || !view.Image().AtLeast(cluster.Level8) {
		return
	}
	if len(s.listed) == 0 && now < s.idleAt && !inUse(view.Image()) {
		return
	}
	s.running = true
	s.idleAt = now + idleSweepEvery
	earlier := s.listed
	objects.Go(objectstore.Transit, func(ctx context.Context) {
		listed := sweep(ctx, objects, earlier)
		s.box.Post(func() { s.listed, s.running = listed, false })
	})
}

func inUse(im *cluster.Image) bool {
	for _, t := range im.ByID {
		if config.StoreReplicationOf(t.Configs) != config.StoreNone {
			return true
		}
	}
	return false
}

// sweep deletes the listed objects that are in earlier, and returns those that remain. Failures show in the store's
// metrics, and the next sweep repeats the requests.
func sweep(ctx context.Context, store objectstore.Store, earlier map[string]bool) map[string]bool {
	page, err := store.List(ctx, objectstore.TransitDir, "")
	if err != nil {
		return earlier
	}
	remaining := map[string]bool{}
	for _, o := range page.Objects {
		if earlier[o.Key] {
			err = store.Delete(ctx, o.Key)
		}
		if !earlier[o.Key] || (err != nil && !errors.Is(err, objectstore.ErrNotFound)) {
			remaining[o.Key] = true
		}
	}
	return remaining
}
