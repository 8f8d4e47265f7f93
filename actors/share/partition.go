package share

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	writeRetry = 500 * time.Millisecond
	maxWaiting = 10_000 // requests that wait in one share-partition
	probeWait  = 10 * time.Second
	retryWait  = 100 * time.Millisecond
	holeWait   = 500 * time.Millisecond // when to read again where no records were found
)

// partition is one share-partition: a group's progress in a partition that this node leads, for one leader
// epoch.
type partition struct {
	node    *actors.Node
	box     *ask.Box
	manager *actor.PID
	at      message.SharePart
	epoch   kafka.LeaderEpoch

	w          *window.Window // nil: not loaded
	stateEpoch int32
	gone       kerror.Code       // why the share-partition has ended; None: it has not
	idle       bool              // it ended because it had no readers; the manager spawns a new one when needed
	members    map[string]uint64 // members with their newest sessions
	heard      time.Time         // when a member last asked for records

	reading *reading // the acquisition under way
	queue   []*message.ShareAcquire
	watches []watch
	probe   ask.Handle // the fetch that waits for new records
	// download is the AwaitRemote under way. Clients that watch are not woken meanwhile.
	download ask.Handle
	// hole is an offset where a fetch finds no records but does not wait either: it is in a gap before an
	// open transaction, or beyond the end of the log.
	hole    int64
	barren  time.Time      // until then nobody is told to read there
	early   []early        // requests that came before the state
	moved   bool           // the window's start must be written, if need be on its own
	unsaved []window.Batch // changes to be written
	acked   []window.Batch // acknowledgements to be written, which take effect after that
	acks    []pendingAck   // clients that wait for the next write
	writing *write         // under way
	timer   ask.Handle
	armed   time.Time // when it fires
	retryAt time.Time // when to repeat a write that failed
	letters forwarding

	inherited *waits // until the state is loaded; nil: unknown
	backlog   string // subject of the condition RetryBacklogFull, if it is raised
}

// reading is an acquisition that waits for records from the log.
type reading struct {
	ask     *message.ShareAcquire
	from    int64
	cold    bool                 // segments are being read
	remote  *message.RemoteRange // or else this
	aborted []message.AbortedTransaction
}

type watch struct {
	to    message.ReplyTo
	until time.Time
}

// early is a request that came before the state was loaded.
type early struct {
	m     any
	until time.Time
}

func newPartition(node *actors.Node, manager *actor.PID, at message.SharePart, epoch kafka.LeaderEpoch) *partition {
	return &partition{node: node, box: node.NewBox(), manager: manager, at: at, epoch: epoch, members: map[string]uint64{}}
}

// Receive implements actor.Actor.
func (p *partition) Receive(ctx actor.Context) {
	if p.idle && p.handedBack(ctx) {
		return
	}
	p.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		p.load(ctx)
	case *message.ShareAcquire:
		p.acquire(ctx, m)
	case *message.ShareWatch:
		p.watch(ctx, m)
	case *message.ShareUnwatch:
		p.unwatch(m)
	case *message.ShareAcknowledge:
		p.acknowledge(ctx, m)
	case *message.ShareRelease:
		p.release(ctx, m)
	case *resign:
		p.end(ctx, kerror.NotLeaderOrFollower)
	case *actor.Stopped:
		p.box.Close()
		return
	}
	p.reportDiscarded(ctx)
	p.maybeIdle(ctx)
	p.arm(ctx)
}

func (p *partition) now() time.Time { return p.node.Env.Clock.Now() }

// config returns the group's current settings.
func (p *partition) config() config.ShareGroup {
	return config.GroupOf(p.node.View.Image().GroupConfigs[p.at.Group], p.node.Config()).Share
}

// callCoordinator sends a request about the state. The manager always replies.
func (p *partition) callCoordinator(req kmsg.Request, done func(kmsg.Response)) {
	build := func(to message.ReplyTo) *message.ShareCall {
		return &message.ShareCall{ReplyTo: to, Key: p.at.ShareKey, Request: req, Anywhere: true}
	}
	ask.For(p.box, p.manager, ask.NoDeadline, build, func(r *message.ShareReply, _ error) { done(r.Response) })
}

// load requests the state from the share coordinator, which then fences older leaders.
func (p *partition) load(ctx actor.Context) {
	req := kmsg.NewPtrReadShareGroupStateRequest()
	t, x := kmsg.NewReadShareGroupStateRequestTopic(), kmsg.NewReadShareGroupStateRequestTopicPartition()
	x.Partition, x.LeaderEpoch = p.at.Index, int32(p.epoch)
	t.TopicID, t.Partitions = p.at.Topic, append(t.Partitions, x)
	req.GroupID, req.Topics = p.at.Group, append(req.Topics, t)
	p.callCoordinator(req, func(r kmsg.Response) { p.loaded(ctx, r.(*kmsg.ReadShareGroupStateResponse)) })
}

