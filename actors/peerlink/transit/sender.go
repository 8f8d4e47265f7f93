package transit

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// confirmWithin is how long an append may wait for its Receipt.
	confirmWithin = 1500 * time.Millisecond
	// appendOverhead is the memory of a queued append, besides its encoded size.
	appendOverhead = 512
)

var errUnconfirmed = fmt.Errorf("the upload and download of an object took over %v", confirmWithin)

// Sender queues the appends of one peer link that go through the store. It runs inside the link's actor.
type Sender struct {
	service *Service
	link    Link
	box     *ask.Box
	peer    kafka.NodeID

	stream    *stream
	confirmed uint64 // the number of the append before queue[0]
	queue     []*queued
	groups    map[wal.GroupID][]*queued // the part of queue that was not recalled
	held      int64                     // its memory

	paused       fallback
	pausedGroups map[wal.GroupID]*fallback // after a recall that the link has decided
	demand       int64                     // not reported to the Packer yet
}

// fallback is a Pause with its cause.
type fallback struct {
	Pause
	cause message.Route
}

// stream is a series of appends that ends with a fallback of the whole link, or with the connection. The Packer uses it
// too, but calls the sender only through its box.
type stream struct {
	id     uint64
	sender *Sender
	ended  atomic.Bool
}

type queued struct {
	m      *message.RaftMessage // nil once it is recalled
	number uint64
	size   int64
	at     time.Duration
}

// NewSender returns the sender of a link, whose actor owns box.
func (s *Service) NewSender(link Link, box *ask.Box, peer kafka.NodeID) *Sender {
	sender := &Sender{service: s, link: link, box: box, peer: peer, groups: map[wal.GroupID][]*queued{},
		pausedGroups: map[wal.GroupID]*fallback{}}
	sender.stream = &stream{id: 1, sender: sender}
	return sender
}

// Divert queues the appends that go through the store, and returns the messages to send directly, in order. Those
// include recalled appends.
func (s *Sender) Divert(all []*message.RaftMessage) []*message.RaftMessage {
	routed := func(m *message.RaftMessage) bool { return m.Route != message.RouteDirect }
	if len(s.groups) == 0 && !slices.ContainsFunc(all, routed) {
		return all
	}
	direct := make([]*message.RaftMessage, 0, len(all))
	parcel := &parcel{stream: s.stream, first: s.confirmed + uint64(len(s.queue)) + 1}
	var recalled map[wal.GroupID]uint64
	for _, m := range all {
		payload := PayloadOf(m)
		route, earlier := s.routeOf(m, payload), s.groups[m.Group]
		switch {
		case route != message.RouteStore:
			if len(earlier) > 0 {
				if recalled == nil {
					recalled = map[wal.GroupID]uint64{}
				}
				recalled[m.Group] = earlier[len(earlier)-1].number
				direct = append(direct, s.recall(m.Group, cmp.Or(route, message.RouteChanging))...)
			}
			if route == message.RouteSmall {
				s.demand += payload
			}
			s.service.counters.sentDirectly(route, payload)
			direct = append(direct, m)
		case len(m.Msg.Entries) > 0:
			parcel.appends = append(parcel.appends, s.enqueue(m))
		case m.Msg.GetType() == raftpb.MsgApp && len(earlier) > 0: // it would overtake them; to Raft, it is lost
		default:
			direct = append(direct, m)
		}
	}
	if len(parcel.appends) > 0 {
		s.box.Context().Send(s.service.packer, parcel)
	}
	if recalled != nil {
		s.link.Offer(&Offer{Stream: s.stream.id, Recalled: recalled})
	}
	return direct
}

// PayloadOf returns the bytes of a message's entries.
func PayloadOf(m *message.RaftMessage) (bytes int64) {
	for _, e := range m.Msg.Entries {
		bytes += int64(len(e.Data))
	}
	return bytes
}

// routeOf returns the route that a message gets, given the one that its group has asked for.
func (s *Sender) routeOf(m *message.RaftMessage, payload int64) message.Route {
	if m.Route != message.RouteStore || len(m.Msg.Entries) == 0 {
		return m.Route
	}
	now := s.service.now()
	switch group := s.pausedGroups[m.Group]; {
	case s.paused.Active(now):
		return s.paused.cause
	case group != nil && group.Active(now):
		return group.cause
	case !s.service.open.Load():
		return message.RouteSmall
	case payload > maxAppend:
		return message.RouteLarge
	case !s.hasRoom(m.Group, payload):
		return message.RouteCapacity
	}
	return message.RouteStore
}

// hasRoom reports whether a group may queue more bytes. A group without queued appends needs more room, so that under
// overload some groups stay in the store and the others stay direct.
func (s *Sender) hasRoom(group wal.GroupID, bytes int64) bool {
	node := s.service.node
	if node.Backlog.Pressure() != budget.NoPressure {
		return false
	}
	// The outbox must accept the whole queue at once, and what is queued still needs memory for its upload.
	linkLimit, nodeLimit := node.Budget.PeerQueues()/8*3, node.Budget.Transit()/4*3
	if len(s.groups[group]) == 0 {
		linkLimit, nodeLimit = linkLimit/3*2, nodeLimit/3*2
	}
	return s.held+bytes <= linkLimit && node.Usage.Transit.Used()+bytes <= nodeLimit
}

