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
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/kerror"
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

type (
	stepDue   struct{}
	reportDue struct{}
	claimed   struct {
		marker objectstore.Marker
		err    error
	}
	verified struct{ err error }
)

// owner has one step under way at a time: a timer, a metadata command or a job.
type owner struct {
	node     *actors.Node
	objects  *objectstore.Client
	rand     *rand.Rand
	reporter *reporter
	gate     *gate

	retry    time.Duration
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
	o := &owner{node: node, objects: node.Env.Objects, rand: node.Env.NewRand(), reporter: newReporter(node, g), gate: g}
	ctx.Spawn(node.Runtime.Props(actors.KindStoreOwner, func() actor.Actor { return o }))
}

// Receive implements actor.Actor.
func (o *owner) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		o.step(ctx)
		o.after(ctx, reportEvery, &reportDue{})
	case *reportDue:
		o.reporter.report()
		o.after(ctx, reportEvery, &reportDue{})
	case *stepDue:
		o.step(ctx)
	case *message.MetaCommandReply:
		o.answered(ctx, m)
	case *claimed:
		o.reporter.checked(m.err)
		if m.err != nil {
			o.again(ctx, maxRetry)
			return
		}
		o.proposal, o.retry = m.marker.ID, 0
		o.step(ctx)
	case *verified:
		o.verified(ctx, m.err)
	}
}

func (o *owner) after(ctx actor.Context, d time.Duration, m any) {
	root, self := o.node.Runtime.System.Root, ctx.Self()
	o.node.Env.Clock.After(d, func() { root.Send(self, m) })
}

// again repeats the step after a pause. Its jitter separates two clusters that claim one prefix.
func (o *owner) again(ctx actor.Context, longest time.Duration) {
	o.retry = min(max(2*o.retry, minRetry), longest)
	o.after(ctx, o.retry/2+time.Duration(o.rand.Int64N(int64(o.retry/2))), &stepDue{})
}

// run runs a job, whose result is the actor's next step.
func (o *owner) run(ctx actor.Context, job func(context.Context, objectstore.Store) any) {
	root, self, store := o.node.Runtime.System.Root, ctx.Self(), o.objects.Unverified()
	o.objects.Go(objectstore.Owner, func(ctx context.Context) { root.Send(self, job(ctx, store)) })
}

func (o *owner) step(ctx actor.Context) {
	im := o.node.View.Image()
	if recorded := im.ObjectStore; recorded != nil {
		marker, proposal := objectstore.Marker{Cluster: im.ClusterID, ID: recorded.Marker}, o.proposal
		o.run(ctx, func(ctx context.Context, s objectstore.Store) any {
			err := marker.Verify(ctx, s)
			if err == nil && proposal != "" && proposal != marker.ID { // any other marker may be that of a copy
				_ = s.Delete(ctx, objectstore.Marker{Cluster: marker.Cluster, ID: proposal}.Key()) // it does no harm
			}
			return &verified{err}
		})
		return
	}
	if o.node.Metadata() == nil || im.ClusterID == "" {
		o.again(ctx, maxPoll)
		return
	}
	if err := im.Require(cluster.Level3, "--object-store"); err != nil {
		o.reporter.checked(err)
		o.again(ctx, maxPoll)
		return
	}
	body, err := json.Marshal(cluster.ObjectStore{Marker: o.proposal, URL: o.objects.URL()})
	if err != nil {
		panic("BUG: an object store's identity does not encode: " + err.Error())
	}
	ctx.Send(o.node.Metadata(), &message.MetaCommand{ReplyTo: message.ReplyTo{PID: ctx.Self()},
		Kind: message.CmdSetObjectStore, Body: body, Deadline: o.node.Env.Clock.Now().Add(commandTimeout)})
}

func (o *owner) answered(ctx actor.Context, m *message.MetaCommandReply) {
	var recorded cluster.ObjectStore
	switch im := o.node.View.Image(); {
	case im.ObjectStore != nil:
		o.retry = 0
		o.step(ctx)
	case m.Reason != kerror.None || json.Unmarshal(m.Body, &recorded) != nil || recorded.Marker != "":
		o.again(ctx, maxPoll)
	default:
		marker := objectstore.Marker{Cluster: im.ClusterID, ID: fmt.Sprintf("%016x", o.rand.Uint64())}
		o.run(ctx, func(ctx context.Context, s objectstore.Store) any { return &claimed{marker, marker.Claim(ctx, s)} })
	}
}

func (o *owner) verified(ctx actor.Context, err error) {
	if err == nil || errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrForeign) {
		o.objects.SetOwned(err == nil)
	}
	o.reporter.checked(err)
	if err != nil {
		o.again(ctx, maxRetry)
		return
	}
	if !o.fencing {
		f := &fence{node: o.node, gate: o.gate, rand: o.node.Env.NewRand(), founder: o.proposal != ""}
		ctx.Spawn(o.node.Runtime.Props(actors.KindStoreFence, func() actor.Actor { return f }))
	}
	o.retry, o.proposal, o.fencing = 0, "", true
	o.after(ctx, verifyEvery, &stepDue{})
}
