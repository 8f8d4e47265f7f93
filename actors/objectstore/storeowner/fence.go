package storeowner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// unnamedCopy is in the notice of a copy that is below feature level 4, and so cannot record a name.
const unnamedCopy = "unnamed"

// listed is the result of a job of the fence.
type listed struct {
	listing
	at  time.Duration
	err error
}

// fence is the actor that finds out whether this copy of the cluster owns the prefix. Each step lists the owner
// directory and does one thing about it. One timer, metadata command or job is under way at a time.
type fence struct {
	node *actors.Node
	gate *gate
	rand *rand.Rand
	// founder says that the prefix was unused when this process started, so that no copy needs anything in it.
	founder bool

	standing standing
	judged   cluster.Fence // at the end of the last check
	level    cluster.FeatureLevel
	due      time.Duration // of the next check
	ownedAt  time.Duration // of the last listing that admitted writes
	renewAt  time.Duration
	retry    time.Duration
	answered func(actor.Context, *message.MetaCommandReply) // continues after a metadata command
}

// Receive implements actor.Actor.
func (f *fence) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started, *stepDue:
		f.poll(ctx)
	case *listed:
		f.listed(ctx, m)
	case *message.MetaCommandReply:
		if m.Reason != kerror.None {
			f.failed(ctx)
			return
		}
		f.answered(ctx, m)
	}
}

func (f *fence) now() time.Duration { return f.node.Env.Clock.Monotonic() }

// interval is the time between two checks, and between two claims of the metadata leader.
func (f *fence) interval() time.Duration {
	return min(max(f.node.Config().Tiering.Sweep, reportEvery), verifyEvery)
}

func (f *fence) publish() { f.gate.standing.Store(new(f.standing)) }

func (f *fence) wait(ctx actor.Context, d time.Duration) {
	root, self := f.node.Runtime.System.Root, ctx.Self()
	f.node.Env.Clock.After(d, func() { root.Send(self, &stepDue{}) })
}

func (f *fence) failed(ctx actor.Context) {
	f.due, f.retry = 0, min(max(2*f.retry, minRetry), maxRetry, f.interval())
	f.wait(ctx, f.retry/2+time.Duration(f.rand.Int64N(int64(f.retry/2))))
}

// poll starts a check if it is due, or an operator has changed something.
func (f *fence) poll(ctx actor.Context) {
	im := f.node.View.Image()
	state := im.Fence()
	changed := state.TakenAt != f.judged.TakenAt || state.Detached != f.judged.Detached || im.FeatureLevel() != f.level
	if f.node.Env.Objects.Owned() && (f.gate.doubted.Swap(false) || changed || f.now() >= f.due) {
		f.list(ctx, nil)
	} else {
		f.wait(ctx, reportEvery)
	}
}

// list lists the owner directory, after it has stored an entry if there is one.
func (f *fence) list(ctx actor.Context, first *entry) {
	root, self, dir, clock := f.node.Runtime.System.Root, ctx.Self(), f.gate.dir(), f.node.Env.Clock
	f.node.Env.Objects.Go(objectstore.Owner, func(ctx context.Context) {
		m := &listed{}
		if first != nil {
			m.err = dir.put(ctx, *first)
		}
		if m.err == nil {
			m.at = clock.Monotonic()
			m.listing, m.err = dir.list(ctx)
		}
		if m.err == nil && first != nil && !slices.Contains(m.listing, *first) {
			m.err = errors.New("the entry is not listed") // superseded already, or the store is inconsistent
		}
		root.Send(self, m)
	})
}

func (f *fence) command(ctx actor.Context, kind message.CommandKind, body []byte,
	then func(actor.Context, *message.MetaCommandReply)) {
	metadata := f.node.Metadata()
	if metadata == nil {
		f.failed(ctx)
		return
	}
	f.answered = then
	ctx.Send(metadata, &message.MetaCommand{ReplyTo: message.ReplyTo{PID: ctx.Self()}, Kind: kind, Body: body,
		Deadline: f.node.Env.Clock.Now().Add(commandTimeout)})
}

// change commits a change of the fence, and judges the listing again.
func (f *fence) change(ctx actor.Context, c message.FenceChange, l *listed) {
	body, err := json.Marshal(c)
	if err != nil {
		panic("BUG: a change of the fence does not encode: " + err.Error())
	}
	f.command(ctx, message.CmdFence, body, func(ctx actor.Context, m *message.MetaCommandReply) {
		var state cluster.Fence
		if json.Unmarshal(m.Body, &state) != nil {
			f.failed(ctx)
			return
		}
		if c.Op == message.FenceClaim && !state.Detached {
			f.standing.claimed, f.renewAt = cmp.Or(f.standing.claimed, state.Newest().Epoch), f.now()+f.interval()
			f.publish()
		}
		if f.now()-l.at >= listingLasts { // a claim that is stored beside a rival's fences both copies
			f.list(ctx, nil)
			return
		}
		f.judge(ctx, l)
	})
}

