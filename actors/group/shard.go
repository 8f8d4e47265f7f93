package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/coordinator"
	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// housekeepEvery is how often a shard forgets producers that have gone silent, and makes room.
const housekeepEvery = 15 * time.Second

// initializeRetry is how long the share coordinator has to create the state of a share-partition before it
// is asked again.
const initializeRetry = 30 * time.Second

// phase is the stage of a shard's life. It loads, and is then active. If the outcome of an append is
// unknown, it drains and loads again. In the end it is resigned.
type phase uint8

const (
	draining phase = iota // waits for its groups to stop before it loads
	loading
	active
	resigned // waits for its groups to stop before it stops itself
)

// shard coordinates the groups of one partition in one leader epoch.
type shard struct {
	node   *actors.Node
	log    *coordinator.Log
	loader coordinator.Loader
	lag    *actor.PID // the lag monitor; nil: none

	phase     phase
	groups    map[string]*entry     // those with an actor, while active
	idle      coordinator.IdleTable // the others
	origin    time.Time             // monotonic times of idle groups count from here
	cleanups  cleanups
	replayed  replayed // while loading
	txns      map[kafka.ProducerID]*mentioned
	ended     []endedTxn               // markers that were reported while loading
	forgotten []*message.TopicsDeleted // topics that were deleted while loading
	held      budget.Holdings          // the memory of txns in the node's usage
	drains    uint64
}

// entry is what the shard knows of a group without asking its actor.
type entry struct {
	pid          *actor.PID
	exists       bool // false: it was created to answer a call, and may still be empty
	state        string
	kind         string // classic, consumer, share or streams
	protocolType string
	idleSince    int64
	sent         uint64 // messages; see idle.go
}

// source says where the state of a group's new actor comes from.
type source uint8

const (
	fromNothing source = iota
	fromLog
	fromIdle
)

func newShard(node *actors.Node, e *message.CoordinatorElected, lag *actor.PID) func() actor.Actor {
	return func() actor.Actor {
		s := &shard{node: node, lag: lag, log: coordinator.NewLog(node, TopicName, e),
			groups: map[string]*entry{}, txns: map[kafka.ProducerID]*mentioned{},
			idle: coordinator.NewIdleTable(&node.Usage.Groups, idleBytes), origin: node.Env.Clock.Now()}
		s.loader = coordinator.NewLoader(s.log, "groups", s)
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
		s.load()
	case *message.GroupCall:
		s.call(ctx, m)
	case *groupChanged:
		s.changed(m)
	case *groupGone:
		s.gone(ctx, m)
	case *groupIdle:
		s.offered(ctx, m)
	case *message.CountExpiring:
		s.countExpiring(ctx, m)
	case *groupLost:
		s.lost(ctx, m)
	case *message.TransactionEnded:
		s.transactionEnded(m, func(id string) {
			if e := s.groups[id]; e != nil {
				e.send(ctx, m)
			}
		})
	case *message.TopicsDeleted:
		s.topicsDeleted(ctx, m)
	case *coordinator.Resign:
		s.resign(ctx)
	case *actor.Terminated:
		s.terminated(ctx)
	case *childrenGone:
		s.childrenGone(ctx, m)
	}
}

// housekeep runs every housekeepEvery while the shard is active.
func (s *shard) housekeep() {
	s.forgetMentioned()
	s.countMentions()
	s.makeRoom(s.log.Box.Context())
	s.wakeGroupsOfGrownTopics(s.log.Box.Context())
}

func (s *shard) now() time.Time { return s.log.Now() }

