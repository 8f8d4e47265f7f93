package transaction

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/coordinator"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	markerRetry = 100 * time.Millisecond
	// markerPatience is the time after which a marker is requested again if there was no reply. It is longer
	// than the manager waits for a peer.
	markerPatience = 2 * message.TransactionWait
	// markerPause is how long no markers are sent to a partition that has too few in-sync replicas.
	markerPause = 2 * time.Second
	maxCalls    = 100_000 // requests that may wait at a time
)

// shard coordinates the transactional ids of one partition of __transaction_state in one leader epoch.
type shard struct {
	node   *actors.Node
	log    *coordinator.Log
	loader coordinator.Loader

	resigned bool
	machines map[string]*machine // the ids that are not in idle
	idle     coordinator.IdleTable
	origin   time.Time // see millis
	packAt   int       // while loading: the number of machines at which the idle ones are packed
	removal  removal
	ending   map[string]*machine // the few with missing markers
	appends  map[*machine]bool
	ids      *ask.Box // the requests for producer ids
	idCalls  int
	sent     map[sentMarker]sending        // markers under way
	progress map[sentMarker]markerProgress // see nextTarget
	reads    coordinator.Reads
	retries  ask.Handle             // sends the missing markers again
	short    map[part]time.Duration // partitions with too few in-sync replicas, and until when they get no markers
	// doubted are markers for partitions that this node does not know: they were deleted, or the node is
	// behind. asked is the request to the metadata replica that finds out.
	doubted map[sentMarker]bool
	asked   ask.Handle
	hold    *hold // nil unless a restore point is being cut
}

func newShard(node *actors.Node, e *message.CoordinatorElected) func() actor.Actor {
	return func() actor.Actor {
		log := coordinator.NewLog(node, TopicName, e)
		s := &shard{node: node, log: log, ids: log.Box.Scope(), origin: log.Now(),
			idle: coordinator.NewIdleTable(&node.Usage.TransactionalIDs, 0)}
		s.reads = coordinator.NewReads(log, s.deposed)
		s.loader = coordinator.NewLoader(log, "transactions", s)
		return s
	}
}

// Receive implements actor.Actor.
func (s *shard) Receive(ctx actor.Context) {
	if s.loader.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.loader.Load()
		s.planTick(ctx)
	case *message.TxnCall:
		s.call(ctx, m)
	case *message.VerifyTransaction:
		s.verify(ctx, m)
	case *message.HoldDecisions:
		s.holdDecisions(ctx, m)
	case *message.CountExpiring:
		s.countExpiring(ctx, m)
	case *coordinator.Resign:
		s.stop(kerror.NotCoordinator, ctx)
		s.resigned = true
		ctx.Poison(ctx.Self())
	}
}

func (s *shard) limits() limits {
	expiry := s.node.Expiry()
	c, im := &s.node.Config().Transactions, s.node.View.Image()
	return limits{maxTimeout: c.MaxTimeout, expiration: c.Expiration, memory: memory{s.node},
		version: im.Level(cluster.TransactionVersion), firstProducer: im.FirstProducer(), expiry: expiry}
}

func (s *shard) ordered() []string { return slices.Sorted(maps.Keys(s.machines)) }

func (s *shard) unavailable() kerror.Code {
	switch {
	case s.resigned:
		return kerror.NotCoordinator
	case !s.loader.Loaded(), s.reads.Len()+s.idCalls >= maxCalls:
		return kerror.CoordinatorLoadInProgress
	}
	return kerror.None
}

func (s *shard) answer(ctx actor.Context, c *message.TxnCall, r kmsg.Response) {
	c.Send(ctx, &message.TxnReply{Answered: message.Answered{Token: c.Token}, Response: r})
}

// fail refuses a request that got no producer id. If it is the abort of a transaction that has timed out,
// the next tick tries again.
func (s *shard) fail(ctx actor.Context, c *call, code kerror.Code) {
	if c.Request != nil {
		s.answer(ctx, &c.TxnCall, Refuse(c.Request, code))
	}
}

