package storeowner

import (
	"cmp"
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// unnamedCopy is the token in the notice of a copy that is below feature level 4, and so cannot record a name.
const unnamedCopy = "unnamed"

// listed is a listing of the owner directory, with the monotonic time at which it was requested.
type listed struct {
	listing
	at time.Duration
}

// fence is the actor that finds out whether this copy of the cluster owns the prefix. Each step lists the owner
// directory and takes one action based on the listing. One timer, metadata command or job is under way at a time.
type fence struct {
	node *actors.Node
	box  *ask.Box
	gate *gate
	rand *rand.Rand
	// founder is true if the prefix was unused when this process started, so that no copy needs anything in it.
	founder bool

	ownership   ownership
	judged      cluster.Fence // the fence state at the end of the last check
	level       cluster.FeatureLevel
	due         time.Duration // time of the next check
	unrivaledAt time.Duration // time of the last listing without a rival
	renewAt     time.Duration
	retry       ask.Backoff
}

// Receive implements actor.Actor.
func (f *fence) Receive(ctx actor.Context) {
	f.box.Receive(ctx)
	if _, ok := ctx.Message().(*actor.Started); ok {
		f.poll()
	}
}

func (f *fence) now() time.Duration { return f.node.Env.Clock.Monotonic() }

// interval is the time between two checks, and between two claims of the metadata leader.
func (f *fence) interval() time.Duration {
	return min(max(f.node.Config().Tiering.Sweep, reportEvery), verifyEvery)
}

func (f *fence) publish() { f.gate.ownership.Store(new(f.ownership)) }

func (f *fence) failed() {
	f.due = 0
	f.box.After(jitter(f.rand, f.retry.Next(minRetry, min(maxRetry, f.interval()))), f.poll)
}

// poll starts a check if it is due, or an operator has changed something.
func (f *fence) poll() {
	im := f.node.View.Image()
	state := im.Fence()
	changed := state.TakenAt != f.judged.TakenAt || state.Detached != f.judged.Detached || im.FeatureLevel() != f.level
	if f.node.Env.Objects.Owned() && (f.gate.doubted.Swap(false) || changed || f.now() >= f.due) {
		f.list(nil)
	} else {
		f.box.After(reportEvery, f.poll)
	}
}

// list stores first, unless it is nil, and then lists the owner directory.
func (f *fence) list(first *entry) {
	dir, clock := f.gate.dir(), f.node.Env.Clock
	f.node.Env.Objects.Go(objectstore.Owner, func(ctx context.Context) {
		var err error
		l := &listed{}
		if first != nil {
			err = dir.put(ctx, *first)
		}
		if err == nil {
			l.at = clock.Monotonic()
			l.listing, err = dir.list(ctx)
		}
		// If the entry is not listed, it is superseded already, or the store is inconsistent.
		if err != nil || (first != nil && !slices.Contains(l.listing, *first)) {
			f.box.Post(f.failed)
		} else {
			f.box.Post(func() { f.listed(l) })
		}
	})
}

// change commits a change of the fence, and judges the listing again.
func (f *fence) change(c message.FenceChange, l *listed) {
	ask.Propose(f.box, message.CmdFence, c, commandTimeout, func(body json.RawMessage, err error) {
		var state cluster.Fence
		if err != nil || json.Unmarshal(body, &state) != nil {
			f.failed()
			return
		}
		if c.Op == message.FenceClaim && !state.Detached {
			f.ownership.claimed, f.renewAt = cmp.Or(f.ownership.claimed, state.Newest().Epoch), f.now()+f.interval()
			f.publish()
		}
		if f.now()-l.at >= listingLasts { // list again: storing a claim beside a rival's would fence both copies
			f.list(nil)
			return
		}
		f.judge(l)
	})
}

func (f *fence) listed(l *listed) {
	if _, rival := l.epochs(f.node.View.Image().Fence()); rival == 0 {
		f.judge(l)
		return
	}
	// A claim is committed before it is stored. So after a read barrier, any claim that the metadata lack is a rival's.
	f.gate.last.Store(nil)
	f.box.Command(message.MetaCommand{Kind: message.CmdBarrier}, commandTimeout, func(m *message.MetaCommandReply) {
		if m.Reason == kerror.None {
			f.judge(l)
		} else {
			f.failed()
		}
	})
}

// judge compares a listing with the committed claims and takes the next action: reclaim the prefix, yield it, commit a
// claim, store the committed claim, or admit writes.
func (f *fence) judge(l *listed) {
	im := f.node.View.Image()
	state, records := im.Fence(), im.AtLeast(cluster.Level4)
	own, rival := l.epochs(state)
	if rival == 0 { // an owner that cannot store its next claim, as in a full bucket, is still the incumbent
		f.unrivaledAt = l.at
	}
	switch {
	case rival > 0 && records && f.incumbent(state, rival):
		f.ownership.owns = false
		f.publish()
		f.node.Env.Log.Warn("a copy of this running cluster has claimed the object store prefix; taking it back")
		f.change(message.FenceChange{Op: message.FenceReclaim, Seen: rival}, l)
	case rival > 0 || state.Detached:
		f.yield(im, rival, l)
	case records && (f.ownership.claimed == 0 || (own == state.Newest().Epoch && f.renews())):
		f.change(message.FenceChange{Op: message.FenceClaim, Seen: own}, l)
	case own < state.Newest().Epoch:
		f.list(&entry{claimEntry, state.Newest()})
	default:
		if !f.ownership.owns || f.ownership.takenAt != state.TakenAt {
			f.ownership.expiresAt = f.now()
			if records && !f.founder {
				f.ownership.expiresAt += 2*f.interval() + listingLasts
			}
		}
		f.ownership.owns = true
		f.ownership.rival = 0
		f.ownership.takenAt = state.TakenAt
		f.founder = false
		f.gate.note(l.listing, l.at)
		f.publish()
		f.finish(im, l.obsolete(state, own))
	}
}

// incumbent reports whether a rival has started from a snapshot of this cluster while this process owned the prefix. A
// deliberate takeover does not count; it is recognized by its large jump in epochs.
func (f *fence) incumbent(state cluster.Fence, rival uint64) bool {
	return f.ownership.owns && !state.Detached && f.now()-f.unrivaledAt <= 3*f.interval() &&
		rival < state.Newest().Epoch+cluster.TakeoverEpochs/2
}

// renews reports whether this node should commit a new claim now. Periodic claims ensure that a cluster started from an
// older snapshot finds an unknown claim, and is fenced.
func (f *fence) renews() bool {
	v := f.node.View
	return f.now() >= f.renewAt && v.Leader(wal.MetaGroup).Leader == v.NodeID && !v.DiskFull()
}

// yield stops writes, and keeps a notice in the prefix until the cluster is detached.
func (f *fence) yield(im *cluster.Image, rival uint64, l *listed) {
	f.ownership.owns = false
	f.ownership.rival = rival
	f.founder = false
	f.gate.last.Store(nil)
	f.publish()
	state := im.Fence()
	name := cmp.Or(state.Copy, unnamedCopy)
	notices := l.filter(func(e entry) bool { return e.kind == copyEntry && (e.Token == name || e.Token == unnamedCopy) })
	// A takeover voids the earlier notices.
	current := func(e entry) bool { return e.Token == name && e.Epoch+cluster.TakeoverEpochs/2 > rival }
	switch {
	case state.Detached:
		f.finish(im, notices)
	case state.Copy == "" && im.AtLeast(cluster.Level4):
		f.change(message.FenceChange{Op: message.FenceNameCopy}, l)
	case !slices.ContainsFunc(notices, current):
		f.list(&entry{copyEntry, cluster.Claim{Epoch: rival, Token: name}})
	default:
		f.finish(im, nil)
	}
}

// finish ends a check, schedules the next one, and deletes the obsolete entries.
func (f *fence) finish(im *cluster.Image, obsolete listing) {
	f.judged = im.Fence()
	f.level = im.FeatureLevel()
	f.due = f.now() + f.interval()
	f.retry.Reset()
	dir := f.gate.dir()
	f.node.Env.Objects.Go(objectstore.Owner, func(ctx context.Context) {
		_ = dir.remove(ctx, obsolete) // the next check finds what is left
		f.box.Post(f.poll)
	})
}
