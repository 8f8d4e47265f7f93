package raftgroup

import (
	"bytes"
	"encoding/binary"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/wal"
)

// divergence is the state of a replica that has committed entries which its leader lacks. This can only happen if a voter
// whose disk was rolled back forms a majority with one that was down. This replica may have the last copy, so it ignores
// that leader. If a majority ignores the leader, it elects another one.
type divergence struct {
	leader wal.ReplicaID
	term   wal.Term // of the leader
	commit wal.Index
}

// storedDivergence returns the state from before a restart, or nil.
func storedDivergence(c *Config) *divergence {
	if commit, ok := c.Node.Divergences.Commit(c.Group); ok {
		return &divergence{commit: commit}
	}
	return nil
}

// Diverge marks the replica as diverged from the current leader. The owner calls it when its committed state contradicts the
// leader's snapshot.
func (g *Group) Diverge() { g.diverge(g.role.Leader, g.role.Term) }

// DivergeFrom marks the replica as diverged from the sender of a message that contradicts its log.
func (g *Group) DivergeFrom(m *pb.Message) {
	g.diverge(wal.ReplicaID(m.GetFrom()), wal.Term(m.GetTerm()))
}

// Ignores reports whether the replica has diverged from the leader of a term.
func (g *Group) Ignores(term wal.Term) bool { return g.diverged != nil && g.diverged.term == term }

// leaderLeft stops ignoring the leader if it was on the given node, so that its messages are checked again. The node may
// come back with the right disk, in the same term.
func (d *divergence) leaderLeft(node wal.ReplicaID) {
	if d != nil && d.leader.Registration() == node {
		d.term = 0
	}
}

// fromOtherHistory reports whether a message comes from a diverged log and must be ignored. It records any divergence that
// it detects.
func (g *Group) fromOtherHistory(m *pb.Message) bool {
	t := m.GetType()
	if t == pb.MsgAppResp && !m.GetReject() && wal.Index(m.GetIndex()) > g.rn.Last() {
		return true // its sender has committed more than this leader has, and must not count for a majority
	}
	if g.rn.Contradicts(m) || (t == pb.MsgApp && g.otherFingerprints(m)) {
		g.DivergeFrom(m)
	}
	return g.Ignores(wal.Term(m.GetTerm())) && (t == pb.MsgApp || t == pb.MsgHeartbeat || t == pb.MsgSnap)
}

// fingerprinted returns the log positions whose fingerprints an append carries. A rolled-back voter may also elect a second
// leader in the same term, whose entries Raft cannot tell from the first one's. So the context of an append has the
// fingerprints of the log before and at its first entry. Raft and earlier releases ignore it.
func fingerprinted(m *pb.Message) [2]wal.Position {
	at := [2]wal.Position{{Index: wal.Index(m.GetIndex()), Term: wal.Term(m.GetLogTerm())}}
	// Within a term, appends with and without entries share one context.
	if len(m.Entries) > 0 && m.Entries[0].GetTerm() != m.GetLogTerm() {
		at[1] = wal.Position{Index: at[0].Index + 1, Term: wal.Term(m.Entries[0].GetTerm())}
	}
	return at
}

func (g *Group) addFingerprints(m *pb.Message) {
	var b [8]byte
	for i, at := range fingerprinted(m) {
		binary.LittleEndian.PutUint32(b[4*i:], g.m.Fingerprint(at, false))
	}
	if !bytes.Equal(g.prints, b[:]) {
		g.prints = append([]byte(nil), b[:]...)
	}
	m.Context = g.prints
}

func (g *Group) otherFingerprints(m *pb.Message) bool {
	if len(m.Context) != 8 || m.GetTo() != uint64(g.c.Self) {
		return false
	}
	for i, at := range fingerprinted(m) {
		own, other := g.m.Fingerprint(at, true), binary.LittleEndian.Uint32(m.Context[4*i:])
		if own != 0 && own != other && (other != 0 || g.diverged != nil) {
			return true
		}
	}
	return false
}

func (g *Group) diverge(leader wal.ReplicaID, term wal.Term) {
	n := g.c.Node
	g.diverged = &divergence{leader, term, g.rn.HardState().Commit}
	n.Divergences.Add(g.c.Group, g.c.Name, g.diverged.commit)
	if n.Probe != nil {
		n.Probe(&actors.Diverged{Group: g.c.Group})
	}
}

// EndDivergence is called when the replica commits further entries, or is removed.
func (g *Group) EndDivergence() {
	if g.diverged != nil {
		g.diverged = nil
		g.c.Node.Divergences.Remove(g.c.Group)
	}
}

// NoteApplied stores the commit index, as a group does when it falls idle. After a crash its last entries would otherwise
// count as uncommitted, and a diverged leader could overwrite them.
func (g *Group) NoteApplied() {
	if conf := g.rn.Conf(); g.applied > g.noted && len(conf.GetVoters())+len(conf.GetLearners()) > 1 {
		g.noted = g.applied
		g.Note(g.ctx)
	}
}