func (s *shard) call(ctx actor.Context, c *message.TxnCall) {
	if code := s.unavailable(); code != kerror.None {
		s.answer(ctx, c, Refuse(c.Request, code))
		return
	}
	switch req := c.Request.(type) {
	case *kmsg.DescribeTransactionsRequest:
		s.read(func() { s.answer(ctx, c, s.describe(req)) }, func(code kerror.Code) { s.answer(ctx, c, Refuse(req, code)) })
	case *kmsg.ListTransactionsRequest:
		s.read(func() { s.answer(ctx, c, s.list(req)) }, func(code kerror.Code) { s.answer(ctx, c, Refuse(req, code)) })
	default:
		s.handle(ctx, &call{*c, s.given(c.Request)})
	}
}

// given returns the initial call.fresh of a request.
func (s *shard) given(r kmsg.Request) kafka.ProducerID {
	if req, ok := r.(*kmsg.AddOffsetsToTxnRequest); ok {
		if t := s.node.View.Image().Topics[group.TopicName]; t != nil {
			return kafka.ProducerID(group.PartitionFor(req.Group, len(t.Partitions)))
		}
	}
	return -1
}

func (s *shard) handle(ctx actor.Context, c *call) {
	m := s.wake(c.ID)
	if m == nil {
		m = newMachine(c.ID, s.limits)
		s.machines[c.ID] = m
	}
	m.handle(s.log.Now(), c)
	s.carryOutOfMemory(ctx, m)
}

// carryOutOfMemory is carryOut for an input that may have been answered without a write. A node that no
// longer leads may not know it yet, and its state may be outdated. Such replies therefore wait for a read
// barrier.
func (s *shard) carryOutOfMemory(ctx actor.Context, m *machine) {
	if m.out.append == nil {
		for _, r := range m.out.replies {
			s.read(func() { r.to.Send(ctx, r.m) }, func(code kerror.Code) { r.to.Send(ctx, r.refused(code)) })
		}
		m.out.replies = nil
	}
	s.carryOut(ctx, m)
}

// carryOut does what a machine's outbox says.
func (s *shard) carryOut(ctx actor.Context, m *machine) {
	out := m.drain()
	s.count(m)
	if out.append != nil && !s.hold.defers(m, out.append) {
		s.append(ctx, m, out.append)
	}
	if out.needID != nil {
		s.allocate(ctx, out.needID)
	}
	for _, r := range out.replies {
		r.to.Send(ctx, r.m)
	}
	if out.markers {
		s.sendMarkers(ctx, m)
	}
	if m.cur == nil && !m.writing && out.needID == nil {
		delete(s.machines, m.id)
		s.release(m)
	} else if m.idle() {
		s.pack(m)
	}
}

func (s *shard) append(ctx actor.Context, m *machine, r *record) {
	b := batch.NewBuilder(batch.Params{})
	b.Add(kafka.Timestamp(s.log.Now().UnixMilli()), r.key, r.value)
	s.appends[m] = true
	s.log.Append(b, func(r *message.AppendBatchReply) {
		s.appended(ctx, m, r)
		s.confirmHold(ctx)
		s.removeMore(ctx)
	})
}

func (s *shard) appended(ctx actor.Context, m *machine, r *message.AppendBatchReply) {
	delete(s.appends, m)
	switch r.Reason {
	case kerror.None, kerror.NotEnoughReplicas, kerror.KafkaStorageError, kerror.MessageTooLarge:
	default: // the record may be in the log or not
		s.log.ReportUnknownAppend(r.Reason)
		s.stop(coordinator.WriteError(r.Reason), ctx)
		s.loader.Load()
		return
	}
	m.appended(s.log.Now(), r.Reason)
	s.carryOut(ctx, m)
}

// allocate gets a producer id for a call.
func (s *shard) allocate(ctx actor.Context, c *call) {
	s.idCalls++
	build := func(to message.ReplyTo) *message.AllocateProducerID { return &message.AllocateProducerID{ReplyTo: to} }
	ask.For(s.ids, s.node.ProducerIDs, ask.NoDeadline, build, func(r *message.AllocateProducerIDReply, err error) {
		s.idCalls--
		if err == nil {
			s.allocated(ctx, c, r)
			return
		}
		code := kerror.CoordinatorNotAvailable
		errors.As(err, &code) // see stop
		s.fail(ctx, c, code)
	})
}

