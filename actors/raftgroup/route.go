package raftgroup

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
)

// A leader chooses the followers whose appends go through the object store (package transit), and puts that route on all
// its messages to them. To stop, it only has to send a message with another route: the link then recalls the appends.

const (
	// stallAfter is how long a commit may wait for the direct replicas. It is a tick, less some jitter.
	stallAfter = 80 * time.Millisecond
	// avoidFor is how long a follower that has stalled a commit is the last choice for the direct route.
	avoidFor = 5 * time.Minute
	// Each appended byte adds a byte of credit, which drains at the minimum rate. A partition starts to use the store at
	// startSeconds of credit, holds at most maxSeconds, and stops at none.
	startSeconds, maxSeconds = 2, 4
)

// Routing is the owner's input to the choice of routes.
type Routing struct {
	Mode      config.StoreReplication
	MinInSync int
	InSync    []kafka.NodeID // as reported to clients
}

// Routes is a leader's state for replication through the object store. It is nil unless the topic asks for that.
type Routes struct {
	followers []routed // the voters in other racks
	// needed is how many replicas must stay direct, including the leader.
	needed int
	// fastUntil is when the mode all stops acting like one.
	fastUntil time.Duration

	credit   int64
	creditAt time.Duration

	// horizon is where the log ended at least stallAfter ago. end is where it ended at endAt.
	horizon, end wal.Index
	endAt        time.Duration
}

type routed struct {
	id    wal.ReplicaID
	node  kafka.NodeID
	route message.Route
	pause transit.Pause
	// avoidUntil is set when a commit has waited for this follower while it was direct.
	avoidUntil time.Duration
}

// Routes returns the group's routes, for reading only. The result may be nil.
func (g *Group) Routes() *Routes { return g.routes }

// ThroughStore reports whether the appends for the node with a registration number go through the object store.
func (r *Routes) ThroughStore(node wal.ReplicaID) bool {
	return r != nil && slices.ContainsFunc(r.followers, func(f routed) bool {
		return f.id.Registration() == node && f.route == message.RouteStore
	})
}

func (r *Routes) find(id wal.ReplicaID) *routed {
	for i := range r.followers {
		if r.followers[i].id == id {
			return &r.followers[i]
		}
	}
	return nil
}

// to returns the route of a message to a replica.
func (r *Routes) to(id wal.ReplicaID) message.Route {
	if r != nil {
		if f := r.find(id); f != nil {
			return f.route
		}
	}
	return message.RouteDirect
}

// earn updates the credit for the time that has passed, and for appended bytes.
func (r *Routes) earn(now time.Duration, bytes int, minRate int64) {
	elapsed := min(now-r.creditAt, maxSeconds*time.Second)
	r.credit = max(r.credit-minRate*int64(elapsed)/int64(time.Second), 0)
	r.credit = min(r.credit+int64(bytes), maxSeconds*minRate)
	r.creditAt = now
}

// set changes a follower's route. Leaving the store begins a pause, during which the route keeps naming the cause.
// RouteProducer needs no pause: it ends at fastUntil.
func (f *routed) set(route message.Route, now time.Duration) {
	if f.route == message.RouteStore && route > message.RouteStore && route != message.RouteProducer {
		if route == message.RouteStalled { // disks stall now and then, and an attempt costs little
			f.pause = transit.Pause{}
		}
		f.pause.Begin(now)
	} else if f.pause.Active(now) && route != message.RouteDirect {
		route = cmp.Or(f.route, message.RouteChanging)
	}
	f.route = route
}

// KeepCommitsFast makes the mode `all` behave as the mode `one`, from the next tick until d has passed.
func (g *Group) KeepCommitsFast(d time.Duration) {
	if g.routes != nil {
		g.routes.fastUntil = max(g.routes.fastUntil, g.c.Node.Env.Clock.Monotonic()+d)
	}
}

