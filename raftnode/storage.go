package raftnode

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// storage implements raft.Storage with the entries after base, in memory.
type storage struct {
	hard wal.HardState
	conf *pb.ConfState
	base wal.Position
	// The entries from base.Index+1 on. Raft's own form would take five objects per entry, which slows down
	// garbage collection.
	entries []wal.Entry
	bytes   int
	whole   wal.Index // see Node.Together
	// snapshot returns the snapshot for a follower that needs entries up to base. ok is false if there is
	// none now.
	snapshot func() (data []byte, pos wal.Position, conf *pb.ConfState, ok bool)
}

func (s *storage) last() wal.Index { return s.base.Index + wal.Index(len(s.entries)) }

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return &pb.HardState{Term: ptr(uint64(s.hard.Term)), Vote: ptr(uint64(s.hard.Vote)), Commit: ptr(uint64(s.hard.Commit))}, s.conf, nil
}

// Entries implements raft.Storage; see invariant 1.
func (s *storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if wal.Index(lo) <= s.base.Index {
		return nil, raft.ErrCompacted
	}
	if wal.Index(hi) > s.last()+1 {
		return nil, raft.ErrUnavailable
	}
	view := s.entries[lo-uint64(s.base.Index)-1 : hi-uint64(s.base.Index)-1]
	size := uint64(0)
	for i := range view {
		if size += uint64(len(view[i].Data)) + 24; size > maxSize && i > 0 {
			view = view[:max(i, s.together(view))]
			break
		}
	}
	return toRaft(view), nil
}

// together returns how many of these entries to send so that the one given to Node.Together is among them. It
// returns 0 if they are too large, or if it is not there.
func (s *storage) together(view []wal.Entry) int {
	size := 0
	for i := range view {
		if size += len(view[i].Data); size > maxTogether {
			return 0
		}
		if view[i].Index == s.whole {
			return i + 1
		}
	}
	return 0
}

// Term implements raft.Storage.
func (s *storage) Term(i uint64) (uint64, error) {
	switch x := wal.Index(i); {
	case x == s.base.Index:
		return uint64(s.base.Term), nil
	case x < s.base.Index:
		return 0, raft.ErrCompacted
	case x > s.last():
		return 0, raft.ErrUnavailable
	default:
		return uint64(s.entries[x-s.base.Index-1].Term), nil
	}
}

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return uint64(s.last()), nil }

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return uint64(s.base.Index) + 1, nil }

// Snapshot implements raft.Storage.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	data, pos, conf, ok := s.snapshot()
	if !ok {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{Index: ptr(uint64(pos.Index)), Term: ptr(uint64(pos.Term)), ConfState: conf}}, nil
}

// append adds entries that Raft has handed out. It returns the first index that they replace, or 0.
func (s *storage) append(es []wal.Entry) (truncated wal.Index) {
	if len(es) == 0 {
		return 0
	}
	first := es[0].Index
	if first <= s.last() {
		truncated = first
		keep := int(first - s.base.Index - 1)
		s.bytes -= wal.BytesOf(s.entries[keep:])
		clear(s.entries[keep:])
		s.entries = s.entries[:keep]
	}
	s.bytes += wal.BytesOf(es)
	s.entries = append(s.entries, es...)
	return truncated
}

// compact removes the entries up to an index.
func (s *storage) compact(upTo wal.Index) {
	if upTo <= s.base.Index {
		return
	}
	upTo = min(upTo, s.last())
	n := int(upTo - s.base.Index)
	s.base = wal.Position{Index: upTo, Term: s.entries[n-1].Term}
	s.bytes -= wal.BytesOf(s.entries[:n])
	clear(s.entries[:n])
	s.entries = s.entries[n:]
	if len(s.entries) == 0 || cap(s.entries) > 4*len(s.entries)+64 {
		s.entries = append([]wal.Entry(nil), s.entries...) // free the old array
	}
}

// raftEntry is an entry in Raft's form, with the values that its fields point to.
type raftEntry struct {
	pb.Entry
	index, term uint64
	kind        pb.EntryType
}

// toRaft converts entries to Raft's form, with one allocation for all of them.
func toRaft(es []wal.Entry) []*pb.Entry {
	out, made := make([]*pb.Entry, len(es)), make([]raftEntry, len(es))
	for i := range es {
		made[i].set(&es[i])
		out[i] = &made[i].Entry
	}
	return out
}

func fromRaft(es []*pb.Entry) []wal.Entry {
	out := make([]wal.Entry, len(es))
	for i, e := range es {
		out[i] = wal.Entry{Index: wal.Index(e.GetIndex()), Term: wal.Term(e.GetTerm()), Type: wal.EntryType(e.GetType()), Data: e.Data}
	}
	return out
}

func ptr[T any](v T) *T { return &v }
