package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// inSync is the leader's view of the in-sync replicas: voters that have been caught up with the leader's log
// end within replica.lag.time.max.ms, counting what they have on disk. Learners are never in sync.
//
// All members count for min.insync.replicas, so writes wait for a returning follower instead of failing. But a member
// is reported only once it has caught up: see seen.joined.
type inSync struct {
	members   []wal.ReplicaID
	others    []seen
	since     time.Time // start of the current role
	announced cluster.Leadership
	leader    wal.ReplicaID // announced with it
	leading   bool          // likewise
	followed  uint8         // ticks spent waiting for the leader's report; joinTicks once that wait is over
}

// seen is what the leader saw of another replica.
type seen struct {
	id       wal.ReplicaID
	caughtUp time.Time
	heard    time.Time // when it was last known to be active; Raft forgets that at every election timeout
	mark     mark
	// joined: it has caught up since the election, and since it last missed entries while it was away or lagged by
	// more than maxSteadyLag.
	joined  bool
	steady  uint8 // marks that it reached no faster than the one before
	lagMs   int32 // the time that it took for the last mark
	covered int64 // while it copies segments: the log size up to which unpaced has made up for growth

	redirected redirected
}

// Under steady load, the slowest follower may never have all committed entries. It has caught up when its lag is at
// most maxSteadyLag and has failed to shrink steadyMarks times. The first two marks may predate its backlog.
const (
	maxSteadyLag = 5 * time.Second
	steadyMarks  = 3
)

// reached records that the replica has reached a mark after lag.
func (o *seen) reached(lag time.Duration) {
	if lag > maxSteadyLag {
		o.steady, o.lagMs = 0, 0
		return
	}
	ms := int32(lag.Milliseconds())
	if ms >= o.lagMs && !o.joined {
		o.steady++
		o.joined = o.steady >= steadyMarks
	}
	o.lagMs = ms
}

// mark is where the log ended at some time. A replica that reaches it was caught up at that time, and then
// gets the next mark. So a replica stays in sync, however far behind the end it is, as long as it reaches
// each mark in time.
type mark struct {
	end wal.Index
	at  time.Time
}

// reset starts again with a new role. A new leader knows only that it is in sync itself. Replicas that are up
// respond to its first entry at once.
func (s *inSync) reset(v *view) {
	s.members, s.others = nil, nil
	s.since = v.now
	s.followed, v.joinOver = 0, false // the caller goes on with this view
	if !v.leading {
		return
	}
	s.members = []wal.ReplicaID{v.o.Self}
	for _, p := range v.log.raft.Peers() {
		if p.ID != v.o.Self {
			s.of(p.ID).mark = mark{v.log.last(), v.now}
		}
	}
}

// of returns what was seen of a replica, which may be nothing yet.
func (s *inSync) of(id wal.ReplicaID) *seen {
	for i := range s.others {
		if s.others[i].id == id {
			return &s.others[i]
		}
	}
	s.others = append(s.others, seen{id: id})
	return &s.others[len(s.others)-1]
}

// announcedAlone reports whether this replica was announced as the leader and only member, which no commit changes.
func (s *inSync) announcedAlone() bool {
	return s.leading && len(s.members) == 1 && len(s.announced.InSync) == 1
}

// joining reports whether a member is not reported yet.
func (s *inSync) joining(id wal.ReplicaID) bool {
	return slices.ContainsFunc(s.others, func(o seen) bool { return o.id == id && !o.joined })
}

// unpaced reports whether a piece of a copy is exempt from pacing. As many bytes are exempt as producers add
// meanwhile: otherwise it would never catch up with producers that are faster than the pace.
func (s *inSync) unpaced(log *partitionLog, m *message.SegmentRequest) bool {
	ids := slices.Concat(log.conf().GetVoters(), log.conf().GetLearners())
	i := slices.IndexFunc(ids, func(v uint64) bool { return wal.ReplicaID(v).Registration() == m.From.Registration() })
	if i < 0 {
		return false
	}
	o, size := s.of(wal.ReplicaID(ids[i])), log.size()
	if o.covered == 0 || o.covered > size {
		o.covered = size
	}
	if size-o.covered < int64(m.MaxBytes) {
		return false
	}
	o.covered += int64(m.MaxBytes)
	return true
}

// stayed is called when the group wakes from quiescence. Nothing has happened since, so the in-sync replicas
// still are in sync.
func (s *inSync) stayed(self wal.ReplicaID, end mark) {
	for _, id := range s.members {
		if id != self {
			o := s.of(id)
			o.caughtUp, o.heard, o.mark = end.at, end.at, end
		}
	}
}

// tooFew reports whether there are fewer than least members. A new leader does not know yet, and returns false;
// the check after the append still applies.
func (s *inSync) tooFew(least int, now time.Time) bool {
	return len(s.members) < least && now.Sub(s.since) > silent
}

