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
	// A write waits for an undecided fence this often, each time twice as long: about 5 s in all.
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

// standing is what the fence actor has concluded. It is immutable.
type standing struct {
	rival uint64 // the epoch of the copy that owns the prefix; 0: none
	// claimed is the epoch of a claim that was committed after this process started; 0: none yet.
	claimed uint64
	// owns says that the last check admitted writes. Objects expire from expiresAt on.
	owns      bool
	expiresAt time.Duration
	takenAt   uint64 // Fence.TakenAt at that check
}

// sighting is a listing that admitted writes.
type sighting struct {
	at     time.Duration // when it was requested
	copies bool
}

// gate implements objectstore.Fence for the jobs of a node.
type gate struct {
	node     *actors.Node
	standing atomic.Pointer[standing]
	last     atomic.Pointer[sighting]
	// doubted asks the fence actor for a check.
	doubted atomic.Bool
}

func newGate(node *actors.Node) *gate {
	g := &gate{node: node}
	g.standing.Store(&standing{})
	return g
}

func (g *gate) dir() ownerDir {
	return ownerDir{g.node.Env.Objects.Unverified(), g.node.View.Image().ClusterID}
}

// refusal returns the lasting reason for which the node must not write, or nil.
func (g *gate) refusal() error {
	switch f, rival := g.node.View.Image().Fence(), g.standing.Load().rival; {
	case f.Detached:
		return errDetached
	case rival > 0 && rival >= f.Floor:
		return errRival
	}
	return nil
}

// Admit implements objectstore.Fence.
func (g *gate) Admit(ctx context.Context, op objectstore.Operation, key string) error {
	for try := range admitTries {
		if err := g.refusal(); err != nil {
			return err
		}
		seen, err := g.look(ctx)
		switch {
		case err != nil:
			return err
		case seen == nil:
			g.doubted.Store(true)
		case seen.copies && op == objectstore.OpDelete && !strings.HasPrefix(key, restorepoint.PendingDir):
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

// look returns a recent listing that admits writes, or nil.
func (g *gate) look(ctx context.Context) (*sighting, error) {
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

// note judges a listing, and returns nil unless it admits writes.
func (g *gate) note(l listing, at time.Duration) (seen *sighting) {
	im, claimed := g.node.View.Image(), g.standing.Load().claimed
	own, rival := l.epochs(im.Fence())
	if rival == 0 && ((claimed > 0 && own >= claimed) || !im.AtLeast(cluster.Level4)) {
		seen = &sighting{at, l.hasCopies(im.Fence())}
	}
	g.last.Store(seen)
	return seen
}

// MayExpire implements objectstore.Fence.
func (g *gate) MayExpire() error {
	if err := g.refusal(); err != nil {
		return err
	}
	s := g.standing.Load()
	if seen := g.last.Load(); seen != nil && seen.copies {
		return errCopies
	}
	if !s.owns || s.takenAt != g.node.View.Image().Fence().TakenAt || g.node.Env.Clock.Monotonic() < s.expiresAt {
		return errNewOwner
	}
	return nil
}
