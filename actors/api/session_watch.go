package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// A partition of a fetch session that has nothing to report becomes idle: the session sets a watch on its replica, and
// fetches skip the partition until the watch fires. So the cost of a fetch depends only on its active partitions.
//
// A partition whose last records were just sent becomes idle, too, at the offset that the client is expected to ask for
// next. The reply to a watch has the new records, so a consumer that keeps up costs two messages for each change.
//
// Each partition of a session is in exactly one place: idle, in session.parts, or in the parts of the fetch under
// way.

// watchTimeout is how long a partition stays idle without any change.
const watchTimeout = 5 * time.Minute

// watch is a long-polling fetch to the replica of an idle partition, which replies when the partition changes.
type watch struct {
	token   uint64 // 0: the partition is not idle
	replica *actor.PID
	group   wal.GroupID
	want    wanted // a fetch skips the partition only if the client asks for this
}

// fetchTerms are the fields of a request on which the answer for every partition depends.
type fetchTerms struct {
	version   int16
	isolation int8
	rack      string
	undelayed bool
}

func byRank(a, b *fetchPart) int { return cmp.Compare(a.rank, b.rank) }

// beginSession moves the session's active partitions to the fetch. It first activates idle partitions if the request's
// fetchTerms have changed, or if the metadata image assigns them another replica.
func (f *fetchCall) beginSession() {
	s, terms := f.session, fetchTerms{f.req.Version, f.req.IsolationLevel, f.rack, f.undelayed}
	if terms != s.terms || f.im.Index != s.image {
		for _, p := range s.idleWhere(func(p *fetchPart) bool { return terms != s.terms || f.moved(p) }) {
			s.activate(p)
		}
	}
	s.terms = terms
	s.image = f.im.Index
	s.call = f
	f.parts, s.parts = s.parts, nil
	slices.SortFunc(f.parts, byRank)
}

// moved reports whether an idle partition no longer has the replica that is watched.
func (f *fetchCall) moved(p *fetchPart) bool {
	topic, part, pid, code := f.lookup(f.im, p.key.topic, p.key.id, f.req.Version >= 13, p.key.index)
	return code != kerror.None || part.Group != p.watch.group || pid != p.watch.replica || f.refusesDelayed(topic)
}

// idleWhere returns the idle partitions that match, in order.
func (s *session) idleWhere(match func(*fetchPart) bool) (parts []*fetchPart) {
	for _, p := range s.index {
		if p.watch.token != 0 && match(p) {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, byRank)
	return parts
}

// activate makes the next fetch ask about a partition, if it is idle.
func (s *session) activate(p *fetchPart) {
	if p.watch.token != 0 {
		s.unwatch(p)
		s.parts = append(s.parts, p)
	}
}

// checkWatch activates an idle partition if the client's fetch parameters differ from those of its watch.
func (s *session) checkWatch(p *fetchPart) {
	if p.want != p.watch.want {
		s.activate(p)
	}
}

func (s *session) unwatch(p *fetchPart) {
	if w := p.watch; w.token != 0 {
		s.host.Forget(w.token)
		s.host.Send(w.replica, &message.CancelFetch{ReplyTo: message.ReplyTo{PID: s.host.Self(), Token: w.token}})
		p.watch = watch{}
		s.idle--
	}
}

// endSession returns the fetch's partitions to its session. Those that got records move behind the others, so
// that busy partitions do not starve them.
func (f *fetchCall) endSession() {
	s := f.session
	s.busy = false
	s.call = nil
	s.host = f.host
	active := f.parts[:0]
	for _, p := range f.parts {
		next := p.want
		if len(p.batches) > 0 {
			s.moveLast(p)
			s.served = append(s.served, p)
			next.offset = p.end()
		}
		if f.upToDate(p, next.offset) {
			s.startWatch(p, next)
		} else {
			active = append(active, p)
		}
		p.found = found{}
	}
	if len(active) < cap(active)/4 && cap(active) > manyPartitions {
		active = slices.Clone(active)
	}
	s.parts, f.parts = append(active, s.parts...), nil
}

// upToDate reports whether a client at this offset has all records and state of a partition, which can then become idle.
func (f *fetchCall) upToDate(p *fetchPart, offset kafka.Offset) bool {
	r := p.reply
	reported := p.code == kerror.None && r != nil && p.told != nil
	if !reported {
		return false
	}
	if p.nearby != kafka.NoNode || r.Crowded || r.DivergingEpoch != kafka.NoLeaderEpoch {
		return false
	}
	if f.req.IsolationLevel == 1 {
		return offset >= r.LastStable
	}
	return offset >= r.HighWatermark
}

func (s *session) startWatch(p *fetchPart, want wanted) {
	m := &message.Fetch{
		Offset: want.offset, MaxBytes: want.maxBytes, MinOne: true, Wait: watchTimeout, Withdrawn: true,
		LeaderEpoch: want.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch, ReadCommitted: s.terms.isolation == 1,
		Follower: s.terms.version >= 11, Watch: p.told, Undelayed: s.terms.undelayed,
	}
	if s.terms.version >= 12 {
		m.LastFetchedEpoch = want.lastEpoch
	}
	if p.changed == nil {
		p.changed = func(r *message.FetchReply, ok bool) { s.watchEnded(p, r, ok) }
	}
	if s.address == nil {
		s.address = func(r message.ReplyTo) any {
			s.asking.ReplyTo = r
			return s.asking
		}
	}
	s.idle++
	s.asking, p.watch = m, watch{replica: p.pid, group: p.part.Group, want: want}
	p.watch.token = s.host.Ask(p.pid, watchTimeout+Patience, s.address, p.changed)
}

// watchEnded activates a partition whose watch has fired or timed out, and adds it to the fetch in progress. If no fetch is
// collecting or waiting, the reply is dropped, since no memory budget would account for its records.
func (s *session) watchEnded(p *fetchPart, r *message.FetchReply, ok bool) {
	p.watch = watch{}
	s.idle--
	f := s.call
	if f == nil || f.done {
		s.parts = append(s.parts, p)
		return
	}
	f.resolve(p)
	f.parts = append(f.parts, p)
	switch {
	case p.code != kerror.None:
		if f.parked {
			f.finishWait()
		}
	case ok && len(r.Batches) > 0 && p.nearby == kafka.NoNode:
		f.waiting++
		f.answered(p, r, true)
	default:
		p.assumeUnchanged()
		f.waiting++
		f.askReplica(p, 0)
	}
}

// assumeUnchanged sets a default reply from the offsets last sent to the client, in case the fetch ends before the replica
// replies.
func (p *fetchPart) assumeUnchanged() {
	p.reply = &message.FetchReply{
		HighWatermark: p.told.High, LastStable: p.told.Stable, LogStart: p.told.Start, Delay: extension.Delay{Ms: p.told.DelayMs},
		DivergingEpoch: kafka.NoLeaderEpoch, DivergingEnd: kafka.NoOffset,
	}
}

// adopt adds to the fetch those partitions of its session that became active while it was reading segments.
func (f *fetchCall) adopt() {
	if f.session == nil {
		return
	}
	for _, p := range f.session.parts {
		f.resolve(p)
		p.assumeUnchanged()
	}
	f.parts, f.session.parts = append(f.parts, f.session.parts...), nil
}

// idleParts returns the number of partitions of the session that the fetch skips.
func (f *fetchCall) idleParts() int {
	if f.session == nil {
		return 0
	}
	return f.session.idle
}
