package share

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/actors/share/deadletter"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// maxPending bounds the requests to and from other nodes that have no reply yet.
const maxPending = 100_000

// manager routes requests for the state of a share-partition to its coordinator, on whichever node that is,
// and requests for records to the share-partitions that this node leads.
type manager struct {
	node    *actors.Node
	shards  *coordinator.Shards
	parts   map[message.ShareKey]*partRef
	pending map[uint64]*pending
	token   uint64
	sweeps  bool
	letters *actor.PID // the writer of dead letters; nil until it is needed
}

// partRef is the actor of a share-partition, and the leader epoch for which it was spawned.
type partRef struct {
	pid   *actor.PID
	log   wal.GroupID // a mirror that is copied anew has the same key
	epoch kafka.LeaderEpoch
}

// pending is a request whose reply comes to the manager, which passes it on.
type pending struct {
	call     *message.ShareCall // the request; nil: it asks for the end offset of a partition
	to       message.ReplyTo    // the actor of this node that sent it
	peer     wal.ReplicaID      // or the peer that sent it, with its token
	token    uint64
	asked    wal.ReplicaID // the node that must reply, if it is another one
	deadline time.Time
}

type (
	sweepPending struct{}
	// partGone (share-partition to manager) reports that nobody reads the share-partition any more, or that
	// this node no longer leads it.
	partGone struct {
		key message.ShareKey
		pid *actor.PID
	}
)

// NewManager returns the producer of a node's share manager. The manager is spawned with KindShare, and
// Node.Shares refers to it.
func NewManager(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		return &manager{node: node, shards: coordinator.NewShards(node, actors.KindShare, newShard), parts: map[message.ShareKey]*partRef{}, pending: map[uint64]*pending{},
			token: coordinator.FirstToken(node)}
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	switch msg := ctx.Message().(type) {
	case *message.ShareCall:
		m.call(ctx, msg)
	case *message.ShareReply:
		m.answered(ctx, msg.Token, msg.Response, nil)
	case *message.ShareEnd:
		m.end(ctx, msg)
	case *message.ListOffsetsReply:
		m.answered(ctx, msg.Token, nil, msg)
	case *message.PeerShare:
		m.peer(ctx, msg)
	case *message.CoordinatorElected:
		m.shards.Elected(ctx, msg)
	case *message.ShareAcquire:
		m.part(ctx, msg.SharePart, msg, func(code kerror.Code) any {
			return &message.ShareAcquireReply{Answered: message.Answered{Token: msg.Token}, Reason: code}
		}, msg.ReplyTo)
	case *message.ShareWatch:
		m.part(ctx, msg.SharePart, msg, func(kerror.Code) any { return &message.ShareWatchReply{Answered: message.Answered{Token: msg.Token}} }, msg.ReplyTo)
	case *message.ShareAcknowledge:
		m.part(ctx, msg.SharePart, msg, func(code kerror.Code) any {
			return &message.ShareAcknowledgeReply{Answered: message.Answered{Token: msg.Token}, Reason: code}
		}, msg.ReplyTo)
	case *message.ShareUnwatch:
		m.existing(ctx, msg.ShareKey, msg)
	case *message.ShareRelease:
		if !m.existing(ctx, msg.ShareKey, msg) {
			msg.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: msg.Token}})
		}
	case *deadletter.Job:
		ctx.Send(m.writer(ctx), msg)
	case *resume:
		m.resume(ctx, msg.key, true)
	case *partGone:
		m.gone(ctx, msg)
	case *message.PeerChanged:
		m.peerChanged(ctx, msg)
	case *sweepPending:
		m.sweep(ctx)
	}
}

// part passes a message to a share-partition. If that has no actor for the current leader epoch, part
// spawns one.
func (m *manager) part(ctx actor.Context, p message.SharePart, msg any, refuse func(kerror.Code) any, to message.ReplyTo) {
	l := m.node.View.Leader(p.Log)
	if l.Leader != m.node.View.NodeID {
		to.Send(ctx, refuse(kerror.NotLeaderOrFollower))
		return
	}
	ref := m.parts[p.ShareKey]
	if ref != nil && (ref.epoch != l.Epoch() || ref.log != p.Log) {
		ctx.Send(ref.pid, &resign{})
		ref = nil
	}
	if ref == nil {
		self := ctx.Self()
		ref = &partRef{log: p.Log, epoch: l.Epoch()}
		ref.pid = ctx.Spawn(m.node.Runtime.Props(actors.KindShare, func() actor.Actor { return newPartition(m.node, self, p, ref.epoch) }))
		m.parts[p.ShareKey] = ref
	}
	ctx.Send(ref.pid, msg)
}

