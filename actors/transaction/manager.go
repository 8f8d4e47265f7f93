package transaction

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/coordinator"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TopicName is the internal topic that stores transactions.
const TopicName = "__transaction_state"

// PartitionFor returns the partition of __transaction_state that stores a transactional id. The hash is
// the same as for groups.
func PartitionFor(id string, partitions int) kafka.PartitionIndex {
	return group.PartitionFor(id, partitions)
}

// maxPending limits the unanswered requests to and from other nodes.
const maxPending = 100_000

// manager routes requests to the shard of the transactional id, and verifications and markers to the node
// that leads the partition in question.
type manager struct {
	node    *actors.Node
	shards  *coordinator.Shards
	pending map[uint64]*pending
	lists   map[uint64]*listing
	token   uint64
	sweeps  bool
}

// pending is a request whose reply comes to the manager, which passes it on to the local actor or the
// peer that asked.
type pending struct {
	to       message.ReplyTo      // the local actor that asked
	verify   bool                 // to asked for a verification, not for a marker
	peer     wal.ReplicaID        // the peer that asked, 0 if a local actor did
	token    uint64               // of the peer's request
	asked    wal.ReplicaID        // the peer that must reply, 0 if it is this node
	ends     *message.WriteMarker // the marker that this node appends
	deadline time.Time            // of requests to peers; zero: the reply is certain to come
}

// listing collects the replies of all shards to one ListTransactions.
type listing struct {
	call    *message.TxnCall
	missing int
	out     *kmsg.ListTransactionsResponse
}

type sweep struct{}

// NewManager returns the function that creates a node's transaction manager, which is to be spawned with
// KindTransaction as Node.Transactions.
func NewManager(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		return &manager{node: node, shards: coordinator.NewShards(node, actors.KindTransaction, newShard), pending: map[uint64]*pending{}, lists: map[uint64]*listing{},
			token: coordinator.FirstToken(node)}
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	switch msg := ctx.Message().(type) {
	case *message.TxnCall:
		m.call(ctx, msg)
	case *message.TxnReply:
		m.listed(ctx, msg)
	case *message.CoordinatorElected:
		m.shards.Elected(ctx, msg)
	case *message.VerifyTransaction:
		m.verify(ctx, msg)
	case *message.VerifyTransactionReply:
		m.answered(ctx, msg.Token, msg.Reason)
	case *message.WriteMarker:
		m.marker(ctx, msg)
	case *message.AppendBatchReply:
		if p := m.pending[msg.Token]; p != nil && p.ends != nil && msg.Reason == kerror.None {
			m.ended(ctx, p.ends, msg.BaseOffset)
		}
		m.answered(ctx, msg.Token, msg.Reason)
	case *message.PeerTransaction:
		m.peer(ctx, msg)
	case *message.HoldDecisions:
		m.hold(ctx, msg)
	case *message.PeerChanged:
		m.peerChanged(ctx, msg)
	case *sweep:
		m.sweep(ctx)
	}
}

func (m *manager) call(ctx actor.Context, c *message.TxnCall) {
	if _, ok := c.Request.(*kmsg.ListTransactionsRequest); ok {
		m.list(ctx, c)
		return
	}
	if topic := m.node.View.Image().Topics[TopicName]; topic != nil && len(topic.Partitions) > 0 {
		if s := m.shards.Of(PartitionFor(c.ID, len(topic.Partitions))); s != nil {
			ctx.Send(s, c)
			return
		}
	}
	c.Send(ctx, &message.TxnReply{Answered: message.Answered{Token: c.Token}, Response: Refuse(c.Request, kerror.NotCoordinator)})
}

func (m *manager) list(ctx actor.Context, c *message.TxnCall) {
	out := Refuse(c.Request, kerror.None).(*kmsg.ListTransactionsResponse)
	m.token++
	shards := m.shards.All()
	m.lists[m.token] = &listing{call: c, missing: len(shards), out: out}
	for _, s := range shards {
		ctx.Send(s, &message.TxnCall{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: m.token}, Request: c.Request})
	}
	m.endList(ctx, m.token)
}

