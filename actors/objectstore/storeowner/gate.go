package storeowner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

const (
	// listingLasts is how long a listing without rivals admits writes.
	listingLasts = 2 * time.Second
	// A write checks an undecided fence up to admitTries times, with exponential backoff from admitPause: about 5 s in all.
	admitTries, admitPause = 9, 10 * time.Millisecond
)

var (
	takeOver, detach = remedy.TakeOverStore.With(), remedy.DetachStore.With()
	rivalAdvice      = remedy.Advise("if this cluster is the one to continue, run %s, and otherwise %s", takeOver, detach)

	errRival = fmt.Errorf("%w: another copy of this cluster has claimed it, so these data directories are a copy, "+
		"or were rolled back or recovered; %s", objectstore.ErrFenced, rivalAdvice)
	errDetached = fmt.Errorf("%w: this cluster was detached from it, and only reads; to upload again, copy the "+
		"prefix, restart all nodes with the new --object-store, and run %s", objectstore.ErrFenced, takeOver)
	errCopies = fmt.Errorf("%w against deletions: a copy of this cluster may need its objects; run %s on the copy "+
		"or, if the copy is gone, %s here", objectstore.ErrFenced, detach, takeOver)
	errUndecided = fmt.Errorf("%w: this node has not confirmed its cluster's claim of the prefix yet; check that the "+
		"metadata have a leader", objectstore.ErrUnavailable)
	errNewOwner = errors.New("copies of the cluster have not had time to announce themselves")
)

// ownership is the fence actor's view of who owns the prefix. It is immutable once published.
type ownership struct {
	rival uint64 // the epoch of the copy that owns the prefix; 0: none
	// claimed is the epoch of a claim that was committed after this process started; 0: none yet.
	claimed uint64
	// owns is true if the last check admitted writes. Objects expire from expiresAt on.
	owns      bool
	expiresAt time.Duration
	takenAt   uint64 // Fence.TakenAt at that check
}

// admission records a listing that admitted writes. copies is true if it contained the notice of a fenced copy.
type admission struct {
	at     time.Duration // when it was requested
	copies bool
}

// gate implements objectstore.Fence for the jobs of a node.
type gate struct {
	node      *actors.Node
	ownership atomic.Pointer[ownership]
	last      atomic.Pointer[admission]
	// doubted asks the fence actor for a check.
	doubted atomic.Bool
}

func newGate(node *actors.Node) *gate {
	g := &gate{node: node}
	g.ownership.Store(&ownership{})
	return g
}

func (g *gate) dir() ownerDir {
	return ownerDir{g.node.Env.Objects.Unverified(), g.node.View.Image().ClusterID}
}

// refusal returns the lasting reason for which the node must not write, or nil.
func (g *gate) refusal() error {
	switch f, rival := g.node.View.Image().Fence(), g.ownership.Load().rival; {
	case f.Detached:
		return errDetached
	case rival > 0 && rival >= f.Floor:
		return errRival
	}
	return nil
}

// Admit implements objectstore.Fence.
func (g *gate) Admit(ctx context.Context, op objectstore.Operation, key string) error {
	transit := objectstore.IsTransit(key)
	if transit && g.last.Load() != nil { // no copy can need or overwrite such an object, so any admission is recent enough
		return g.refusal()
	}
	for try := range admitTries {
		if err := g.refusal(); err != nil {
			return err
		}
		seen, err := g.currentAdmission(ctx)
		switch {
		case err != nil:
			return err
		case seen == nil:
			g.doubted.Store(true)
		case seen.copies && op == objectstore.OpDelete && !transit && !strings.HasPrefix(key, restorepoint.PendingDir):
			return errCopies
		default:
			return nil
		}
		if err := g.node.Env.Objects.Sleep(ctx, admitPause<<try); err != nil {
			return err
		}
	}
	return errUndecided
}

// currentAdmission returns the cached admission if it is recent, and otherwise lists the owner directory again. It
// returns nil if writes are not admitted.
func (g *gate) currentAdmission(ctx context.Context) (*admission, error) {
	now := g.node.Env.Clock.Monotonic()
	if seen := g.last.Load(); seen != nil && now-seen.at < listingLasts {
		return seen, nil
	}
	l, err := g.dir().list(ctx)
	if err != nil {
		return nil, err
	}
	return g.note(l, now), nil
}

// note evaluates a listing and caches the result, which is nil unless the listing admits writes.
func (g *gate) note(l listing, at time.Duration) (seen *admission) {
	im, claimed := g.node.View.Image(), g.ownership.Load().claimed
	own, rival := l.epochs(im.Fence())
	if rival == 0 && ((claimed > 0 && own >= claimed) || !im.AtLeast(cluster.Level4)) {
		seen = &admission{at, l.hasCopies(im.Fence())}
	}
	g.last.Store(seen)
	return seen
}

// MayExpire implements objectstore.Fence.
func (g *gate) MayExpire() error {
	if err := g.refusal(); err != nil {
		return err
	}
	s := g.ownership.Load()
	if seen := g.last.Load(); seen != nil && seen.copies {
		return errCopies
	}
	if !s.owns || s.takenAt != g.node.View.Image().Fence().TakenAt || g.node.Env.Clock.Monotonic() < s.expiresAt {
		return errNewOwner
	}
	return nil
}
