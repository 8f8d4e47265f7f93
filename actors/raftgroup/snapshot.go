package raftgroup

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/wal"
)

// snapshotTicks is how long a follower that is fetching a snapshot may be silent before Raft offers a new
// one.
const snapshotTicks = 150

// onTheWay is a snapshot that was sent to a follower.
type onTheWay struct {
	index  wal.Index
	silent int  // ticks since the follower was heard of
	moves  bool // the follower has begun to fetch it
}

// arrived tells Raft that a follower has stored its snapshot. Raft notices that by itself only while the log
// has the next entry. An idle group has none, and would wait until watchSnapshots gives up.
func (g *Group) arrived(m *pb.Message) {
	from := wal.ReplicaID(m.GetFrom())
	if w, ok := g.snapshots[from]; ok && !m.GetReject() && wal.Index(m.GetIndex()) >= w.index {
		delete(g.snapshots, from)
		g.rn.ReportSnapshot(from, true)
	}
}

// watchSnapshots reports lost snapshots to Raft, which would wait for them for ever.
func (g *Group) watchSnapshots(n int) {
	g.sinceWatch += n
	if g.sinceWatch < 10 || !g.Leading() {
		return
	}
	waited := g.sinceWatch
	g.sinceWatch = 0
	for _, p := range g.rn.Peers() {
		if !p.Snapshotting {
			delete(g.snapshots, p.ID)
			continue
		}
		w := g.snapshots[p.ID]
		if w.silent += waited; w.silent > snapshotTicks {
			delete(g.snapshots, p.ID)
			g.rn.ReportSnapshot(p.ID, false)
			continue
		}
		g.watch(p.ID, w)
	}
}

func (g *Group) watch(id wal.ReplicaID, w onTheWay) {
	if g.snapshots == nil { // few groups ever send one
		g.snapshots = map[wal.ReplicaID]onTheWay{}
	}
	g.snapshots[id] = w
}

// SnapshotMoves reports that a follower is making progress with its snapshot.
func (g *Group) SnapshotMoves(node wal.ReplicaID) {
	for id, w := range g.snapshots {
		if id.Registration() == node {
			w.silent, w.moves = 0, true
			g.snapshots[id] = w
		}
	}
}

// RenewSnapshots has Raft replace the snapshots before an index that their followers have not begun to fetch.
func (g *Group) RenewSnapshots(before wal.Index) {
	if len(g.snapshots) == 0 {
		return
	}
	for _, p := range g.rn.Peers() {
		if w, ok := g.snapshots[p.ID]; ok && !w.moves && w.index < before {
			delete(g.snapshots, p.ID)
			g.rn.ReportSnapshot(p.ID, false)
		}
	}
}

// SnapshotOffered reports whether another snapshot waits for the end of Machine.Prepare.
func (g *Group) SnapshotOffered() bool { return g.offered != nil }

// hold keeps a snapshot from Raft until everything that it stands for is on disk. If another one arrives
// meanwhile, it is from a new leader, or replaces one that was lost with a link. It is handled next, so that
// its sender does not have to wait until it gives up.
func (g *Group) hold(m *pb.Message) {
	sn := m.Snapshot
	pos := wal.Position{Index: wal.Index(sn.GetMetadata().GetIndex()), Term: wal.Term(sn.GetMetadata().GetTerm())}
	switch {
	case pos.Index <= g.applied:
		_ = g.rn.Step(m) // stale: Raft responds with its own position
		g.kick()
		return
	case g.holding:
		g.offered = m
		return
	case g.birthPending:
		g.offered = m
		if len(g.writing) == 0 {
			g.noteConf(0) // any write will do, since the log keeps their order
		}
		return
	}
	g.holding = true
	g.m.Prepare(wal.ReplicaID(m.GetFrom()), sn.Data, pos, func(ok bool) {
		next := g.offered
		g.holding, g.offered = false, nil
		if ok {
			g.take(m)
			g.kick()
		}
		newer := next.GetTerm() > m.GetTerm() || wal.Index(next.GetSnapshot().GetMetadata().GetIndex()) > pos.Index
		if next != nil && (!ok || newer) { // the leader waits for the response to its latest snapshot
			g.hold(next)
		}
	})
}

// holdOffered continues with a snapshot that has waited for the replica's first write.
func (g *Group) holdOffered() {
	if m := g.offered; m != nil && !g.holding {
		g.offered = nil
		g.hold(m)
	}
}

// take hands Raft a snapshot whose state is on disk. If a new term has begun, the snapshot gets that term, so
// that Raft accepts it: what is committed stays committed in every term, and the state on disk must not be
// ahead of the log.
func (g *Group) take(m *pb.Message) {
	now := g.rn.HardState().Term
	if wal.Term(m.GetTerm()) >= now || g.Leading() {
		_ = g.rn.Step(m)
		return
	}
	term, from := uint64(now), m.GetFrom()
	if g.role.Leader != 0 && g.role.Leader != g.c.Self {
		from = uint64(g.role.Leader)
	}
	_ = g.rn.Step(&pb.Message{Type: m.Type, From: &from, To: m.To, Term: &term, Snapshot: m.Snapshot})
	if g.role.Leader == 0 {
		g.rn.ForgetLeader()
	}
}

// settle makes the log on disk begin where Start does. After a crash between storing a snapshot or segments
// and writing that to the log, the next entries would leave a gap in it.
func (g *Group) settle() {
	base, r := g.born.Start.Base, g.born.Restored
	if base.Index == 0 || r != nil && r.Base.Index >= base.Index {
		return
	}
	w := wal.Write{Group: g.c.Group}
	if n := len(g.born.Start.Entries); n > 0 || r != nil && r.Last() == base {
		w.Release = &base
	} else {
		w.Reset = &base
	}
	g.ctx.Send(g.c.Node.WAL, &message.WriteLog{Write: w})
}