func (m *manager) listed(ctx actor.Context, r *message.TxnReply) {
	l := m.lists[r.Token]
	if l == nil {
		return
	}
	part := r.Response.(*kmsg.ListTransactionsResponse)
	l.out.ErrorCode = max(l.out.ErrorCode, part.ErrorCode)
	l.out.TransactionStates = append(l.out.TransactionStates, part.TransactionStates...)
	l.missing--
	m.endList(ctx, r.Token)
}

func (m *manager) endList(ctx actor.Context, token uint64) {
	l := m.lists[token]
	if l.missing > 0 {
		return
	}
	delete(m.lists, token)
	if l.out.ErrorCode != 0 {
		l.out.TransactionStates = nil
	}
	l.call.Send(ctx, &message.TxnReply{Answered: message.Answered{Token: l.call.Token}, Response: l.out})
}

// await registers a request whose reply comes to the manager, and returns its token.
func (m *manager) await(ctx actor.Context, p *pending) (token uint64) {
	m.token++
	m.pending[m.token] = p
	if !p.deadline.IsZero() && !m.sweeps {
		m.sweeps = true
		root, self := ctx.ActorSystem().Root, ctx.Self()
		m.node.Env.Clock.After(time.Second, func() { root.Send(self, &sweep{}) })
	}
	return m.token
}

// sweep ends requests to peers that have timed out.
func (m *manager) sweep(ctx actor.Context) {
	m.sweeps = false
	now, left := m.node.Env.Clock.Now(), false
	for _, token := range slices.Sorted(maps.Keys(m.pending)) {
		p := m.pending[token]
		switch {
		case p.deadline.IsZero():
		case now.After(p.deadline):
			m.answered(ctx, token, kerror.RequestTimedOut)
		default:
			left = true
		}
	}
	if left {
		m.sweeps = true
		root, self := ctx.ActorSystem().Root, ctx.Self()
		m.node.Env.Clock.After(time.Second, func() { root.Send(self, &sweep{}) })
	}
}

// peerChanged ends all requests to a peer that is gone. They will be tried again, and another node will
// soon lead.
func (m *manager) peerChanged(ctx actor.Context, c *message.PeerChanged) {
	if c.Up {
		return
	}
	for _, token := range slices.Sorted(maps.Keys(m.pending)) {
		if p := m.pending[token]; p.asked == c.Replica {
			m.answered(ctx, token, kerror.CoordinatorNotAvailable)
		}
	}
}

// answered passes a reply on to the actor or peer that asked.
func (m *manager) answered(ctx actor.Context, token uint64, code kerror.Code) {
	p := m.pending[token]
	if p == nil {
		return
	}
	delete(m.pending, token)
	switch {
	case p.peer != 0:
		if link := m.node.Link(p.peer); link != nil {
			ctx.Send(link, &message.PeerTransaction{Token: p.token, Answer: true, Reason: code})
		}
	case p.verify:
		p.to.Send(ctx, &message.VerifyTransactionReply{Answered: message.Answered{Token: p.to.Token}, Reason: code})
	default:
		p.to.Send(ctx, &message.WriteMarkerReply{Answered: message.Answered{Token: p.to.Token}, Reason: code})
	}
}

// ended tells the group manager the outcome of a transaction if the marker is in a partition that stores
// group offsets.
func (m *manager) ended(ctx actor.Context, w *message.WriteMarker, at kafka.Offset) {
	if ref, ok := m.node.View.Image().ByGroup[w.Group]; ok && ref.Topic.Name == group.TopicName {
		ctx.Send(m.node.Groups, &message.TransactionEnded{Partition: ref.Partition.Index, Producer: w.Producer, Commit: w.Commit, Offset: at})
	}
}