// loadLater repeats the request for the state. It gives up when nobody waits for it any more: if the topic or the
// group was deleted, there will never be one.
func (p *partition) loadLater(ctx actor.Context) {
	p.box.After(retryWait, func() {
		if len(p.early)+len(p.watches) == 0 && (len(p.members) == 0 || !p.now().Before(p.silence())) {
			p.idle = true
			p.end(ctx, kerror.NotLeaderOrFollower)
			return
		}
		p.load(ctx)
	})
}

func (p *partition) loaded(ctx actor.Context, r *kmsg.ReadShareGroupStateResponse) {
	switch code := kerror.Code(ErrorOf(r)); code {
	case kerror.None:
	case kerror.FencedLeaderEpoch, kerror.FencedStateEpoch:
		p.end(ctx, kerror.NotLeaderOrFollower)
		return
	default: // not created yet, or the coordinator is moving
		p.loadLater(ctx)
		return
	}
	x := &r.Topics[0].Partitions[0]
	p.stateEpoch = x.StateEpoch
	if x.StartOffset < 0 {
		p.settleStart()
		return
	}
	var stored []window.Batch
	for _, b := range x.StateBatches {
		stored = append(stored, window.Batch{First: b.FirstOffset, Last: b.LastOffset, State: window.State(b.DeliveryState), Deliveries: b.DeliveryCount})
	}
	p.begin(ctx, window.New(x.StartOffset, stored, int16(p.config().Deliveries)))
}

// settleStart determines where the group begins to read.
func (p *partition) settleStart() {
	reset, timestamp := p.config().Reset, int64(-1)
	if d, ok := config.ResetDuration(reset); ok {
		timestamp = p.now().Add(-d).UnixMilli()
	} else if reset == config.EarliestReset {
		timestamp = -2
	}
	p.findOffset(timestamp)
}

func (p *partition) findOffset(timestamp int64) {
	askLocal(p, p.replica(), func(to message.ReplyTo) *message.ListOffsets {
		return &message.ListOffsets{ReplyTo: to, Timestamp: timestamp, LeaderEpoch: p.epoch, ReadCommitted: p.config().ReadCommitted}
	}, p.offsetFound)
}

func (p *partition) offsetFound(ctx actor.Context, m *message.ListOffsetsReply) {
	switch {
	case m.Reason == kerror.NotLeaderOrFollower, m.Reason == kerror.FencedLeaderEpoch:
		p.end(ctx, kerror.NotLeaderOrFollower)
	case m.Reason != kerror.None:
		p.loadLater(ctx)
	case m.Offset < 0: // no record is that young: begin with the next one
		p.findOffset(-1)
	default:
		p.moved = true // other leaders must begin at the same record
		p.begin(ctx, window.New(int64(m.Offset), nil, int16(p.config().Deliveries)))
		p.save(ctx)
	}
}

// begin takes the window into use, and handles the requests that have waited for it.
func (p *partition) begin(ctx actor.Context, w *window.Window) {
	p.w = w
	p.resumeWaits()
	p.forward()
	waiting := p.early
	p.early = nil
	for _, e := range waiting {
		switch m := e.m.(type) {
		case *message.ShareAcquire:
			p.line(ctx, m)
		case *message.ShareAcknowledge:
			p.acknowledge(ctx, m)
		}
	}
	p.look(ctx)
}

func (p *partition) replica() *actor.PID { return p.node.View.Replica(p.at.Log) }

// askLocal asks the partition's replica or a reader. Without a replica, this node does not lead the partition, and the
// share-partition ends.
func askLocal[Q any, R message.Reply](p *partition, to *actor.PID, build func(message.ReplyTo) Q,
	done func(actor.Context, R)) ask.Handle {
	if to == nil {
		p.end(p.box.Context(), kerror.NotLeaderOrFollower)
	}
	return ask.For(p.box, to, ask.NoDeadline, build, func(reply R, _ error) { done(p.box.Context(), reply) })
}

// ready reports whether a request can be handled now. If not, ready has answered it, or keeps it until the
// state is loaded.
func (p *partition) ready(ctx actor.Context, m any) bool {
	switch {
	case p.gone != kerror.None:
		p.fail(ctx, m, p.gone)
	case p.w != nil:
		return true
	case len(p.early) >= maxWaiting:
		p.fail(ctx, m, kerror.CoordinatorNotAvailable)
	default:
		patience := message.SharePatience
		if a, ok := m.(*message.ShareAcquire); ok {
			patience = a.Patience
		}
		p.early = append(p.early, early{m, p.now().Add(patience)})
	}
	return false
}

func (p *partition) fail(ctx actor.Context, m any, code kerror.Code) {
	switch m := m.(type) {
	case *message.ShareAcquire:
		m.Send(ctx, &message.ShareAcquireReply{Answered: message.Answered{Token: m.Token}, Reason: code})
	case *message.ShareAcknowledge:
		m.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: m.Token}, Reason: code})
	}
}

