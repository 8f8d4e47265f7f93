package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// call is a request that waits for its response. It is answered exactly once (machine.reply).
type call struct {
	message.GroupCall
	answered bool
	reserved int64 // memory that it holds until it is answered
	// late is when the call is answered with COORDINATOR_NOT_AVAILABLE at the latest; zero: it waits for other
	// members.
	late time.Time
}

// limits are the settings that apply to a group, and its view of the cluster, at the time of one input.
type limits struct {
	initialDelay    time.Duration // group.initial.rebalance.delay.ms
	maxSize         int           // group.max.size; 0: none
	retention       time.Duration // offsets.retention.minutes
	retentionCheck  time.Duration // offsets.retention.check.interval.ms
	metadataMaxSize int           // offset.metadata.max.bytes
	expiry          actors.Expiry
	consumer        consumer.Limits
	share           share.Limits
	streams         streams.Limits
	topics          consumer.Topics
	logOf           func(kafka.TopicID, int32) (wal.GroupID, bool) // the Raft group of a partition
}

// reply is a response to be sent.
type reply struct {
	to       message.ReplyTo
	response kmsg.Response
}

// outbox is what an input asks the actor to do.
type outbox struct {
	append  []record   // one batch; answered by machine.appended
	txn     *txnAppend // the transaction of that batch; nil: none
	barrier uint64     // 0, or the number of a read barrier to ask for; answered by machine.barrierPassed
	replies []reply
	offsets []offsetChange       // for the lag monitor
	shares  []*message.ShareCall // answered by machine.shareAnswered
	ends    []*message.ShareEnd  // likewise
	// topics are the internal topics of a streams group that must be created; machine.topicRefused is told of
	// failures.
	topics []message.CreateTopic
}

// machine is the state machine of one group. It has a single owner; see doc.go.
type machine struct {
	id     string
	limits func() limits
	newID  func() string // unique part of a member id
	now    time.Time     // of the input being handled
	out    outbox

	// Persistent: only apply changes these.
	offsets    offsetTable
	stored     *kmsg.GroupMetadataValue // last stored metadata of a classic group; nil: none
	modern     *consumer.Group          // nil: not a consumer group
	shared     *share.Group             // nil: not a share group
	streams    *streams.Group           // nil: not a streams group
	undecided  pendingOffsets           // offsets written in open transactions
	endedSince []endedTxn               // markers that were reported while an append is under way

	// Soft.
	state        state
	previous     state
	since        time.Time // when the state last changed; zero: unknown
	stamp        time.Time // since, as it is stored; only this one outlasts a change of the coordinator
	protocolType string
	protocol     *string
	generation   int32
	leader       string             // member id, "" without members
	members      []*member          // in order of arrival
	byID         map[string]*member // the same
	static       map[string]string  // group.instance.id -> member id
	pending      map[string]time.Time
	unsynced     map[string]bool // members that have not sent SyncGroup in this generation
	newcomers    bool            // somebody joined since the initial rebalance was last delayed
	subscribed   map[string]bool // topics of a consumer group's members; nil: not known
	joinTimer    joinTimer
	syncDeadline time.Time
	expiryAt     time.Time
	closing      bool // the group's tombstones are being written
	converting   bool // a decision is being stored that changes the group's kind
	reporting    bool // changes of offsets go into the outbox
	watch        watch
	sharing      sharing
	streaming    streaming
	flight       recorder
	footprint    footprint
	copies       offsetCopies

	queue     []*op
	inflight  []*op    // operations whose records are being appended
	writing   []record // these records
	barrier   uint64   // number of the newest read barrier
	reads     []*call  // calls that wait for a barrier that is still to be requested
	confirmed []*call  // calls that wait for the barrier that was requested
	parked    []*call  // all calls that wait for the log, with their deadlines
	soonest   time.Time
}

// newMachine returns a group that does not exist yet: Empty, generation 0, nothing stored.
func newMachine(id string, newID func() string, l func() limits) *machine {
	return &machine{
		id: id, limits: l, newID: newID,
		offsets: offsetTable{}, byID: map[string]*member{}, static: map[string]string{}, pending: map[string]time.Time{}, unsynced: map[string]bool{},
	}
}

// apply updates the persistent state with one record. It never fails, is deterministic, and does the same
// on replay as after an append. at is the record's offset.
func (g *machine) apply(f fact, at kafka.Offset) {
	switch {
	case f.Other:
	case f.Consumer != nil:
		g.applyConsumer(f)
	case f.Share != nil:
		g.applyShare(f)
	case f.Streams != nil:
		g.applyStreams(f)
	case f.IsGroup:
		g.stored = f.Stored
	default:
		before := g.offsets.bytes(f.Topic, f.Partition)
		defer func() { g.footprint.offsets += g.offsets.bytes(f.Topic, f.Partition) - before }()
		if f.Offset == nil {
			g.offsets.remove(f.Topic, f.Partition)
			g.undecided.remove(f.Topic, f.Partition) // otherwise the transaction's marker would undo the deletion
			g.offsetApplied(f.Topic, f.Partition)
			return
		}
		c := *f.Offset
		c.at = at
		g.offsets.set(f.Topic, f.Partition, c)
		g.offsetApplied(f.Topic, f.Partition)
	}
}

