package group

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// groupActor runs one group: it passes messages to the machine and carries out what the machine asks for.
type groupActor struct {
	node  *actors.Node
	shard *actor.PID
	log   wal.GroupID // of the partition of __consumer_offsets
	epoch kafka.LeaderEpoch
	m     *machine
	// box is for the share manager. Appends, barriers and the timer allocate less without it, and are part of
	// every commit or read.
	box *ask.Box

	token     uint64 // of the newest append
	armed     time.Time
	cancel    func()
	announced groupChanged
	// lost means that the outcome of an append is unknown, or that the shard has resigned. The group then
	// decides nothing more.
	lost bool
	gone bool
	held budget.Holding // its part of the node's usage

	lag      *actor.PID // the lag monitor; nil: none
	reported bool       // it has been told of offsets
	members  int        // as last reported
	idle     bool       // as last reported

	membersReport membersReport

	// See idle.go.
	origin    time.Time // the shard's
	unpacked  bool      // the group was idle before this actor
	received  uint64
	offered   bool
	committed bool // since lingering began
	lingering ask.Handle
}

func newGroupActor(node *actors.Node, shard *actor.PID, log wal.GroupID, epoch kafka.LeaderEpoch, m *machine) *groupActor {
	return &groupActor{node: node, shard: shard, log: log, epoch: epoch, m: m, box: node.NewBox(),
		held: budget.Holding{Prefix: budget.Prefix(m.id)}}
}

// Receive implements actor.Actor.
func (a *groupActor) Receive(ctx actor.Context) {
	if a.box.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		a.started(ctx)
	case *message.GroupCall:
		a.heardShard()
		a.call(ctx, m)
	case *message.AppendBatchReply:
		a.appended(ctx, m)
	case *resignGroup:
		a.heardShard()
		a.resign(ctx, m)
	case *wake:
		a.woken(ctx, m)
	case *actor.Stopped:
		a.stopped(ctx)
	case *message.ReadBarrierReply:
		a.input(ctx, func() { a.m.barrierPassed(a.now(), m.Token, m.Reason) })
	case *message.TransactionEnded:
		a.heardShard()
		a.input(ctx, func() { a.m.transactionEnded(a.now(), endedTxn{m.Producer, m.Commit, m.Offset}) })
	case *message.TopicRefused:
		a.input(ctx, func() { a.m.streams.topicRefused(m.Name, m.Text) })
	case *message.TopicsDeleted:
		a.heardShard()
		a.input(ctx, func() { a.m.forget(a.now(), m.IDs) })
	case *cleanup:
		a.heardShard()
		a.input(ctx, func() { a.m.cleanUp(a.now(), m, a.node.Usage.Groups.CountEviction) })
	}
}

// input passes something to the machine, unless the group decides nothing more.
func (a *groupActor) input(ctx actor.Context, pass func()) {
	if !a.lost && !a.offered {
		pass()
		a.carryOut(ctx)
	}
}

// started continues what a loaded group has left to do. Any other waits for the message for which it was
// spawned.
func (a *groupActor) started(ctx actor.Context) {
	a.startReporting(ctx)
	if !a.m.vacant() && !a.unpacked {
		a.carryOut(ctx)
	}
}

func (a *groupActor) now() time.Time { return a.node.Env.Clock.Now() }

func (a *groupActor) call(ctx actor.Context, m *message.GroupCall) {
	switch {
	case a.lost:
		m.ReplyTo.Send(ctx, groupReply(m.Token, refuseLoading(m.Request)))
	case a.gone:
		ctx.Send(a.shard, m) // it has heard of that by then, and answers as for any unknown group
	default:
		key := kmsg.Key(m.Request.Key())
		a.committed = a.committed || (m.Copy == nil && (key == kmsg.OffsetCommit || key == kmsg.TxnOffsetCommit))
		a.membersReport.count(m.Request)
		if c := (&call{GroupCall: *m}); a.m.admit(c, &a.node.Usage.Groups, limitOf(a.node), a.node.Budget.Ceiling()) {
			a.m.handle(a.now(), c)
		}
		a.carryOut(ctx)
	}
}

func (a *groupActor) appended(ctx actor.Context, m *message.AppendBatchReply) {
	if a.lost || m.Token != a.token {
		return
	}
	if m.Reason != kerror.None && !certain(m.Reason) {
		a.lost = true
		a.m.resign(groupWriteError(m.Reason))
		ctx.Send(a.shard, &groupLost{Reason: m.Reason})
	} else {
		a.m.appended(a.now(), m.Reason, m.BaseOffset)
	}
	a.carryOut(ctx)
}

func (a *groupActor) resign(ctx actor.Context, m *resignGroup) {
	a.lost = true
	a.m.resign(m.Code)
	a.carryOut(ctx)
}

func (a *groupActor) woken(ctx actor.Context, m *wake) {
	if !m.At.Equal(a.armed) {
		return
	}
	a.armed = time.Time{}
	a.input(ctx, func() { a.m.tick(a.now()) })
}

