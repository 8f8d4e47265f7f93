package raftnode

import (
	"bytes"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// solo is the unapplied end of the log of a leader that is its group's only member. Such a leader needs no Raft
// instance: an entry is committed once it is durable. Raft would take 50 allocations for each append to find that out.
type solo struct {
	// These follow each other in the log, after the storage's commit index.
	durable  []wal.Entry
	writing  [][]wal.Entry // one for each append in flight
	proposed []wal.Entry   // not handed out yet

	bytes int // of all of them
	reads []raft.ReadState
}

// soloDone is the response to each append of a solo. Only its address matters.
var soloDone = []*pb.Message{{}}

func (s *solo) hasReady() bool { return len(s.durable)+len(s.proposed)+len(s.reads) > 0 }

func (s *solo) propose(st *storage, data [][]byte) error {
	size := 0
	for _, d := range data {
		size += len(d)
	}
	if s.bytes > 0 && size > 0 && s.bytes+size > MaxUncommitted {
		return raft.ErrProposalDropped
	}
	s.bytes += size
	s.proposed = slices.Grow(s.proposed, len(data))
	for _, d := range data {
		index := st.last() + wal.Index(len(s.proposed)) + 1
		s.proposed = append(s.proposed, wal.Entry{Index: index, Term: st.hard.Term, Data: bytes.Clone(d)})
	}
	return nil
}

func (s *solo) ready(st *storage) Ready {
	out := Ready{Entries: slices.Clip(s.proposed), Committed: s.durable, Reads: s.reads}
	st.hard.Commit = s.committed(st)
	s.bytes -= wal.BytesOf(s.durable)
	s.proposed, s.durable, s.reads = nil, nil, nil
	if len(out.Entries) > 0 {
		st.append(out.Entries)
		s.writing = append(s.writing, out.Entries)
		out.Appends = []Append{{Write: true, Entries: out.Entries, HardState: new(st.hard), Responses: soloDone}}
	}
	return out
}

// committed returns the last durable index.
func (s *solo) committed(st *storage) wal.Index { return st.hard.Commit + wal.Index(len(s.durable)) }

// written ends the oldest append in flight.
func (s *solo) written() {
	if s.durable == nil {
		s.durable = s.writing[0]
	} else {
		s.durable = append(s.durable, s.writing[0]...)
	}
	s.writing = slices.Delete(s.writing, 0, 1)
}

// Solo reports whether this replica leads a group without other members, and does so without a Raft instance.
func (n *Node) Solo() bool { return n.solo != nil }

func (n *Node) onlyMember() bool {
	c := n.st.conf
	return len(c.GetVoters()) == 1 && c.Voters[0] == uint64(n.id) && len(c.VotersOutgoing)+len(c.Learners) == 0
}

// beginSolo replaces the Raft instance if that is possible now, and reports whether there is a solo.
func (n *Node) beginSolo() bool {
	if n.solo == nil && len(n.inherited) == 0 && n.onlyMember() {
		n.Release()
		if n.rn == nil && n.leader == n.id {
			n.solo = &solo{}
		}
	}
	return n.solo != nil
}

// endSolo builds a Raft instance that has what the solo has under way. The leadership is resumed at the commit index,
// and the later entries are proposed again on a scratch log. Nothing is written twice.
func (n *Node) endSolo() {
	s, kept := n.solo, *n.st
	n.solo = nil
	*n.st = storage{conf: kept.conf, hard: kept.hard, base: wal.Position{Index: kept.hard.Commit, Term: kept.hard.Term}}
	n.resume()
	handOut := func(entries []wal.Entry) []*pb.Message {
		if len(entries) == 0 {
			return nil
		}
		n.proposeAgain(entries)
		return n.Ready().Appends[0].Responses
	}
	done := handOut(s.durable)
	for _, entries := range s.writing {
		n.inherited = append(n.inherited, handOut(entries))
	}
	if n.st.last() != kept.last() || n.st.hard != kept.hard {
		panic("BUG: " + n.config.Name + ": Raft took over another log than the solo's")
	}
	*n.st = kept
	n.AppendDone(done)
	if len(s.proposed) > 0 {
		n.proposeAgain(s.proposed)
	}
	for _, r := range s.reads {
		n.rn.ReadIndex(r.RequestCtx)
	}
}

func (n *Node) proposeAgain(entries []wal.Entry) {
	m := &pb.Message{Type: pb.MsgProp.Enum(), From: new(uint64(n.id)), Entries: toRaft(entries)}
	if err := n.rn.Step(m); err != nil {
		panic("BUG: " + n.config.Name + ": Raft refuses the solo's entries: " + err.Error())
	}
}

// soloWritten handles soloDone, also if the solo has ended since.
func (n *Node) soloWritten() {
	if n.solo != nil {
		n.solo.written()
		return
	}
	responses := n.inherited[0]
	n.inherited = slices.Delete(n.inherited, 0, 1)
	n.AppendDone(responses)
}