// PlanRoutes chooses each follower's route. The owner calls it after each Tick, whose heartbeats then carry the routes.
func (g *Group) PlanRoutes(in Routing) {
	if in.Mode == config.StoreNone || !g.Leading() {
		g.routes = nil
		return
	}
	now, peers := g.c.Node.Env.Clock.Monotonic(), g.rn.Peers()
	if g.routes == nil {
		g.routes = &Routes{}
	}
	r := g.routes
	r.earn(now, 0, g.c.Node.MinTransitRate)
	if now-r.endAt >= stallAfter {
		r.horizon = r.end
		r.end, r.endAt = g.rn.Last(), now
	}
	r.needed = 1
	unselected := message.RouteDirect
	if in.Mode == config.StoreAll {
		unselected = message.RouteProducer
	}
	if in.Mode == config.StoreOne || now < r.fastUntil {
		r.needed = max(len(g.rn.Conf().GetVoters())/2+1, in.MinInSync)
	}
	// behind is also true for a learner, and for a voter that is disconnected.
	behind := func(id wal.ReplicaID) bool {
		node := g.c.Node.View.Image().NodeByReplica(id)
		return node == nil || !slices.Contains(in.InSync, node.ID) || !g.streams(peerOf(peers, id))
	}
	g.updateFollowers()
	selected := g.selectFollowers(peers, behind)
	// A follower that leaves the store in the mode all is behind for a moment, which is no reason to recall the others.
	leaving := slices.ContainsFunc(r.followers, func(f routed) bool { return f.route == message.RouteStore && !slices.Contains(selected, f.id) })
	stalled := (in.Mode == config.StoreOne || !leaving) && g.directStalled(peers, selected, now)
	for i := range r.followers { // first, since the others' routes depend on these
		if f := &r.followers[i]; !slices.Contains(selected, f.id) {
			f.set(unselected, now)
		}
	}
	for _, id := range selected {
		f := r.find(id)
		starting := f.route != message.RouteStore
		switch {
		case behind(f.id):
			f.set(message.RouteBehind, now)
		case r.credit == 0 || (starting && r.credit < startSeconds*g.c.Node.MinTransitRate):
			f.set(message.RouteQuiet, now)
		case stalled:
			f.set(message.RouteStalled, now)
		default:
			f.set(g.routeByRaft(peers, f.id), now)
		}
	}
}

func peerOf(peers []raftnode.Peer, id wal.ReplicaID) raftnode.Peer {
	if i := slices.IndexFunc(peers, func(p raftnode.Peer) bool { return p.ID == id }); i >= 0 {
		return peers[i]
	}
	return raftnode.Peer{}
}

// streams reports whether Raft sends a voter each entry once, without waiting for responses.
func (g *Group) streams(p raftnode.Peer) bool {
	return p.Streaming && !p.Learner && (p.ID == g.c.Self || g.c.Node.Link(p.ID) != nil)
}

// updateFollowers lists the voters in other racks, in the order in which they would campaign.
func (g *Group) updateFollowers() {
	im, r := g.c.Node.View.Image(), g.routes
	var followers []routed
	own := im.NodeByReplica(g.c.Self)
	for _, id := range g.candidates(g.c.Self.Registration()) {
		node := im.NodeByReplica(id)
		if own != nil && node != nil && own.Rack != "" && node.Rack != "" && node.Rack != own.Rack {
			followers = append(followers, *cmp.Or(r.find(id), &routed{id: id, node: node.ID}))
		}
	}
	r.followers = followers
}

// Followers with a lower rank stay direct. Among equals that is the first to campaign, which needs the whole log.
const (
	rankRead = iota // it has consumers
	rankUnread
	rankSlowDisk
	rankStalled
	rankBehind
)