// silent is how long a follower may be silent before its last known position no longer counts: two election
// timeouts.
const silent = 2 * time.Second

// sweepInSync recomputes the in-sync set on a tick.
func (r *Replica) sweepInSync(ctx actor.Context) {
	if !r.g.Leading() || r.g.Quiesced() {
		return
	}
	s := &r.isr
	limit := r.o.Node.Config().ReplicaLagMax
	var members []wal.ReplicaID
	changed := false
	for _, p := range r.g.Node().Peers() {
		if p.Learner {
			if p.Match >= r.log.flushedTo.Index || r.o.Node.Link(p.ID) == nil {
				s.of(p.ID).covered = 0
			}
			continue
		}
		if p.ID == r.self() {
			members = append(members, p.ID)
			continue
		}
		o := s.of(p.ID)
		joined := o.joined
		if r.dropsAtOnce(p.ID) {
			*o = seen{id: p.ID, mark: mark{r.log.last(), r.now}, redirected: o.redirected}
			continue
		}
		if p.Active {
			o.heard = r.now
		}
		switch {
		case r.now.Sub(o.heard) > silent: // its position is unknown; when it is back, it has to reach the log end of that time
			o.mark = mark{r.log.last(), r.now}
		case p.Match >= r.log.last():
			o.caughtUp, o.mark = r.now, mark{r.log.last(), r.now}
		case p.Match >= o.mark.end:
			o.reached(r.now.Sub(o.mark.at))
			o.caughtUp, o.mark = o.mark.at, mark{r.log.last(), r.now}
		}
		member := r.now.Sub(o.caughtUp) <= limit
		if member {
			members = append(members, p.ID)
		}
		switch {
		case member && (p.Match >= r.log.last() || r.confirmed && p.Match >= r.g.Applied()):
			o.joined = true
		case !member || r.now.Sub(o.heard) > silent || r.now.Sub(o.mark.at) > maxSteadyLag || r.o.Node.Link(p.ID) == nil:
			o.joined, o.steady, o.lagMs = false, 0, 0
		}
		if o.joined || r.o.Node.Link(p.ID) == nil {
			o.covered = 0
		}
		changed = changed || o.joined != joined
	}
	if changed || !slices.Equal(members, s.members) {
		s.members = members
		r.announce(ctx)
	}
}

// planRoutes has a leader choose the followers that get their appends through the object store.
func (r *Replica) planRoutes() {
	in := raftgroup.Routing{Mode: r.cfg.StoreReplication}
	if in.Mode != config.StoreNone {
		in.MinInSync, in.InSync = minInSync(r.cfg, &r.log), r.isr.announced.InSync
		if t := r.o.Node.View.Image().ByGroup[r.o.Group].Topic; t == nil || t.Internal {
			in.Mode = config.StoreNone
		}
	}
	r.g.PlanRoutes(in)
}

// announce tells the broker the leader and the in-sync replicas if they have changed.
func (r *Replica) announce(ctx actor.Context) {
	role := r.g.Role()
	l := cluster.Leadership{Term: role.Term, Leader: kafka.NoNode}
	im := r.o.Node.View.Image()
	inSync := make([]kafka.NodeID, 0, 8) // on the stack: this runs at every commit
	if r.g.Leading() {
		l.Leader = r.o.Node.View.NodeID
		for _, m := range r.isr.members {
			if m != r.self() && r.isr.joining(m) {
				continue
			}
			if n := im.NodeByReplica(m); n != nil {
				inSync = append(inSync, n.ID)
			} else if m == r.self() {
				inSync = append(inSync, r.o.Node.View.NodeID)
			}
		}
	} else if n := im.NodeByReplica(role.Leader); n != nil && role.Leader != 0 {
		l.Leader = n.ID
	}
	leading := r.g.Leading() && r.confirmed
	a := &r.isr.announced
	if a.Term == l.Term && a.Leader == l.Leader && r.isr.leader == role.Leader && slices.Equal(a.InSync, inSync) && r.isr.leading == leading {
		return
	}
	l.Version, l.InSync = a.Version+1, append([]kafka.NodeID(nil), inSync...)
	r.isr.announced, r.isr.leader, r.isr.leading = l, role.Leader, leading
	ctx.Send(r.o.Node.Broker(), &message.LeadershipChanged{Group: r.o.Group, Name: r.o.Name, Leadership: l, Leader: role.Leader, Leading: leading})
}

// minInSync returns min.insync.replicas or, as in Apache Kafka, the number of replicas if that is less.
// Otherwise nobody could write to topics with few replicas, and groups would not work on a single node.
func minInSync(cfg *config.Topic, log *partitionLog) int {
	return min(cfg.MinInsyncReplicas, len(log.conf().GetVoters()))
}
