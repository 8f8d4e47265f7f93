package storeowner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
)

const (
	verifyEvery = time.Minute
	reportEvery = time.Second
	// A step that has failed is repeated after minRetry, then after twice that, up to maxRetry.
	minRetry, maxRetry = 50 * time.Millisecond, 10 * time.Second
	// maxPoll bounds the pause while the node waits for metadata.
	maxPoll        = 400 * time.Millisecond
	commandTimeout = 5 * time.Second
)

// owner is the actor that claims the prefix with a marker, and verifies that marker periodically. It has one step under
// way at a time: a timer, a metadata command or a job.
type owner struct {
	node     *actors.Node
	box      *ask.Box
	objects  *objectstore.Client
	rand     *rand.Rand
	reporter *reporter
	gate     *gate

	retry    ask.Backoff
	proposal string // the id of the marker that this node has put, if it may be recorded
	fencing  bool   // the fence actor runs
}

// Start spawns the actor, if the node has an object store.
func Start(ctx actor.Context, node *actors.Node) {
	if node.Env.Objects == nil {
		return
	}
	g := newGate(node)
	node.Env.Objects.SetFence(g)
	o := &owner{node: node, box: node.NewBox(), objects: node.Env.Objects, rand: node.Env.NewRand(),
		reporter: newReporter(node, g), gate: g}
	ctx.Spawn(node.Runtime.Props(actors.KindStoreOwner, func() actor.Actor { return o }))
}

// Receive implements actor.Actor.
func (o *owner) Receive(ctx actor.Context) {
	o.box.Receive(ctx)
	if _, ok := ctx.Message().(*actor.Started); ok {
		o.step()
		o.box.Every(reportEvery, o.reporter.report)
	}
}

// again repeats the step after a pause.
func (o *owner) again(longest time.Duration) {
	o.box.After(jitter(o.rand, o.retry.Next(minRetry, longest)), o.step)
}

// jitter shortens a pause by up to half, which separates two clusters that claim one prefix.
func jitter(r *rand.Rand, pause time.Duration) time.Duration {
	return pause/2 + time.Duration(r.Int64N(int64(pause/2)))
}

// run runs a job, and continues with its result.
func (o *owner) run(job func(context.Context, objectstore.Store) error, then func(error)) {
	store := o.objects.Unverified()
	o.objects.Go(objectstore.Owner, func(ctx context.Context) {
		err := job(ctx, store)
		o.box.Post(func() { then(err) })
	})
}

func (o *owner) step() {
	im := o.node.View.Image()
	if recorded := im.ObjectStore; recorded != nil {
		marker, proposal := objectstore.Marker{Cluster: im.ClusterID, ID: recorded.Marker}, o.proposal
		o.run(func(ctx context.Context, s objectstore.Store) error {
			err := marker.Verify(ctx, s)
			if err == nil && proposal != "" && proposal != marker.ID { // any other marker may be that of a copy
				_ = s.Delete(ctx, objectstore.Marker{Cluster: marker.Cluster, ID: proposal}.Key()) // a leftover marker is harmless
			}
			return err
		}, o.verified)
		return
	}
	if o.node.Metadata() == nil || im.ClusterID == "" {
		o.again(maxPoll)
		return
	}
	if err := im.Require(cluster.Level3, "--object-store"); err != nil {
		o.reporter.checked(err)
		o.again(maxPoll)
		return
	}
	store := cluster.ObjectStore{Marker: o.proposal, URL: o.objects.URL()}
	ask.Propose(o.box, message.CmdSetObjectStore, store, commandTimeout, o.answered)
}

func (o *owner) answered(body json.RawMessage, err error) {
	var recorded cluster.ObjectStore
	switch im := o.node.View.Image(); {
	case im.ObjectStore != nil:
		o.retry.Reset()
		o.step()
	case err != nil || json.Unmarshal(body, &recorded) != nil || recorded.Marker != "":
		o.again(maxPoll)
	default:
		marker := objectstore.Marker{Cluster: im.ClusterID, ID: fmt.Sprintf("%016x", o.rand.Uint64())}
		o.run(marker.Claim, func(err error) { o.claimed(marker, err) })
	}
}

func (o *owner) claimed(marker objectstore.Marker, err error) {
	o.reporter.checked(err)
	if err != nil {
		o.again(maxRetry)
		return
	}
	o.proposal = marker.ID
	o.retry.Reset()
	o.step()
}

func (o *owner) verified(err error) {
	if err == nil || errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrForeign) {
		o.objects.SetOwned(err == nil)
	}
	o.reporter.checked(err)
	if err != nil {
		o.again(maxRetry)
		return
	}
	if !o.fencing {
		f := &fence{node: o.node, box: o.node.NewBox(), gate: o.gate, rand: o.node.Env.NewRand(), founder: o.proposal != ""}
		o.box.Context().Spawn(o.node.Runtime.Props(actors.KindStoreFence, func() actor.Actor { return f }))
	}
	o.proposal, o.fencing = "", true
	o.retry.Reset()
	o.box.After(verifyEvery, o.step)
}