// selectFollowers returns the followers in other racks that need not stay direct.
func (g *Group) selectFollowers(peers []raftnode.Peer, behind func(wal.ReplicaID) bool) (selected []wal.ReplicaID) {
	r, now := g.routes, g.c.Node.Env.Clock.Monotonic()
	missing := r.needed
	for _, p := range peers {
		if r.find(p.ID) == nil && (p.ID == g.c.Self || !behind(p.ID)) {
			missing--
		}
	}
	rank := func(f routed) int {
		switch {
		case behind(f.id):
			return rankBehind
		case now < f.avoidUntil:
			return rankStalled
		case g.c.Node.View.SyncsSlowly(f.node):
			return rankSlowDisk
		case slices.Contains(g.lazy.followers, f.id):
			return rankUnread
		}
		return rankRead
	}
	ranked := slices.Clone(r.followers)
	slices.SortStableFunc(ranked, func(a, b routed) int { return rank(a) - rank(b) })
	for _, f := range ranked[min(max(missing, 0), len(ranked)):] {
		selected = append(selected, f.id)
	}
	return selected
}

// directStalled reports whether a commit needs the selected followers, because direct ones are slow. They cannot
// make up for the leader's disk, for which an acknowledgement waits in any case.
func (g *Group) directStalled(peers []raftnode.Peer, selected []wal.ReplicaID, now time.Duration) bool {
	r := g.routes
	if r.needed == 1 {
		return false
	}
	var prompt int
	for _, p := range peers {
		if !p.Learner && !slices.Contains(selected, p.ID) && (p.Match >= r.horizon || p.ID == g.c.Self) {
			prompt++
		}
	}
	if prompt >= r.needed {
		return false
	}
	r.blame(peers, selected, now)
	return true
}

// blame has the slow direct followers change places with the selected ones, unless those are slow too.
func (r *Routes) blame(peers []raftnode.Peer, selected []wal.ReplicaID, now time.Duration) {
	late := func(id wal.ReplicaID) bool { return peerOf(peers, id).Match < r.horizon }
	slow := func(f routed) bool {
		return f.route != message.RouteStore && !slices.Contains(selected, f.id) && late(f.id)
	}
	mayBeFaster := func(id wal.ReplicaID) bool { return r.to(id) == message.RouteStore || !late(id) }
	if !slices.ContainsFunc(r.followers, slow) || !slices.ContainsFunc(selected, mayBeFaster) {
		return
	}
	for i := range r.followers {
		f := &r.followers[i]
		f.avoidUntil = 0
		if slow(*f) {
			f.avoidUntil = now + avoidFor
		}
	}
}

// routeByRaft returns RouteStore if Raft's present state allows that for a follower, or else the fallback.
func (g *Group) routeByRaft(peers []raftnode.Peer, id wal.ReplicaID) message.Route {
	direct := 0
	for _, p := range peers {
		if p.ID != id && g.streams(p) && g.routes.to(p.ID) != message.RouteStore {
			direct++
		}
	}
	switch p := peerOf(peers, id); {
	case g.rn.Transferring() || g.applied < g.members.until || len(g.rn.Conf().GetVotersOutgoing()) > 0:
		return message.RouteChanging
	case !g.streams(p): // a probe would be uploaded again after every heartbeat
		return message.RouteBehind
	case direct < g.routes.needed: // a direct follower has dropped out
		return message.RouteBehind
	case p.WindowFull:
		return message.RouteWindow
	}
	return message.RouteStore
}

// checkRoutes ends the routes through the store that Raft's state no longer allows, without waiting for a tick.
func (g *Group) checkRoutes() {
	if g.routes == nil || !g.Leading() {
		return
	}
	peers := g.rn.Peers()
	for i := range g.routes.followers {
		f := &g.routes.followers[i]
		if f.route != message.RouteStore {
			continue
		}
		f.set(g.routeByRaft(peers, f.id), g.c.Node.Env.Clock.Monotonic())
		if f.route != message.RouteStore {
			g.rn.Heartbeat() // it makes the link recall the appends
		}
	}
}