func (s *shard) allocated(ctx actor.Context, c *call, r *message.AllocateProducerIDReply) {
	if r.Reason != kerror.None {
		s.fail(ctx, c, r.Reason)
		if m := s.machines[c.ID]; m != nil {
			s.carryOut(ctx, m)
		}
		return
	}
	c.fresh = r.ID
	s.handle(ctx, c)
}

// sendMarkers requests the missing markers of a transaction from the leaders of its partitions. Requests
// without a reply are repeated: a local replica may have been removed just before the request reached it.
func (s *shard) sendMarkers(ctx actor.Context, m *machine) {
	s.ending[m.id] = m
	im, now := s.node.View.Image(), s.node.Env.Clock.Monotonic()
	for _, p := range m.unmarked() {
		x := sentMarker{m, p}
		way, known := s.sent[x]
		if known && now-way.at < markerPatience || now < s.short[p] {
			continue
		}
		target, found := s.nextTarget(im, x)
		if !found {
			s.doubt(ctx, x)
			continue
		}
		s.evictIfBlocking(im.ByGroup[target].Topic, x, now)
		if known && target != way.target { // a late reply must not count for another log
			way.Cancel()
			known = false
		}
		w := &message.WriteMarker{ReplyTo: way.to, Group: target,
			Producer: m.cur.producer, Epoch: m.cur.epoch, CoordinatorEpoch: int32(s.log.Epoch), Version: int8(m.cur.version), Commit: m.cur.state == prepareCommit}
		m.identify(w)
		if known {
			// A repeated request keeps its token, so that the first reply counts however slow the partition is, and
			// none can be taken for one to the next transaction.
			ctx.Send(s.node.Transactions, w)
		} else {
			build := func(to message.ReplyTo) *message.WriteMarker {
				w.ReplyTo = to
				return w
			}
			way.Handle = ask.For(s.log.Scope, s.node.Transactions, ask.NoDeadline, build,
				func(r *message.WriteMarkerReply, _ error) { s.marked(ctx, x, r) })
		}
		s.sent[x] = sending{way.Handle, w.ReplyTo, now, target}
	}
}

// doubt handles a marker for a partition that this node does not know. If the partition was deleted, it
// needs no marker. If the node is behind, it does. The metadata replica is asked which is the case.
func (s *shard) doubt(ctx actor.Context, x sentMarker) {
	if s.asked.Pending() {
		s.retry(ctx) // the request under way does not cover this partition
		return
	}
	if s.doubted == nil {
		s.doubted = map[sentMarker]bool{}
		s.log.Scope.After(markerRetry, func() { // one request for all markers in doubt
			s.asked = s.log.CatchUp(func(caught bool) { s.deleted(ctx, caught) })
		})
	}
	s.doubted[x] = true
}

// deleted handles the reply of the metadata replica. Partitions that were certainly deleted need no
// marker.
func (s *shard) deleted(ctx actor.Context, caught bool) {
	doubted, im := s.doubted, s.node.View.Image()
	s.doubted = nil
	if !caught {
		s.retry(ctx)
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.ending)) {
		m := s.ending[id]
		for _, p := range m.unmarked() {
			x := sentMarker{m, p}
			if _, found := s.nextTarget(im, x); doubted[x] && !found {
				delete(s.progress, x)
				s.sent[x].Cancel() // may be under way since before the deletion
				delete(s.sent, x)
				m.marked(s.log.Now(), p)
				s.carryOut(ctx, m)
			}
		}
	}
	s.sendAll(ctx)
}

// retry sends the missing markers again after markerRetry.
func (s *shard) retry(ctx actor.Context) {
	if !s.retries.Pending() {
		s.retries = s.log.Scope.After(markerRetry, func() { s.sendAll(ctx) })
	}
}

func (s *shard) marked(ctx actor.Context, x sentMarker, r *message.WriteMarkerReply) {
	target := s.sent[x].target
	delete(s.sent, x)
	switch r.Reason {
	case kerror.None, kerror.InvalidProducerEpoch:
		// InvalidProducerEpoch means that the next transaction has begun there, so this one has ended.
		delete(s.short, x.at)
		last := s.wrote(x, target)
		if !last {
			s.sendMarkers(ctx, x.m)
			return
		}
		delete(s.progress, x)
		x.m.marked(s.log.Now(), x.at)
		s.carryOut(ctx, x.m)
	case kerror.TransactionCoordinatorFenced: // this node no longer leads, and will be told so
	case kerror.NotEnoughReplicas, kerror.NotEnoughReplicasAfterAppend:
		s.tooFew(ctx, x.at)
	default:
		s.retry(ctx)
	}
}

