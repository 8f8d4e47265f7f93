package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// machine is the state machine of one group. It passes each input to the parts below, none of which knows it,
// and decides what concerns several of them. It has a single owner; see doc.go.
type machine struct {
	groupIO
	log     logQueue
	flight  recorder
	offsets offsetStore

	// See kind.
	classic  classicGroup
	consumer consumerGroup
	share    shareGroup
	streams  streamsGroup

	converting bool       // a decision is being stored that changes the group's kind
	endedSince []endedTxn // markers that were reported while an append is under way
	// changed is the timestamp of the newest record other than an offset. Without members, it is when the last one left.
	changed   int64
	expiryAt  time.Time
	footprint footprint
	copies    offsetCopies
}

// newMachine returns a group that does not exist yet: Empty, generation 0, nothing stored.
func newMachine(id string, newID func() string, l func() limits) *machine {
	g := &machine{groupIO: groupIO{id: id, limits: l, newID: newID}}
	io := &g.groupIO
	g.log = logQueue{groupIO: io}
	g.offsets = offsetStore{groupIO: io, table: offsetTable{}}
	g.classic = newClassicGroup(io, &g.log, &g.flight)
	g.consumer = consumerGroup{groupIO: io, deadlines: deadlines{io: io}}
	g.share = shareGroup{groupIO: io, deadlines: deadlines{io: io}, log: &g.log, states: shareStates{groupIO: io}}
	g.streams = streamsGroup{groupIO: io, deadlines: deadlines{io: io}}
	return g
}

// apply updates the persistent state with one record. It never fails, is deterministic, and does the same
// on replay as after an append. at is the record's offset.
func (g *machine) apply(f fact, at kafka.Offset) {
	switch {
	case f.Other:
	case f.Consumer != nil:
		g.consumer.apply(f.Consumer)
	case f.Share != nil:
		g.share.apply(f.Share)
	case f.Streams != nil:
		g.streams.apply(f.Streams)
	case f.IsGroup:
		g.classic.stored = f.Stored
	default:
		g.offsets.apply(f, at)
	}
}

// applyRecord applies a record that is not part of a transaction. f is its content, and written its timestamp.
func (g *machine) applyRecord(r record, f fact, at kafka.Offset, written int64) {
	g.apply(f, at)
	g.footprint.stored(&f, r.key, r.value)
	if f.Topic == "" {
		g.changed = written
	}
}

// restore starts a new group, or derives the soft state from the persistent state after the log was replayed.
func (g *machine) restore(now time.Time) {
	g.now = now
	if g.flight.since.IsZero() {
		g.flight.since = now
	}
	g.expiryAt = now.Add(g.limits().retentionCheck)
	g.due(g.expiryAt)
	k := g.kind()
	k.restore()
	g.noteSubscriptions()
	if e := g.flight.open(); e != nil && k.settled() { // it ended while the coordinator changed
		e.TookMs, e.Epoch, e.Members = unknownTook, k.status().epoch, k.size()
	}
}

// dead reports whether the group was deleted, so that its actor is about to stop.
func (g *machine) dead() bool { return g.classic.state == dead }

// hasMetadata reports whether metadata of the group is stored.
func (g *machine) hasMetadata() bool { return g.classic.stored != nil || g.kind() != &g.classic }

// bare reports whether nothing of the group is stored.
func (g *machine) bare() bool { return !g.hasMetadata() && g.offsets.empty() }

// absent reports whether the group does not exist for clients: it has no members, and nothing of it is
// stored.
func (g *machine) absent() bool { return g.classic.unused() && g.bare() }

// vacant reports whether the group is absent and nothing is under way.
func (g *machine) vacant() bool { return g.absent() && g.quiet() }

// quiet reports whether nothing is under way.
func (g *machine) quiet() bool {
	return g.log.idle() && len(g.log.reads) == 0 && len(g.log.confirmed) == 0 && g.share.states.open == 0
}

// peopled reports whether the group has members, of any protocol.
func (g *machine) peopled() bool { return g.classic.state != empty || g.kind().size() > 0 }

// note returns the header of a record of the group's metadata.
func (g *machine) note() []byte { return g.flight.note(g.now, g.kind().name()) }