// end ends the share-partition and answers all requests with code: this node no longer leads in this epoch,
// another leader has the state, or there are no readers.
func (p *partition) end(ctx actor.Context, code kerror.Code) {
	if p.gone != kerror.None {
		return
	}
	left := p.leftWaits()
	p.gone, p.w = code, nil
	p.clearBacklog()
	p.box.Close()
	p.letters.reset(p.node)
	for _, e := range p.early {
		p.fail(ctx, e.m, code)
	}
	if p.reading != nil {
		p.fail(ctx, p.reading.ask, code)
	}
	for _, m := range p.queue {
		p.fail(ctx, m, code)
	}
	for _, w := range p.watches {
		w.to.Send(ctx, &message.ShareWatchReply{Answered: message.Answered{Token: w.to.Token}})
	}
	acks := p.acks
	if p.writing != nil {
		acks = append(p.writing.acks, acks...)
	}
	for _, a := range acks {
		a.answer(ctx, code)
	}
	p.early, p.reading, p.queue, p.watches, p.acks, p.writing, p.unsaved, p.acked = nil, nil, nil, nil, nil, nil, nil, nil
	ctx.Send(p.manager, &partGone{p.at.ShareKey, ctx.Self(), left})
}

// unused reports whether no records are locked, no requests wait, and everything is stored.
func (p *partition) unused() bool {
	return p.w != nil && p.gone == kerror.None && p.writing == nil && !p.moved && len(p.unsaved)+len(p.acks)+len(p.queue)+len(p.watches) == 0 &&
		p.reading == nil && p.w.Idle()
}

// silence returns when members count as gone if none of them asks for records until then, even if they are
// connected.
func (p *partition) silence() time.Time { return p.heard.Add(p.config().SessionTimeout) }

// maybeIdle ends a share-partition without readers.
func (p *partition) maybeIdle(ctx actor.Context) {
	if len(p.members) == 0 && p.unused() {
		p.idle = true
		p.end(ctx, kerror.NotLeaderOrFollower)
	}
}

// handedBack returns a message that the manager sent before it knew that this share-partition had ended for
// lack of readers. The manager then spawns a new one. The client must not be told that this node does not
// lead the partition, because it does.
func (p *partition) handedBack(ctx actor.Context) bool {
	switch m := ctx.Message().(type) {
	case *message.ShareAcquire, *message.ShareWatch, *message.ShareAcknowledge, *message.ShareRelease:
		ctx.Send(p.manager, m)
		return true
	}
	return false
}

func (p *partition) release(ctx actor.Context, m *message.ShareRelease) {
	// The member may have come back on another connection before the end of the old one was noticed.
	back := p.members[m.Member] > m.Session
	if !back {
		delete(p.members, m.Member)
	}
	if back || p.w == nil || p.gone != kerror.None {
		m.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: m.Token}})
		return
	}
	if !p.w.Idle() {
		p.configure(p.config())
	}
	p.unsaved = append(p.unsaved, p.w.Release(m.Member)...)
	p.acks = append(p.acks, pendingAck{to: m.ReplyTo})
	p.save(ctx)
	p.look(ctx)
}

// woken does everything that is due.
func (p *partition) woken(ctx actor.Context) {
	p.armed = time.Time{}
	now := p.now()
	if p.unused() && !now.Before(p.silence()) {
		clear(p.members)
	}
	if p.w != nil {
		p.configure(p.config())
		if changed := p.w.Expire(now); len(changed) > 0 {
			p.unsaved = append(p.unsaved, changed...)
		}
		p.save(ctx)
	}
	keep := p.watches[:0]
	for _, w := range p.watches {
		if w.until.After(now) {
			keep = append(keep, w)
			continue
		}
		w.to.Send(ctx, &message.ShareWatchReply{Answered: message.Answered{Token: w.to.Token}})
	}
	p.watches = keep
	var left []early
	for _, e := range p.early {
		if e.until.After(now) {
			left = append(left, e)
			continue
		}
		p.fail(ctx, e.m, kerror.CoordinatorNotAvailable)
	}
	p.early = left
	p.look(ctx)
}

// arm sets the timer to what is due next. A timer that is set for an earlier time stays: it fires, and is
// set again.
func (p *partition) arm(ctx actor.Context) {
	if p.gone != kerror.None {
		return
	}
	var at time.Time
	take := func(t time.Time) {
		if !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	if p.w != nil {
		take(p.w.Deadline())
		if len(p.watches) > 0 {
			take(p.w.NextDue())
		}
		if p.writing == nil && (p.moved || len(p.unsaved) > 0) {
			take(p.retryAt)
		}
		if p.unused() {
			take(p.silence())
		}
	}
	for _, w := range p.watches {
		take(w.until)
	}
	if len(p.watches) > 0 && p.barren.After(p.now()) {
		take(p.barren)
	}
	for _, e := range p.early {
		take(e.until)
	}
	if at.IsZero() || !p.armed.IsZero() && !at.Before(p.armed) {
		return
	}
	p.timer.Cancel()
	p.armed, p.timer = at, p.box.After(at.Sub(p.now()), func() { p.woken(ctx) })
}