// carryOut does what the machine asked for. It reports a changed state to the shard before it replies to
// clients, so that ListGroups shows what they already know.
func (a *groupActor) carryOut(ctx actor.Context) {
	out := a.m.drain()
	if len(out.append) > 0 {
		a.append(ctx, out.append, out.txn)
	}
	if out.barrier != 0 {
		a.askReplica(ctx, &message.ReadBarrier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: out.barrier}, LeaderEpoch: a.epoch})
	}
	for _, q := range out.shares {
		askShares(a, q, &q.request.ReplyTo)
	}
	for _, q := range out.ends {
		askShares(a, q, &q.request.ReplyTo)
	}
	for i := range out.topics {
		t := &out.topics[i]
		ctx.Send(a.node.Broker(), &message.EnsureTopic{Name: t.Name, As: t, Mutations: a.m.streams.last.mutations,
			Creator: a.m.streams.last.user, ReplyTo: message.ReplyTo{PID: ctx.Self()}})
	}
	a.report(ctx, out.offsets)
	a.node.Usage.Groups.Hold(&a.held, a.m.footprint.user, a.m.bytes())
	a.announce(ctx)
	a.reply(ctx, out.replies)
	a.arm(ctx)
	a.offer(ctx)
}

// askShares sends a request to the share manager, which always replies, and resumes the machine with the reply.
func askShares[Q any, R message.Reply](a *groupActor, q question[Q, R], replyTo *message.ReplyTo) {
	build := func(to message.ReplyTo) Q {
		*replyTo = to
		return q.request
	}
	ask.For(a.box, a.node.Shares, ask.NoDeadline, build, func(r R, err error) {
		if err == nil { // otherwise the node has no share manager, and the client is answered at its deadline
			a.input(a.box.Context(), func() { a.m.resume(a.now(), func() { q.then(r) }) })
		}
	})
}

func (a *groupActor) reply(ctx actor.Context, list []reply) {
	for _, r := range list {
		r.to.Send(ctx, groupReply(r.to.Token, r.response))
	}
}

func (a *groupActor) append(ctx actor.Context, records []record, txn *txnAppend) {
	params := batch.Params{}
	var of *message.Transaction
	if txn != nil {
		params.Producer, params.Transactional, of = &txn.producer, true, &txn.Transaction
	}
	b := batch.NewBuilder(params)
	size := 0
	for _, r := range records {
		size += r.size()
	}
	b.Grow(size)
	now := kafka.Timestamp(a.node.Stamp().UnixMilli())
	for _, r := range records {
		var headers []batch.RecordHeader
		if notable(r.key) && r.value != nil {
			headers = noteHeaders(a.m.note())
		}
		b.Add(now, r.key, r.value, headers...)
	}
	raw := b.Build()
	header, ok := batch.ParseHeader(raw)
	if !ok {
		panic("BUG: a batch of our own cannot be parsed")
	}
	a.token++
	// There is no deadline: the outcome arrives, or is lost together with the leadership. The client is
	// answered at the deadline of its call in any case.
	a.askReplica(ctx, &message.AppendBatch{
		ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: a.token}, Raw: raw, Header: header, Acks: -1, LeaderEpoch: a.epoch, Coordinator: true, Transaction: of,
	})
}

// askReplica sends a message to the partition's local replica. If there is none, no reply comes; the shard
// will then be told to resign.
func (a *groupActor) askReplica(ctx actor.Context, m any) {
	if pid := a.node.View.Replica(a.log); pid != nil {
		ctx.Send(pid, m)
	}
}

func (a *groupActor) announce(ctx actor.Context) {
	if a.gone || a.lost {
		return
	}
	if a.m.dead() || a.m.vacant() {
		a.gone = true
		a.m.classic.state = dead
		a.stopReporting(ctx) // before a new group of this name can report
		ctx.Send(a.shard, &groupGone{ID: a.m.id, PID: ctx.Self()})
		return
	}
	k := a.m.kind()
	s := k.status()
	a.reportMembers(ctx, k, s)
	c := groupChanged{ID: a.m.id, PID: ctx.Self(), State: s.state, Type: k.name(), ProtocolType: s.protocolType,
		IdleSince: a.m.idleSince()}
	used := c.IdleSince/1000 != a.announced.IdleSince/1000
	if used || c.State != a.announced.State || c.Type != a.announced.Type || c.ProtocolType != a.announced.ProtocolType {
		a.announced = c
		ctx.Send(a.shard, new(c))
	}
}

// arm sets the timer to the earliest deadline. If deadlines were postponed, the timer stays: it fires early
// and is set again, which is cheaper than resetting it at every heartbeat.
func (a *groupActor) arm(ctx actor.Context) {
	at := a.m.soonest
	if a.lost || at.IsZero() || !a.armed.IsZero() && !at.Before(a.armed) {
		return
	}
	if a.cancel != nil {
		a.cancel()
	}
	a.armed = at
	root, self := ctx.ActorSystem().Root, ctx.Self()
	a.cancel = a.node.Env.Clock.After(max(at.Sub(a.now()), 0), func() { root.Send(self, &wake{At: at}) })
}

// stopped answers the calls that still wait: a deleted group stops before a read barrier or the share
// coordinator has answered them.
func (a *groupActor) stopped(ctx actor.Context) {
	if a.cancel != nil {
		a.cancel()
	}
	a.m.resign(kerror.CoordinatorNotAvailable)
	a.reply(ctx, a.m.drain().replies)
	a.node.Usage.Groups.Hold(&a.held, "", 0)
	a.lingering.Cancel()
	if !a.offered { // otherwise the shard has taken over
		a.stopReporting(ctx)
	}
}

func groupReply(token uint64, r kmsg.Response) *message.GroupReply {
	return &message.GroupReply{Answered: message.Answered{Token: token}, Response: r}
}

// uuidFrom returns a generator of random (version 4) UUIDs that draws from r.
func uuidFrom(r *rand.Rand) func() string {
	return func() string {
		var b [16]byte
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		b[6] = b[6]&0x0f | 0x40
		b[8] = b[8]&0x3f | 0x80
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	}
}