// tooFew handles a partition with too few in-sync replicas. Since that may last, the partition gets no
// markers for a while. The reason why transactions do not end is logged once.
func (s *shard) tooFew(ctx actor.Context, p part) {
	now := s.node.Env.Clock.Monotonic()
	until, said := s.short[p]
	if now < until {
		return // already handled for another transaction
	}
	if !said {
		s.log.Logger.Warn("cannot complete transactions: not enough in-sync replicas to write markers",
			"topic", p.topic, "partition", p.index)
	}
	s.short[p] = now + markerPause
	s.log.Scope.After(markerPause, func() { s.sendAll(ctx) })
}

// sendAll sends all missing markers that are not under way.
func (s *shard) sendAll(ctx actor.Context) {
	if !s.loader.Loaded() {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.ending)) {
		if m := s.ending[id]; len(m.missing) > 0 {
			s.sendMarkers(ctx, m)
		} else {
			delete(s.ending, id)
		}
	}
}

func (s *shard) planTick(ctx actor.Context) {
	s.log.Box.After(s.node.Config().Transactions.AbortCheck, func() { s.tick(ctx) })
}

// tick calls tick on the machines that may have something to do, and removes idle ids.
func (s *shard) tick(ctx actor.Context) {
	s.planTick(ctx)
	if !s.loader.Loaded() {
		return
	}
	now := s.log.Now()
	var ids []string
	for id, m := range s.machines {
		if m.due() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		m := s.machines[id]
		m.tick(now)
		s.carryOut(ctx, m)
	}
	s.sendAll(ctx)
	s.planRemoval()
	s.removeMore(ctx)
}

// verify handles a question whether a partition is part of a transaction or, if v.Add is set, adds the
// partition. Replies from memory wait for a read barrier.
func (s *shard) verify(ctx actor.Context, v *message.VerifyTransaction) {
	refuse := func(code kerror.Code) {
		v.Send(ctx, &message.VerifyTransactionReply{Answered: message.Answered{Token: v.Token}, Reason: code})
	}
	if code := s.unavailable(); code != kerror.None {
		refuse(code)
		return
	}
	if !v.Add {
		s.read(func() {
			code := kerror.InvalidProducerIDMapping
			if m := s.peek(v.ID); m != nil {
				code = m.verify(v.Producer, v.Epoch, part{v.Topic, int32(v.Index)})
			}
			refuse(code)
		}, refuse)
		return
	}
	m := s.wake(v.ID)
	if m == nil {
		s.read(func() { refuse(kerror.InvalidProducerIDMapping) }, refuse)
		return
	}
	m.now = s.log.Now()
	m.addLate(v)
	s.carryOutOfMemory(ctx, m)
}

// read calls then after a read barrier, or refuse if this node no longer leads.
func (s *shard) read(then func(), refuse func(kerror.Code)) {
	s.reads.Add(func(code kerror.Code) {
		if code != kerror.None {
			refuse(code)
			return
		}
		then()
	})
}

func (s *shard) deposed() {
	s.stop(kerror.NotCoordinator, s.log.Box.Context())
	s.loader.Load()
}

// stop answers everything that is under way, and clears the state.
func (s *shard) stop(code kerror.Code, ctx actor.Context) {
	s.loader.Stop()
	s.dropHold(ctx, code)
	for _, id := range s.ordered() {
		m := s.machines[id]
		m.resign(code)
		s.release(m)
		for _, r := range m.drain().replies {
			r.to.Send(ctx, r.m)
		}
	}
	s.idle.Clear()
	s.removal = removal{}
	s.ids.Abort(code)
	// Reads change nothing, so clients may retry them, here or at another node.
	s.reads.Fail(kerror.CoordinatorLoadInProgress)
	s.machines, s.ending, s.appends, s.sent, s.doubted = nil, nil, nil, nil, nil
}