func (s *shard) limits(id string) limits {
	expiry := s.node.Expiry()
	c := s.node.Config()
	im := s.node.View.Image()
	own := config.GroupOf(im.GroupConfigs[id], c)
	return limits{
		initialDelay: c.GroupInitialRebalanceWait, maxSize: c.GroupMaxSize, retention: c.OffsetsRetention, evictAfter: c.OffsetsEvictAfter,
		retentionCheck: c.OffsetsRetentionCheck, metadataMaxSize: c.OffsetMetadataMaxBytes, topics: catalog{im}, expiry: expiry,
		consumer: consumer.Limits{
			MaxSize: c.Groups.MaxSize, ClassicMaxSize: c.GroupMaxSize, AssignmentInterval: own.AssignmentInterval,
			Heartbeat: own.HeartbeatInterval, Session: own.SessionTimeout, Assignor: c.Groups.Assignors[0],
			Upgrade: c.Groups.Upgrade, Downgrade: c.Groups.Downgrade,
		},
		share: share.Limits{MaxSize: c.Groups.Share.MaxSize, AssignmentInterval: own.Share.AssignmentInterval, Heartbeat: own.Share.HeartbeatInterval,
			Session: own.Share.SessionTimeout, InitializeRetry: initializeRetry},
		streams: streams.Limits{MaxSize: c.Groups.Streams.MaxSize, AssignmentInterval: own.Streams.AssignmentInterval, InitialDelay: own.Streams.InitialDelay,
			Heartbeat: own.Streams.HeartbeatInterval, Session: own.Streams.SessionTimeout, Standbys: own.Streams.Standbys,
			RackTags: own.Streams.RackTags, Descriptions: c.Groups.Streams.Descriptions, TaskOffsets: im.AtLeast(cluster.Level4)},
		renamed: renamedTopics{im}, grown: grownTopics{im}, memory: groupMemory{s.node},
		logOf: func(t kafka.TopicID, p int32) (wal.GroupID, bool) {
			if x := im.ByID[t].Partition(p); x != nil {
				return x.Group, true
			}
			return 0, false
		},
	}
}

func (s *shard) call(ctx actor.Context, c *message.GroupCall) {
	switch s.phase {
	case draining, loading:
		c.ReplyTo.Send(ctx, groupReply(c.Token, refuseLoading(c.Request)))
		return
	case resigned:
		c.ReplyTo.Send(ctx, groupReply(c.Token, refuse(c.Request, kerror.NotCoordinator)))
		return
	}
	if req, ok := c.Request.(*kmsg.ListGroupsRequest); ok {
		c.ReplyTo.Send(ctx, groupReply(c.Token, s.list(req)))
		return
	}
	txn, transactional := c.Request.(*kmsg.TxnOffsetCommitRequest)
	if transactional && !s.admitMention(c.User, kafka.ProducerID(txn.ProducerID), c.Group) {
		c.ReplyTo.Send(ctx, groupReply(c.Token, refuse(txn, kerror.CoordinatorNotAvailable)))
		return
	}
	if queued := s.cleanups.pending[c.Group]; queued != nil {
		queued.evict = false // its consumers may be back
	}
	e := s.wake(ctx, c.Group)
	if e == nil {
		r, create := absentReply(c.Request)
		if !create {
			c.ReplyTo.Send(ctx, groupReply(c.Token, r))
			return
		}
		m := s.newMachine(c.Group)
		m.restore(s.now())
		e = s.spawn(ctx, m, fromNothing)
	}
	if transactional {
		s.note(kafka.ProducerID(txn.ProducerID), c.Group)
		m := s.txns[kafka.ProducerID(txn.ProducerID)]
		m.user = cmp.Or(m.user, c.User)
	}
	e.send(ctx, c)
	s.cleaned(ctx, c.Group)
}

func (s *shard) newMachine(id string) *machine {
	return newMachine(id, uuidFrom(s.node.Env.NewRand()), func() limits { return s.limits(id) })
}

func (s *shard) spawn(ctx actor.Context, m *machine, from source) *entry {
	self, status := ctx.Self(), m.kind().status() // before the group's actor owns the machine
	e := &entry{exists: from != fromNothing, state: status.state, kind: m.kind().name(), protocolType: status.protocolType,
		idleSince: m.idleSince()}
	e.pid = ctx.Spawn(s.node.Runtime.Props(actors.KindGroup, func() actor.Actor {
		a := newGroupActor(s.node, self, s.log.Group, s.log.Epoch, m)
		a.lag = s.lag
		a.origin, a.unpacked = s.origin, from == fromIdle
		return a
	}))
	s.groups[m.id] = e
	return e
}

