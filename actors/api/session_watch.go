package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// A partition of a fetch session that has nothing to report becomes idle: its replica is asked to tell when that
// changes, and fetches skip it until then. So a fetch costs what its busy partitions cost.
//
// Each partition of a session is in exactly one place: idle, in session.parts, or in the parts of the fetch under
// way.

// watchTimeout is how long a partition stays idle without any change.
const watchTimeout = 5 * time.Minute

// watch is the standing question to the replica of an idle partition.
type watch struct {
	token   uint64 // 0: the partition is not idle
	replica *actor.PID
	group   wal.GroupID
}

// fetchTerms are the fields of a request on which the answer for every partition depends.
type fetchTerms struct {
	version   int16
	isolation int8
	rack      string
}

func byRank(a, b *fetchPart) int { return cmp.Compare(a.rank, b.rank) }

// beginSession takes the partitions that the fetch must ask about. Idle ones are among them if the terms have
// changed, or if the image gives them another replica.
func (f *fetchCall) beginSession() {
	s, terms := f.session, fetchTerms{f.req.Version, f.req.IsolationLevel, f.req.Rack}
	if terms != s.terms || f.im.Index != s.image {
		for _, p := range s.idleWhere(func(p *fetchPart) bool { return terms != s.terms || f.moved(p) }) {
			s.activate(p)
		}
	}
	s.terms, s.image, s.call = terms, f.im.Index, f
	f.parts, s.parts = s.parts, nil
	slices.SortFunc(f.parts, byRank)
}

// moved reports whether an idle partition no longer has the replica that is watched.
func (f *fetchCall) moved(p *fetchPart) bool {
	_, part, pid, code := f.lookup(f.im, p.key.topic, p.key.id, f.req.Version >= 13, p.key.index)
	return code != kerror.None || part.Group != p.watch.group || pid != p.watch.replica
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
	s.busy, s.call, s.host = false, nil, f.host
	active := f.parts[:0]
	for _, p := range f.parts {
		if len(p.batches) > 0 {
			s.moveLast(p)
		}
		if f.quiet(p) {
			s.startWatch(p, f.req.Version, f.req.IsolationLevel == 1)
		} else {
			active = append(active, p)
		}
		p.found = found{}
	}
	if len(active) < cap(active)/4 {
		active = slices.Clone(active)
	}
	s.parts, f.parts = append(active, s.parts...), nil
}

// quiet reports whether the client knows all that there is to know about a partition.
func (f *fetchCall) quiet(p *fetchPart) bool {
	r := p.reply
	if p.code != kerror.None || r == nil || p.told == nil || p.nearby != kafka.NoNode || r.Crowded ||
		r.DivergingEpoch != kafka.NoLeaderEpoch {
		return false
	}
	if f.req.IsolationLevel == 1 {
		return p.want.offset >= r.LastStable
	}
	return p.want.offset >= r.HighWatermark
}

func (s *session) startWatch(p *fetchPart, version int16, readCommitted bool) {
	m := &message.Fetch{
		Offset: p.want.offset, Wait: watchTimeout, Withdrawn: true, LeaderEpoch: p.want.epoch,
		LastFetchedEpoch: kafka.NoLeaderEpoch, ReadCommitted: readCommitted, Follower: version >= 11,
		Watch: &message.Watermarks{High: p.told.high, Stable: p.told.stable, Start: p.told.start},
	}
	if version >= 12 {
		m.LastFetchedEpoch = p.want.lastEpoch
	}
	s.idle++
	p.watch = watch{replica: p.pid, group: p.part.Group}
	p.watch.token = s.host.Ask(p.pid, watchTimeout+Patience, func(r message.ReplyTo) any {
		m.ReplyTo = r
		return m
	}, func(any) {
		p.watch = watch{}
		s.idle--
		s.parts = append(s.parts, p)
		if f := s.call; f != nil && !f.done {
			f.joinChanged()
		}
	})
}

// adopt moves the partitions that have changed since the fetch began to its own, and returns them.
func (f *fetchCall) adopt() (changed []*fetchPart) {
	if f.session == nil {
		return nil
	}
	changed, f.session.parts = f.session.parts, nil
	for _, p := range changed {
		f.resolve(p)
		// This stands if the fetch ends before the replica has replied.
		p.reply = &message.FetchReply{
			HighWatermark: p.told.high, LastStable: p.told.stable, LogStart: p.told.start,
			DivergingEpoch: kafka.NoLeaderEpoch, DivergingEnd: kafka.NoOffset,
		}
	}
	f.parts = append(f.parts, changed...)
	return changed
}

// joinChanged adds a partition whose watch has ended to a fetch that still collects or waits.
func (f *fetchCall) joinChanged() {
	for _, p := range f.adopt() {
		if p.code == kerror.None {
			f.waiting++
			f.askReplica(p, 0)
		} else if f.parked {
			f.finishWait()
		}
	}
}

// idleParts returns the number of partitions of the session that the fetch skips.
func (f *fetchCall) idleParts() int {
	if f.session == nil {
		return 0
	}
	return f.session.idle
}
