package raftgroup

import (
	"bytes"
	"encoding/binary"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/wal"
)

// divergence is the state of a replica that has committed entries which its leader lacks. That takes a rolled-back
// voter who forms a majority with one that was down. This replica may have the last copy, so it ignores that leader.
// If a majority does, it elects another one.
type divergence struct {
	term   wal.Term // of the leader
	commit wal.Index
}

// storedDivergence returns the state from before a restart, or nil.
func storedDivergence(c *Config) *divergence {
	if commit, ok := c.Node.Divergences().Commit(c.Group); ok {
		return &divergence{commit: commit}
	}
	return nil
}

// Diverge is for an owner whose committed state contradicts the leader's snapshot.
func (g *Group) Diverge() { g.diverge(g.role.Term) }

// fromOtherHistory reports whether a message must be ignored.
func (g *Group) fromOtherHistory(m *pb.Message) bool {
	t := m.GetType()
	if t == pb.MsgAppResp && !m.GetReject() && wal.Index(m.GetIndex()) > g.rn.Last() {
		return true // its sender has committed more than this leader has, and must not count for a majority
	}
	if g.rn.Contradicts(m) || t == pb.MsgApp && g.otherFingerprints(m) {
		g.diverge(wal.Term(m.GetTerm()))
	}
	return g.diverged != nil && g.diverged.term == wal.Term(m.GetTerm()) &&
		(t == pb.MsgApp || t == pb.MsgHeartbeat || t == pb.MsgSnap)
}

// A rolled-back voter may also elect a second leader in the same term, whose entries Raft cannot tell from the first
// one's. So the context of an append has the fingerprints of the terms before and at its first entry. Raft and
// earlier releases ignore it.
func fingerprintedTerms(m *pb.Message) [2]wal.Term {
	terms := [2]wal.Term{wal.Term(m.GetLogTerm())}
	if len(m.Entries) > 0 {
		terms[1] = wal.Term(m.Entries[0].GetTerm())
	}
	if terms[1] == terms[0] { // appends with and without entries then share one context
		terms[1] = 0
	}
	return terms
}

func (g *Group) addFingerprints(m *pb.Message) {
	var b [8]byte
	for i, term := range fingerprintedTerms(m) {
		binary.LittleEndian.PutUint32(b[4*i:], g.m.Fingerprint(term, false))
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
	for i, term := range fingerprintedTerms(m) {
		own, other := g.m.Fingerprint(term, true), binary.LittleEndian.Uint32(m.Context[4*i:])
		if own != 0 && own != other && (other != 0 || g.diverged != nil) {
			return true
		}
	}
	return false
}

func (g *Group) diverge(term wal.Term) {
	n := g.c.Node
	g.diverged = &divergence{term, g.rn.HardState().Commit}
	n.Divergences().Add(g.c.Group, g.c.Name, g.diverged.commit)
	if n.Probe != nil {
		n.Probe(&actors.Diverged{Group: g.c.Group})
	}
}

// EndDivergence is called when the replica commits further entries, or is removed.
func (g *Group) EndDivergence() {
	if g.diverged != nil {
		g.diverged = nil
		g.c.Node.Divergences().Remove(g.c.Group)
	}
}

// noteIdle stores the commit index of a group that falls idle. After a crash its last entries would otherwise count
// as uncommitted, and yield to such a leader.
func (g *Group) noteIdle() {
	if g.applied > g.noted && len(g.rn.Conf().GetVoters()) > 1 {
		g.noted = g.applied
		g.Note(g.ctx)
	}
}