// ids returns the groups that have an actor, in a fixed order.
func (s *shard) ids() []string { return slices.Sorted(maps.Keys(s.groups)) }

// list answers ListGroups 0-5 for this partition. Version 4 adds the filter by state (KIP-518), 5 by type
// (KIP-848).
func (s *shard) list(req *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	r := refuse(req, kerror.None).(*kmsg.ListGroupsResponse)
	_, withIdle := extension.Idle(&req.UnknownTags)
	now := s.node.Expiry().Now
	add := func(id string, e *entry) {
		if !e.exists || !matches(req.StatesFilter, e.state) || !matches(req.TypesFilter, e.kind) {
			return
		}
		g := kmsg.NewListGroupsResponseGroup()
		g.Group, g.ProtocolType, g.GroupState, g.GroupType = id, e.protocolType, e.state, e.kind
		if withIdle {
			extension.SetIdle(&g.UnknownTags, idleTime(e.idleSince, now))
		}
		r.Groups = append(r.Groups, g)
	}
	for id, e := range s.groups { // the manager sorts them
		add(id, e)
	}
	for x := range s.idle.All() {
		g := summaryOf(x)
		add(x.ID, &entry{exists: true, state: empty.String(), kind: g.kind, protocolType: g.protocolType, idleSince: x.Since})
	}
	return r
}

func (s *shard) changed(c *groupChanged) {
	if e := s.groups[c.ID]; e != nil && e.pid.Equal(c.PID) {
		e.exists, e.state, e.kind, e.protocolType = true, c.State, c.Type, c.ProtocolType
		e.idleSince = c.IdleSince
	}
}

// gone stops a group once it has handled everything that was sent to it. A later call creates a new one.
func (s *shard) gone(ctx actor.Context, g *groupGone) {
	if e := s.groups[g.ID]; e != nil && e.pid.Equal(g.PID) {
		s.retire(ctx, g.ID)
	}
}

// lost loads the partition again: the records of a group's append may or may not be in the log.
func (s *shard) lost(ctx actor.Context, l *groupLost) {
	if s.phase != active {
		return
	}
	s.log.ReportUnknownAppend(l.Reason)
	s.drain(ctx, draining, kerror.CoordinatorLoadInProgress)
}

func (s *shard) resign(ctx actor.Context) {
	if s.phase != resigned {
		s.drain(ctx, resigned, kerror.NotCoordinator)
	}
}

// drain stops all groups, which answer their parked calls with code. childrenGone continues when the last
// one has stopped.
func (s *shard) drain(ctx actor.Context, next phase, code kerror.Code) {
	s.phase = next
	s.loader.Stop()
	s.node.Usage.Groups.Replace(&s.held, nil)
	s.replayed = replayed{}
	s.dropIdle(ctx)
	for _, id := range s.ids() {
		s.groups[id].send(ctx, &resignGroup{Code: code})
		ctx.Poison(s.groups[id].pid)
	}
	s.groups = map[string]*entry{}
	s.terminated(ctx)
}

// terminated continues when the last group has stopped, after the messages that groups had sent before.
func (s *shard) terminated(ctx actor.Context) {
	if (s.phase == draining || s.phase == resigned) && len(ctx.Children()) == 0 {
		s.drains++
		ctx.Send(ctx.Self(), &childrenGone{Generation: s.drains})
	}
}

func (s *shard) childrenGone(ctx actor.Context, m *childrenGone) {
	if m.Generation != s.drains {
		return
	}
	switch s.phase {
	case draining:
		s.load()
	case resigned:
		ctx.Poison(ctx.Self())
	}
}

func (s *shard) topicsDeleted(ctx actor.Context, t *message.TopicsDeleted) {
	if s.phase != active {
		s.forgotten = append(s.forgotten, t)
		return
	}
	for _, id := range s.ids() {
		s.groups[id].send(ctx, t)
	}
	s.forgetIdle(ctx, t.IDs)
}
