package transit

import (
	"context"
	"errors"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/wal"
)

// planSweep has the metadata leader delete the objects that crashes and failed requests leave behind: those that two
// listings in a row contain. earlier is the first of them. A mistake would cost a fallback, and no data.
func (p *Packer) planSweep(earlier map[string]bool) {
	node := p.service.node
	p.afterSweepInterval(p.service.now(), func() {
		leads := node.View.Leader(wal.MetaGroup).Leader == node.View.NodeID
		if !leads || !node.View.Image().AtLeast(cluster.Level8) {
			p.planSweep(nil)
			return
		}
		node.Env.Objects.Go(objectstore.Transit, func(ctx context.Context) {
			listed := sweep(ctx, node.Env.Objects, earlier)
			p.box.Post(func() { p.planSweep(listed) })
		})
	})
}

// afterSweepInterval calls f once the interval has passed since a monotonic time. The interval may change meanwhile.
func (p *Packer) afterSweepInterval(since time.Duration, f func()) {
	left := since + max(p.service.node.Config().Tiering.Sweep, deleteAfter) - p.service.now()
	if left <= 0 {
		f()
		return
	}
	p.box.After(min(left, reportEvery), func() { p.afterSweepInterval(since, f) })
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