// verify passes a verification on to the coordinator of the transactional id.
func (m *manager) verify(ctx actor.Context, v *message.VerifyTransaction) {
	p := &pending{to: v.ReplyTo, verify: true}
	topic := m.node.View.Image().Topics[TopicName]
	if topic == nil || len(topic.Partitions) == 0 {
		m.answered(ctx, m.await(ctx, p), kerror.CoordinatorNotAvailable)
		return
	}
	m.route(ctx, topic.Partitions[PartitionFor(v.ID, len(topic.Partitions))].Group, p, &message.PeerTransaction{Verify: v}, func() { m.verifyHere(ctx, v, p) })
}

func (m *manager) verifyHere(ctx actor.Context, v *message.VerifyTransaction, p *pending) {
	topic := m.node.View.Image().Topics[TopicName]
	token := m.await(ctx, p)
	if topic != nil && len(topic.Partitions) > 0 {
		if s := m.shards.Of(PartitionFor(v.ID, len(topic.Partitions))); s != nil {
			q := *v
			q.ReplyTo = message.ReplyTo{PID: ctx.Self(), Token: token}
			ctx.Send(s, &q)
			return
		}
	}
	m.answered(ctx, token, kerror.NotCoordinator)
}

// marker has a marker written by the leader of its partition.
func (m *manager) marker(ctx actor.Context, w *message.WriteMarker) {
	p := &pending{to: w.ReplyTo}
	if w.Local {
		m.markerHere(ctx, w, p)
		return
	}
	m.route(ctx, w.Group, p, &message.PeerTransaction{Marker: w}, func() { m.markerHere(ctx, w, p) })
}

func (m *manager) markerHere(ctx actor.Context, w *message.WriteMarker, p *pending) {
	p.ends = w
	token := m.await(ctx, p)
	pid := m.node.View.Replica(w.Group)
	if pid == nil {
		m.answered(ctx, token, kerror.NotLeaderOrFollower)
		return
	}
	at := cmp.Or(w.Time, kafka.Timestamp(m.node.Stamp().UnixMilli()))
	raw := batch.BuildMarker(batch.Producer{ID: w.Producer, Epoch: w.Epoch}, batch.Marker{Commit: w.Commit, CoordinatorEpoch: w.CoordinatorEpoch}, at)
	h, _ := batch.ParseHeader(raw)
	ctx.Send(pid, &message.AppendBatch{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: token}, Raw: raw, Header: h, Acks: -1, LeaderEpoch: kafka.NoLeaderEpoch,
		Coordinator: true, MarkerVersion: w.Version, Repeats: w.Repeats})
}

// route calls here if this node leads a partition's Raft group. Otherwise it sends the request to the
// leader.
func (m *manager) route(ctx actor.Context, g wal.GroupID, p *pending, ask *message.PeerTransaction, here func()) {
	leader := m.node.View.Leader(g).Leader
	if leader == m.node.View.NodeID {
		here()
		return
	}
	p.deadline = m.node.Env.Clock.Now().Add(message.TransactionWait)
	ask.Token = m.await(ctx, p)
	if n := m.node.View.Image().Nodes[leader]; n != nil && len(m.pending) < maxPending {
		if link := m.node.Link(n.Replica); link != nil {
			p.asked = n.Replica.Registration()
			ctx.Send(link, ask)
			return
		}
	}
	code := kerror.NotLeaderOrFollower
	if p.verify {
		// The replica that asks would take NotLeaderOrFollower for a statement about its own partition.
		code = kerror.CoordinatorNotAvailable
	}
	m.answered(ctx, ask.Token, code)
}

// peer handles a request of another node, or its reply to one of ours.
func (m *manager) peer(ctx actor.Context, q *message.PeerTransaction) {
	from := &pending{peer: q.From, token: q.Token}
	switch {
	case q.Answer:
		if p := m.pending[q.Token]; p != nil && !p.deadline.IsZero() {
			m.answered(ctx, q.Token, q.Reason)
		}
	case len(m.pending) >= maxPending:
	case q.Verify != nil:
		m.verifyHere(ctx, q.Verify, from)
	case q.Marker != nil:
		m.markerHere(ctx, q.Marker, from)
	}
}