func (f *fence) listed(ctx actor.Context, l *listed) {
	if l.err != nil {
		f.failed(ctx)
	} else if _, rival := l.epochs(f.node.View.Image().Fence()); rival == 0 {
		f.judge(ctx, l)
	} else { // a claim is committed before it is stored, so current metadata know it if it is this cluster's
		f.gate.last.Store(nil)
		f.command(ctx, message.CmdBarrier, nil, func(ctx actor.Context, _ *message.MetaCommandReply) { f.judge(ctx, l) })
	}
}

func (f *fence) judge(ctx actor.Context, l *listed) {
	im := f.node.View.Image()
	state, records := im.Fence(), im.AtLeast(cluster.Level4)
	own, rival := l.epochs(state)
	switch {
	case rival > 0 && records && f.incumbent(state, rival):
		f.standing.owns = false
		f.publish()
		f.node.Env.Log.Warn("a copy of this running cluster has claimed the object store prefix; taking it back")
		f.change(ctx, message.FenceChange{Op: message.FenceReclaim, Seen: rival}, l)
	case rival > 0 || state.Detached:
		f.yield(ctx, im, rival, l)
	case records && (f.standing.claimed == 0 || own == state.Newest().Epoch && f.renews()):
		f.change(ctx, message.FenceChange{Op: message.FenceClaim, Seen: own}, l)
	case own < state.Newest().Epoch:
		f.list(ctx, &entry{claimEntry, state.Newest()})
	default:
		if !f.standing.owns || f.standing.takenAt != state.TakenAt {
			f.standing.expiresAt = f.now()
			if records && !f.founder {
				f.standing.expiresAt += 2*f.interval() + listingLasts
			}
		}
		f.standing.owns, f.standing.rival, f.standing.takenAt = true, 0, state.TakenAt
		f.founder, f.ownedAt = false, l.at
		f.gate.note(l.listing, l.at)
		f.publish()
		f.finish(ctx, im, l.obsolete(state, own))
	}
}

// incumbent reports whether a rival has started from a snapshot of this cluster while this process owned the prefix.
// A takeover is told from that by its jump in epochs.
func (f *fence) incumbent(state cluster.Fence, rival uint64) bool {
	return f.standing.owns && !state.Detached && f.now()-f.ownedAt <= 3*f.interval() &&
		rival < state.Newest().Epoch+cluster.TakeoverEpochs/2
}

// renews reports whether this node is to outdate the snapshots of its cluster with a new claim.
func (f *fence) renews() bool {
	v := f.node.View
	return f.now() >= f.renewAt && v.Leader(wal.MetaGroup).Leader == v.NodeID && !v.DiskFull()
}

// yield stops writes, and keeps a notice in the prefix until the cluster is detached.
func (f *fence) yield(ctx actor.Context, im *cluster.Image, rival uint64, l *listed) {
	f.standing.owns, f.standing.rival, f.founder = false, rival, false
	f.gate.last.Store(nil)
	f.publish()
	state := im.Fence()
	name := cmp.Or(state.Copy, unnamedCopy)
	notices := l.filter(func(e entry) bool { return e.kind == copyEntry && (e.Token == name || e.Token == unnamedCopy) })
	// A takeover voids the earlier notices.
	current := func(e entry) bool { return e.Token == name && e.Epoch+cluster.TakeoverEpochs/2 > rival }
	switch {
	case state.Detached:
		f.finish(ctx, im, notices)
	case state.Copy == "" && im.AtLeast(cluster.Level4):
		f.change(ctx, message.FenceChange{Op: message.FenceNameCopy}, l)
	case !slices.ContainsFunc(notices, current):
		f.list(ctx, &entry{copyEntry, cluster.Claim{Epoch: rival, Token: name}})
	default:
		f.finish(ctx, im, nil)
	}
}

// finish ends a check, and deletes entries.
func (f *fence) finish(ctx actor.Context, im *cluster.Image, obsolete listing) {
	f.judged, f.level, f.due, f.retry = im.Fence(), im.FeatureLevel(), f.now()+f.interval(), 0
	root, self, dir := f.node.Runtime.System.Root, ctx.Self(), f.gate.dir()
	f.node.Env.Objects.Go(objectstore.Owner, func(ctx context.Context) {
		_ = dir.remove(ctx, obsolete) // the next check finds what is left
		root.Send(self, &stepDue{})
	})
}
