package metadata

import (
	"encoding/json"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/divergence"
	"chronik/actors/raftgroup"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
)

// verdict is the body of a leader's answer to a barrier. Expiry is paused while it reports an outdated leader or unheard
// members. Earlier releases ignore it.
type verdict struct {
	Outdated bool `json:"Outdated,omitempty"`
	// Outvoted lets an outdated leader confirm ACLs; see assent.outvotes.
	Outvoted bool `json:"Outvoted,omitempty"`
	// Objectors are the members that have reported committed entries which a leader lacks.
	Objectors []wal.ReplicaID `json:"Objectors,omitempty"`
	// Settled are the objectors from the barrier's body that have agreed since, or are no longer members.
	Settled []wal.ReplicaID `json:"Settled,omitempty"`
	// Unheard are the members that may yet object.
	Unheard []kafka.NodeID `json:"Unheard,omitempty"`
}

// assent decides whether a leader's metadata are current enough for retention and compaction to rely on. Any member may
// have committed entries that the voters lost when their disks were rolled back to older copies, so a new leader waits
// until one of these holds:
//
//   - Every member has answered it without an objection. A dead one is awaited only for StaleAfter: long enough to
//     connect if it has returned since the copies were made.
//   - Every majority includes a voter that has run since a leader last passed this test. A disk can be rolled back only
//     while its node is stopped.
//   - The silent members have been awaited for autopilot.dead.node.timeout.ms.
//
// An objection has no timeout, and all nodes store it.
type assent struct {
	node      *actors.Node
	group     *raftgroup.Group
	objectors divergence.Objectors

	running    map[wal.ReplicaID]bool // this node and the peers that have been connected since the last doubt-free verdict
	doubtSince *time.Duration         // when the first doubting verdict since then arrived
	connected  map[wal.ReplicaID]bool
	wasCurrent bool // this process has received a doubt-free verdict

	// These fields cover this replica's current term as leader. heard holds the members that have responded without
	// objecting, and passed is set once no member is awaited any longer.
	agreed         map[wal.ReplicaID]bool // members that have stored an entry of the term
	firstHeartbeat map[wal.ReplicaID]int  // the tick of each member's first answer to a heartbeat
	heard          map[wal.ReplicaID]bool
	passed         bool
}

func newAssent(node *actors.Node, group *raftgroup.Group) *assent {
	a := &assent{node: node, group: group, objectors: node.Divergences.Objectors(), running: map[wal.ReplicaID]bool{},
		connected: map[wal.ReplicaID]bool{}}
	a.roleChanged()
	return a
}

func (a *assent) roleChanged() {
	a.agreed, a.heard = map[wal.ReplicaID]bool{}, map[wal.ReplicaID]bool{}
	a.firstHeartbeat = map[wal.ReplicaID]int{}
	a.passed = false
}

func (a *assent) peerChanged(r wal.ReplicaID, up bool) {
	if up {
		a.connected[r] = true
		return
	}
	delete(a.connected, r)
	delete(a.running, r)
	delete(a.firstHeartbeat, r)
}

// answered notes a member's response in this leader's term, unless that is an objection.
func (a *assent) answered(m *pb.Message, tick int) {
	from := wal.ReplicaID(m.GetFrom())
	if m.GetType() == pb.MsgHeartbeatResp { // a member with a full disk can object, but stores nothing
		if first, ok := a.firstHeartbeat[from]; !ok {
			a.firstHeartbeat[from] = tick
		} else if tick-first >= graceTicks {
			a.heard[from] = true
		}
		return
	}
	// Two histories agree up to their fork, so an older entry proves nothing.
	if term, _ := a.group.Node().TermAt(wal.Index(m.GetIndex())); !m.GetReject() && term == a.group.Role().Term {
		a.agreed[from], a.heard[from] = true, true
	}
}

func (a *assent) objected(r wal.ReplicaID) {
	delete(a.agreed, r)
	a.objectors.Add(r)
}

// judge returns the verdict of a leader whose image is complete. stored are the objectors that the asking node knows.
func (a *assent) judge(im *cluster.Image, stored []wal.ReplicaID) (v verdict) {
	settled := func(r wal.ReplicaID) bool { return a.agreed[r] || r == a.node.Self() || im.NodeByReplica(r) == nil }
	for _, r := range stored {
		if settled(r) {
			v.Settled = append(v.Settled, r)
		} else {
			a.objectors.Add(r)
		}
	}
	for _, r := range a.objectors.List() {
		if settled(r) {
			a.objectors.Remove(r)
		}
	}
	v.Objectors = a.objectors.List()
	v.Outdated = len(v.Objectors) > 0 || a.seesLaterMember(im)
	v.Outvoted = v.Outdated && a.outvotes(im)
	if a.passed {
		return v
	}
	v.Unheard = a.unheard(im)
	a.passed = len(v.Unheard) == 0
	return v
}