func (m *manager) writer(ctx actor.Context) *actor.PID {
	if m.letters == nil {
		m.letters = ctx.Spawn(m.node.Runtime.Props(actors.KindDeadLetters, func() actor.Actor { return deadletter.NewWriter(m.node) }))
	}
	return m.letters
}

func (m *manager) existing(ctx actor.Context, k message.ShareKey, msg any) bool {
	if ref := m.parts[k]; ref != nil {
		ctx.Send(ref.pid, msg)
		return true
	}
	return false
}

// gone stops a share-partition once it has handled everything that was sent to it.
func (m *manager) gone(ctx actor.Context, g *partGone) {
	if ref := m.parts[g.key]; ref != nil && ref.pid.Equal(g.pid) {
		delete(m.parts, g.key)
	}
	ctx.Poison(g.pid)
}

// await registers a request whose reply comes here, and returns its token. The request fails after
// message.ShareWait.
func (m *manager) await(ctx actor.Context, p *pending) (token uint64) {
	m.token++
	p.deadline = m.node.Env.Clock.Now().Add(message.ShareWait)
	m.pending[m.token] = p
	m.sweepSoon(ctx)
	return m.token
}

func (m *manager) sweepSoon(ctx actor.Context) {
	if m.sweeps || len(m.pending) == 0 {
		return
	}
	m.sweeps = true
	root, self := ctx.ActorSystem().Root, ctx.Self()
	m.node.Env.Clock.After(time.Second, func() { root.Send(self, &sweepPending{}) })
}

// sweep fails requests whose deadlines have passed.
func (m *manager) sweep(ctx actor.Context) {
	m.sweeps = false
	now := m.node.Env.Clock.Now()
	for _, token := range slices.Sorted(maps.Keys(m.pending)) {
		if now.After(m.pending[token].deadline) {
			m.fail(ctx, token, kerror.CoordinatorNotAvailable)
		}
	}
	m.sweepSoon(ctx)
}

// peerChanged fails the requests to a node that has gone down. Their senders try again, and another node
// will soon lead.
func (m *manager) peerChanged(ctx actor.Context, c *message.PeerChanged) {
	if c.Up {
		return
	}
	for _, token := range slices.Sorted(maps.Keys(m.pending)) {
		if m.pending[token].asked == c.Replica {
			m.fail(ctx, token, kerror.CoordinatorNotAvailable)
		}
	}
}

func (m *manager) fail(ctx actor.Context, token uint64, code kerror.Code) {
	if p := m.pending[token]; p != nil && p.call != nil {
		m.answered(ctx, token, Refuse(p.call.Request, p.call.Key, code), nil)
		return
	}
	m.answered(ctx, token, nil, &message.ListOffsetsReply{Reason: code, Offset: kafka.NoOffset})
}

// answered passes a reply on to the sender of the request: a response, or the end offset of a partition.
func (m *manager) answered(ctx actor.Context, token uint64, r kmsg.Response, end *message.ListOffsetsReply) {
	p := m.pending[token]
	if p == nil {
		return
	}
	delete(m.pending, token)
	switch {
	case p.peer != 0:
		out := &message.PeerShare{Token: p.token, Answer: true}
		if r != nil {
			out.API, out.Version, out.Body = r.Key(), r.GetVersion(), r.AppendTo(nil)
		} else {
			out.Offset, out.Reason = int64(end.Offset), end.Reason
		}
		if link := m.node.Link(p.peer); link != nil {
			ctx.Send(link, out)
		}
	case r != nil:
		p.to.Send(ctx, &message.ShareReply{Answered: message.Answered{Token: p.to.Token}, Response: r})
	default:
		out := *end
		out.Answered = message.Answered{Token: p.to.Token}
		p.to.Send(ctx, &out)
	}
}

// coordinator returns the Raft group of the partition of __share_group_state that holds a key, and its
// shard if this node leads it. ok is false if the topic does not exist.
func (m *manager) coordinator(k message.ShareKey) (g wal.GroupID, s *actor.PID, ok bool) {
	t := m.node.View.Image().Topics[TopicName]
	if t == nil || len(t.Partitions) == 0 {
		return 0, nil, false
	}
	p := t.Partitions[PartitionFor(k, len(t.Partitions))]
	return p.Group, m.shards.Of(p.Index), true
}