func (s *Sender) enqueue(m *message.RaftMessage) encoded {
	e := encoded{parts: s.link.Encode(m)}
	for _, part := range e.parts {
		e.size += int64(len(part))
	}
	q := &queued{m: m, number: s.confirmed + uint64(len(s.queue)) + 1, size: e.size, at: s.service.now()}
	s.queue = append(s.queue, q)
	s.groups[m.Group] = append(s.groups[m.Group], q)
	s.hold(s.held + q.size + appendOverhead)
	return e
}

func (s *Sender) hold(bytes int64) { s.service.node.Usage.Transit.Update(&s.held, bytes) }

// recall removes and returns the queued appends of a group. Their places in the stream still need a Receipt.
func (s *Sender) recall(group wal.GroupID, cause message.Route) (appends []*message.RaftMessage) {
	for _, q := range s.groups[group] {
		s.service.counters.sentDirectly(cause, PayloadOf(q.m))
		appends = append(appends, q.m)
		q.m = nil
		s.hold(s.held - q.size - appendOverhead)
	}
	delete(s.groups, group)
	s.service.counters.fallbacks[cause].Inc()
	if cause == message.RouteLarge || cause == message.RouteCapacity { // or its next append would be stored in vain, too
		paused := cmp.Or(s.pausedGroups[group], &fallback{})
		paused.Begin(s.service.now())
		paused.cause = cause
		s.pausedGroups[group] = paused
	}
	return appends
}

// stored offers an uploaded section to the peer.
func (s *Sender) stored(of *stream, section *Section) {
	if of == s.stream {
		s.link.Offer(&Offer{Stream: of.id, Section: section})
	}
}

// failed handles an object that was not uploaded.
func (s *Sender) failed(of *stream, cause message.Route, err error) {
	if of == s.stream {
		s.fallBack(cause, err)
	}
}

// Receipt handles the peer's answer.
func (s *Sender) Receipt(r *Receipt) {
	switch {
	case r.Stream != s.stream.id:
	case r.NoMemory:
		s.fallBack(message.RouteCapacity, nil)
	case r.Error != "":
		s.fallBack(message.RouteStoreFailed, fmt.Errorf("on node %d: %s", s.peer, r.Error))
	default:
		for len(s.queue) > 0 && s.confirmed < r.Through {
			s.confirmOldest()
		}
	}
}

func (s *Sender) confirmOldest() {
	q := s.queue[0]
	s.queue[0] = nil
	s.queue = s.queue[1:]
	s.confirmed++
	if q.m == nil {
		return
	}
	group := q.m.Group
	s.service.counters.carried.AddInt64(PayloadOf(q.m))
	s.link.Confirmed(group, q.size)
	s.hold(s.held - q.size - appendOverhead)
	q.m = nil // the group's slice still points to q
	if rest := s.groups[group][1:]; len(rest) > 0 {
		s.groups[group] = rest
	} else {
		delete(s.groups, group)
	}
}

// Tick ends a stream whose oldest append has waited too long, and reports the demand.
func (s *Sender) Tick() {
	now := s.service.now()
	if len(s.queue) > 0 && now-s.queue[0].at > confirmWithin {
		s.fallBack(message.RouteStoreSlow, errUnconfirmed)
	}
	if s.demand > 0 {
		s.box.Context().Send(s.service.packer, &demand{s.demand})
		s.demand = 0
	}
	maps.DeleteFunc(s.pausedGroups, func(_ wal.GroupID, f *fallback) bool { return now-f.until >= recoveredAfter })
}

// fallBack ends the stream, sends its unconfirmed appends directly, and pauses. err is nil unless the store is at fault.
func (s *Sender) fallBack(cause message.Route, err error) {
	now := s.service.now()
	if s.paused.Active(now) {
		return
	}
	if cause != message.RouteSmall { // the Packer pauses for that, since no link may have enough traffic alone
		s.paused.Begin(now)
		s.paused.cause = cause
	}
	s.service.counters.fallbacks[cause].Inc()
	if err != nil {
		s.service.failure.Store(&err)
		level, pause := slog.LevelInfo, s.paused.until-now
		if pause > firstPause { // a single failure is usual, as on a node that has just started
			level = slog.LevelWarn
		}
		s.service.node.Env.Log.Log(context.Background(), level, "replication through the object store failed; sending appends directly",
			"peer", int32(s.peer), "duration", pause.String(), "error", err)
	}
	var unconfirmed []*message.RaftMessage
	for _, q := range s.queue {
		if q.m != nil {
			unconfirmed = append(unconfirmed, q.m)
		}
	}
	s.Reset()
	s.link.Offer(&Offer{Stream: s.stream.id})
	s.link.Resend(unconfirmed)
}

// Reset drops the queue, and starts a new stream. The link calls it when its connection ends.
func (s *Sender) Reset() {
	s.stream.ended.Store(true)
	s.stream = &stream{id: s.stream.id + 1, sender: s}
	s.confirmed, s.queue = 0, nil
	clear(s.groups)
	s.hold(0)
}