// outvotes reports whether clients are served by this leader's ACLs despite an objection. One node that was recovered by
// mistake must not lock them out, so a majority of all nodes prevails. But if this process has been in doubt since its
// start, that majority may have been rolled back, and it prevails only once the objectors are stopped.
func (a *assent) outvotes(im *cluster.Image) bool {
	connected := func(r wal.ReplicaID) bool { return a.connected[r] }
	contested := slices.ContainsFunc(a.objectors.List(), connected) || a.seesLaterMember(im)
	return a.hasMajority(im) && (a.wasCurrent || !contested)
}

// hasMajority reports whether most nodes, voters or not, agree with this leader. Dead ones count, since an outdated
// leader may itself have declared them dead.
func (a *assent) hasMajority(im *cluster.Image) bool {
	agreeing := 0
	for _, n := range im.Nodes {
		if a.agreed[n.Replica] || n.Replica == a.node.Self() {
			agreeing++
		}
	}
	return agreeing > len(im.Nodes)/2
}

// seesLaterMember reports whether a peer has a registration number that the image has not allocated yet. Such a peer
// cannot object, since it gets no entries.
func (a *assent) seesLaterMember(im *cluster.Image) bool {
	for r := range a.connected {
		if r >= im.NextReplica {
			return true
		}
	}
	return false
}

// unheard returns the members that a new leader still waits for.
func (a *assent) unheard(im *cluster.Image) (ids []kafka.NodeID) {
	var waited time.Duration
	if a.doubtSince != nil {
		waited = a.node.Env.Clock.Monotonic() - *a.doubtSince
		if waited >= a.node.Config().Autopilot.DeadTimeout {
			return nil
		}
	}
	heard := func(r wal.ReplicaID) bool { return a.heard[r] || r == a.node.Self() }
	suspect := 0
	for _, r := range im.MetaVoters {
		if !a.running[r] || !heard(r) {
			suspect++
		}
	}
	if suspect <= len(im.MetaVoters)/2 {
		return nil
	}
	for _, n := range sortedNodes(im) {
		retired := n.Directory == wal.DirectoryID{} // by RecoverQuorum
		timedOut := n.Dead && !a.connected[n.Replica] && waited >= StaleAfter
		if !heard(n.Replica) && !retired && !timedOut {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// barrierBody encodes this node's stored objectors, which it sends to the leader with its own barriers.
func (a *assent) barrierBody() json.RawMessage {
	if stored := a.objectors.List(); len(stored) > 0 {
		return must.JSON(stored)
	}
	return nil
}

// answer returns the body of the answer to a barrier.
func (a *assent) answer(im *cluster.Image, barrier json.RawMessage) json.RawMessage {
	var stored []wal.ReplicaID
	if len(barrier) > 0 && json.Unmarshal(barrier, &stored) != nil {
		stored = nil // the node keeps its objectors, since none is settled
	}
	v := a.judge(im, stored)
	if !v.Outdated && len(v.Settled)+len(v.Unheard) == 0 {
		return nil
	}
	return must.JSON(v)
}

// accept publishes a leader's verdict, and reports whether it confirms the ACLs.
func (a *assent) accept(body json.RawMessage) (confirms bool) {
	var v verdict
	if len(body) > 0 && json.Unmarshal(body, &v) != nil {
		v = verdict{Outdated: true}
	}
	for _, r := range v.Objectors {
		a.objectors.Add(r)
	}
	for _, r := range v.Settled {
		a.objectors.Remove(r)
	}
	view := a.node.View
	view.SetUnheard(v.Unheard)
	view.LeaderOutdated.Store(v.Outdated || len(a.objectors.List()) > 0)
	confirms = !v.Outdated || v.Outvoted // the entries that an outdated leader lacks may revoke access
	if view.InDoubt() {
		clear(a.running)
		if a.doubtSince == nil {
			a.doubtSince = new(a.node.Env.Clock.Monotonic())
		}
		return confirms
	}
	a.doubtSince, a.wasCurrent = nil, true
	for _, n := range view.Image().Nodes {
		a.running[n.Replica] = view.Online(n.ID)
	}
	return confirms
}