func (m *manager) call(ctx actor.Context, c *message.ShareCall) {
	g, s, ok := m.coordinator(c.Key)
	switch {
	case s != nil:
		ctx.Send(s, c)
	case !ok && c.Anywhere:
		ctx.Send(m.node.Broker(), &message.EnsureTopic{Name: TopicName, Internal: true})
		reply(ctx, c, Refuse(c.Request, c.Key, kerror.CoordinatorNotAvailable))
	case c.Anywhere:
		p := &pending{call: c, to: c.ReplyTo}
		key := c.Key
		m.ask(ctx, g, p, &message.PeerShare{Key: &key, API: c.Request.Key(), Version: c.Request.GetVersion(), Body: c.Request.AppendTo(nil)})
	default:
		reply(ctx, c, Refuse(c.Request, c.Key, kerror.NotCoordinator))
	}
}

// ask sends a request to the node that leads a partition.
func (m *manager) ask(ctx actor.Context, g wal.GroupID, p *pending, q *message.PeerShare) {
	q.Token = m.await(ctx, p)
	if n := m.node.View.Image().Nodes[m.node.View.Leader(g).Leader]; n != nil && n.ID != m.node.View.NodeID && len(m.pending) < maxPending {
		if link := m.node.Link(n.Replica); link != nil {
			p.asked = n.Replica.Registration()
			ctx.Send(link, q)
			return
		}
	}
	m.fail(ctx, q.Token, kerror.CoordinatorNotAvailable)
}

// end asks the leader of a partition for its end offset.
func (m *manager) end(ctx actor.Context, e *message.ShareEnd) {
	p := &pending{to: e.ReplyTo}
	if m.node.View.Leader(e.Log).Leader == m.node.View.NodeID {
		m.endHere(ctx, e.Log, p)
		return
	}
	m.ask(ctx, e.Log, p, &message.PeerShare{End: e.Log})
}

func (m *manager) endHere(ctx actor.Context, g wal.GroupID, p *pending) {
	token := m.await(ctx, p)
	if pid := m.node.View.Replica(g); pid != nil {
		ctx.Send(pid, &message.ListOffsets{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: token}, Timestamp: -1, LeaderEpoch: kafka.NoLeaderEpoch})
		return
	}
	m.fail(ctx, token, kerror.NotLeaderOrFollower)
}

// peer handles a request of another node, or its reply to a request of this one. Messages that cannot be
// decoded are ignored, as if they had been lost.
func (m *manager) peer(ctx actor.Context, q *message.PeerShare) {
	switch {
	case q.DeadLetters != 0:
		ctx.Send(m.writer(ctx), q)
	case q.Resume != nil:
		m.resume(ctx, *q.Resume, false)
	case q.Answer && q.Body != nil:
		r := kmsg.ResponseForKey(q.API)
		if p := m.pending[q.Token]; p == nil || p.peer != 0 || p.call == nil || p.call.Request.Key() != q.API || r == nil {
			return
		}
		r.SetVersion(q.Version)
		if r.ReadFrom(q.Body) == nil {
			m.answered(ctx, q.Token, r, nil)
		}
	case q.Answer:
		if p := m.pending[q.Token]; p != nil && p.peer == 0 && p.call == nil {
			m.answered(ctx, q.Token, nil, &message.ListOffsetsReply{Offset: kafka.Offset(q.Offset), Reason: q.Reason})
		}
	case len(m.pending) >= maxPending:
	case q.Key != nil:
		m.peerCall(ctx, q)
	case q.End != 0:
		m.endHere(ctx, q.End, &pending{peer: q.From, token: q.Token})
	}
}

func (m *manager) peerCall(ctx actor.Context, q *message.PeerShare) {
	req := kmsg.RequestForKey(q.API)
	if req == nil || !served(req) {
		return
	}
	req.SetVersion(q.Version)
	if req.ReadFrom(q.Body) != nil || !about(req, *q.Key) {
		return
	}
	c := &message.ShareCall{Key: *q.Key, Request: req}
	c.ReplyTo = message.ReplyTo{PID: ctx.Self(), Token: m.await(ctx, &pending{call: c, peer: q.From, token: q.Token})}
	m.call(ctx, c)
}

// served reports whether the share coordinator handles a request.
func served(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.InitializeShareGroupStateRequest, *kmsg.ReadShareGroupStateRequest, *kmsg.WriteShareGroupStateRequest, *kmsg.DeleteShareGroupStateRequest,
		*kmsg.ReadShareGroupStateSummaryRequest:
		return true
	}
	return false
}

// about reports whether a request is about this share-partition only.
func about(req kmsg.Request, k message.ShareKey) bool {
	n := 0
	same := true
	Each(req, func(x message.ShareKey, _ kmsg.Request) {
		n++
		same = x == k
	})
	return n == 1 && same
}