// handle handles one request.
func (g *machine) handle(now time.Time, c *call) {
	g.now, g.flight.cause = now, ""
	g.dispatch(c)
	g.settle()
}

// dispatch passes a request to its handler.
func (g *machine) dispatch(c *call) {
	if g.share.Group != nil && concernsOffsets(c.Request) { // a share group has none
		g.reply(c, refuse(c.Request, kerror.GroupIDNotFound))
		return
	}
	if concernsOffsets(c.Request) {
		g.followTopics()
	}
	switch req := c.Request.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest, *kmsg.HeartbeatRequest, *kmsg.LeaveGroupRequest:
		g.classicRequest(c)
	case *kmsg.OffsetCommitRequest:
		if c.Copy != nil {
			g.commitCopies(c, req)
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
		g.reply(c, g.streams.describeTopology(req, g.require(&g.streams, "Group")))
	case *kmsg.ShareGroupHeartbeatRequest:
		g.shareHeartbeat(c, req)
	case *kmsg.AlterShareGroupOffsetsRequest:
		g.alterShareOffsets(c, req)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		g.deleteShareOffsets(c, req)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		g.consumerHeartbeat(c, req)
	case *kmsg.DeleteGroupsRequest:
		g.deleteGroup(c, false)
	default:
		g.reply(c, refuse(c.Request, kerror.InvalidRequest))
	}
}

func concernsOffsets(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.TxnOffsetCommitRequest, *kmsg.OffsetFetchRequest, *kmsg.OffsetDeleteRequest:
		return true
	}
	return false
}

// appended handles the outcome of the append that the outbox asked for. On success it applies the records,
// the first of which has the offset at.
func (g *machine) appended(now time.Time, code kerror.Code, at kafka.Offset) {
	g.now, g.flight.cause = now, ""
	ended := g.endedSince
	g.endedSince = nil
	g.log.finish(code, func(records []record, txn *txnAppend) {
		g.out.offsets = slices.Grow(g.out.offsets, len(records))
		for i, r := range records {
			switch f := r.decodeOwn(); {
			case txn != nil:
				g.offsets.applyPending(txn.producer.ID, f, at+kafka.Offset(i))
			case f.Topic != "":
				g.apply(f, at+kafka.Offset(i))
			default:
				g.applyRecord(r, f, at+kafka.Offset(i), g.limits().expiry.Stamp(now).UnixMilli())
			}
		}
		for _, e := range ended {
			g.offsets.applyEnd(e)
		}
	})
	g.settle()
}

// resume calls what follows the reply to a question.
func (g *machine) resume(now time.Time, then func()) {
	g.now, g.flight.cause = now, ""
	g.share.states.open--
	then()
	g.settle()
}

// tick handles the deadlines that have passed.
func (g *machine) tick(now time.Time) {
	g.now, g.flight.cause = now, ""
	g.settle()
}

// settle ends every input: it handles deadlines that have passed, and puts the next append and read barrier
// into the outbox.
func (g *machine) settle() {
	for rounds := 0; reached(g.soonest, g.now); rounds++ {
		if rounds > 8 {
			panic("BUG: the deadlines of group " + g.id + " do not settle")
		}
		g.overdue()
	}
	g.log.decide()
	if g.offsets.uncommitted != nil && !g.peopled() {
		g.offsets.uncommitted = nil
	}
	g.log.askBarrier()
}

// overdue handles the deadlines that have passed, and determines the next one.
func (g *machine) overdue() {
	var members time.Time
	if k := g.kind(); !g.converting { // otherwise the members' fate is being decided
		for _, decide := range k.overdue() {
			g.log.enqueue(g.storing(nil, decide))
		}
		members = k.next()
	}
	g.log.answerLate()
	if reached(g.expiryAt, g.now) {
		g.expiryAt = g.now.Add(g.limits().retentionCheck)
		g.expireOffsets()
	}
	g.soonest = earlier(members, earlier(g.log.next(), g.expiryAt))
}

// resign answers everything that is parked with code, because this node no longer coordinates the group or
// has to load it again.
func (g *machine) resign(code kerror.Code) {
	g.classic.resign(code)
	g.log.resign(code)
}