// vacant reports whether nothing of the group is stored, nobody is in it, and nothing is under way.
func (g *machine) vacant() bool {
	return g.state == empty && g.bare() && len(g.members) == 0 && len(g.pending) == 0 &&
		len(g.queue) == 0 && len(g.inflight) == 0 && len(g.reads) == 0 && len(g.confirmed) == 0 && len(g.sharing.asked) == 0
}

// bare reports whether nothing of the group is stored.
func (g *machine) bare() bool {
	return g.stored == nil && g.modern == nil && g.shared == nil && g.streams == nil && len(g.offsets) == 0 && len(g.undecided) == 0
}

// handle handles one request.
func (g *machine) handle(now time.Time, c *call) {
	g.now, g.flight.cause = now, ""
	g.dispatch(c)
	g.settle()
}

// dispatch passes a request to the handler for this kind of group.
func (g *machine) dispatch(c *call) {
	if r := g.otherThanShare(c.Request); r != nil {
		g.reply(c, r)
		return
	}
	if g.otherThanStreams(c) {
		return
	}
	switch req := c.Request.(type) {
	case *kmsg.JoinGroupRequest:
		g.byProtocol(c, func() { g.joinGroup(c, req) }, func() { g.consumerJoin(c, req) })
	case *kmsg.SyncGroupRequest:
		g.byProtocol(c, func() { g.syncGroup(c, req) }, func() { g.consumerSync(c, req) })
	case *kmsg.HeartbeatRequest:
		g.byProtocol(c, func() { g.heartbeat(c, req) }, func() { g.consumerBeat(c, req) })
	case *kmsg.LeaveGroupRequest:
		g.byProtocol(c, func() { g.leaveGroup(c, req) }, func() { g.consumerLeave(c, req) })
	case *kmsg.OffsetCommitRequest:
		if c.Copy != nil {
			g.enqueue(g.copies.commit(g, c, req))
			return
		}
		g.commitOffsets(c, req)
	case *kmsg.TxnOffsetCommitRequest:
		g.commitTransaction(c, req)
	case *kmsg.OffsetFetchRequest:
		g.fetchOffsets(c, req)
	case *kmsg.OffsetDeleteRequest:
		g.deleteOffsets(c, req)
	case *kmsg.DescribeGroupsRequest, *kmsg.ConsumerGroupDescribeRequest, *kmsg.ShareGroupDescribeRequest, *kmsg.DescribeShareGroupOffsetsRequest,
		*kmsg.StreamsGroupDescribeRequest:
		g.read(c)
	case *kmsg.StreamsGroupHeartbeatRequest:
		g.streamsHeartbeat(c, req)
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		g.reply(c, g.describeTopology(req))
	case *kmsg.ShareGroupHeartbeatRequest:
		g.shareHeartbeat(c, req)
	case *kmsg.AlterShareGroupOffsetsRequest:
		g.alterShareOffsets(c, req)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		g.deleteShareOffsets(c, req)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		g.consumerHeartbeat(c, req)
	case *kmsg.DeleteGroupsRequest:
		g.deleteGroup(c)
	default:
		g.reply(c, refuse(c.Request, kerror.InvalidRequest))
	}
}

// tick handles the deadlines that have passed.
func (g *machine) tick(now time.Time) {
	g.now, g.flight.cause = now, ""
	g.settle()
}

// settle ends every input: it handles deadlines that have passed, and puts the next append and read barrier
// into the outbox.
func (g *machine) settle() {
	if !g.soonest.IsZero() && !g.soonest.After(g.now) {
		g.overdue()
	}
	g.decide()
	if len(g.reads) > 0 && len(g.confirmed) == 0 {
		g.confirmed, g.reads = g.reads, nil
		g.barrier++
		g.out.barrier = g.barrier
	}
}

// resign answers everything that is parked with code, because this node no longer coordinates the group or
// has to load it again.
func (g *machine) resign(code kerror.Code) {
	refused := func(c *call) {
		if c != nil {
			g.reply(c, refuse(c.Request, code))
		}
	}
	for _, m := range g.members {
		refused(m.join)
		refused(m.sync)
		m.join, m.sync = nil, nil
	}
	for _, ops := range [][]*op{g.inflight, g.queue} {
		for _, o := range ops {
			refused(o.call)
		}
	}
	// Parked calls may wait for the share coordinator.
	for _, calls := range [][]*call{g.confirmed, g.reads, g.parked} {
		for _, c := range calls {
			refused(c)
		}
	}
	g.queue, g.inflight, g.reads, g.confirmed, g.parked = nil, nil, nil, nil, nil
}

// reply answers a call. A second answer is dropped, because the first may have been given at the call's
// deadline.
func (g *machine) reply(c *call, r kmsg.Response) {
	if c.answered {
		return
	}
	c.answered = true
	g.footprint.reserved -= c.reserved
	g.out.replies = append(g.out.replies, reply{to: c.ReplyTo, response: r})
}

// drain returns what the last input asked for, and empties the outbox.
func (g *machine) drain() outbox {
	o := g.out
	g.out = outbox{}
	return o
}

// enter changes the state. It panics if the change is illegal.
func (g *machine) enter(s state) {
	if !s.mayFollow(g.state) {
		panic("BUG: group " + g.id + " goes from " + g.state.String() + " to " + s.String())
	}
	g.previous, g.state, g.since = g.state, s, g.now
	g.stamp = g.limits().expiry.Stamp(g.now)
}

// due registers a deadline, for which the actor sets its timer.
func (g *machine) due(t time.Time) {
	if g.soonest.IsZero() || t.Before(g.soonest) {
		g.soonest = t
	}
}
