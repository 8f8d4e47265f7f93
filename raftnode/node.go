package raftnode

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"chronik/wal"
)

// MaxUncommitted limits the payload that a leader has proposed and that is not committed yet, in bytes.
// Beyond it proposals are dropped.
const MaxUncommitted = 64 << 20

// maxInflight is how many appends a follower may have unacknowledged. Through the object store, each takes about half a
// second. Raft allocates the window as it fills.
const maxInflight = 4096

// Config of one replica of a group.
type Config struct {
	ID             wal.ReplicaID
	ElectionTicks  int // default 10
	HeartbeatTicks int // default 1
	Name           string
}

// Start is what a replica begins with: a recovered log, or a new group. Applied is the last index whose
// effects the owner already has, and Conf is the configuration as of that index.
type Start struct {
	HardState wal.HardState
	Base      wal.Position
	Entries   []wal.Entry
	Conf      *pb.ConfState
	Applied   wal.Index
}

// Node is one replica of a group. It has one owner, and is not safe for concurrent use.
type Node struct {
	id wal.ReplicaID
	rn *raft.RawNode // nil after Release
	st *storage
	// commitOnly is set while Raft can have no output except a higher commit index; see commit_only.go.
	commitOnly bool
	commit     wal.Index // Raft's commit index, while commitOnly is set

	silent   []uint64 // peers that have sent nothing since ReportLost
	config   Config
	readTerm wal.Term      // of the last read
	leader   wal.ReplicaID // as of Release
}

// Role says who leads the group, and which state this replica is in.
type Role struct {
	Leader wal.ReplicaID // 0 if unknown
	Term   wal.Term
	State  raft.StateType
}

// Append is a part of the log to make durable. When it is, pass Responses to AppendDone. If Write is false,
// there is nothing to write, but Responses must wait until all earlier appends are durable.
type Append struct {
	Write     bool
	Entries   []wal.Entry
	HardState *wal.HardState
	Reset     *wal.Position
	Responses []*pb.Message
}

// Ready is what is to be done now, in this order: install Snapshot, take note of Entries, give Appends to the
// WAL, send Messages, apply Committed, and call Applied.
type Ready struct {
	Snapshot  *pb.Snapshot
	Truncated wal.Index   // first index that Entries replace; 0: none
	Entries   []wal.Entry // handed out now: the new end of the log
	Appends   []Append
	Messages  []*pb.Message
	Committed []wal.Entry
	applied   []*pb.Message
	RoleSeen  bool // Role may have changed
	Reads     []raft.ReadState
}

// New returns a replica. It calls snapshot when a follower needs entries that are no longer in memory.
func New(c Config, s Start, snapshot func() ([]byte, wal.Position, *pb.ConfState, bool)) (*Node, error) {
	if c.ElectionTicks == 0 {
		c.ElectionTicks = 10
	}
	if c.HeartbeatTicks == 0 {
		c.HeartbeatTicks = 1
	}
	st := &storage{hard: s.HardState, base: s.Base, conf: s.Conf, snapshot: snapshot}
	st.append(s.Entries)
	if st.hard.Commit < st.base.Index { // everything in segments or a snapshot is committed
		st.hard.Commit = st.base.Index
	}
	if st.hard.Term < st.base.Term {
		st.hard.Term, st.hard.Vote = st.base.Term, 0 // its vote was in an older term
	}
	n := &Node{id: c.ID, st: st, config: c}
	if err := n.start(s.Applied); err != nil {
		return nil, err
	}
	return n, nil
}

// start builds the Raft instance from the storage.
func (n *Node) start(applied wal.Index) error {
	c, st := &n.config, n.st
	rn, err := raft.NewRawNode(&raft.Config{
		ID: uint64(c.ID), ElectionTick: c.ElectionTicks, HeartbeatTick: c.HeartbeatTicks, Storage: st, Applied: uint64(applied),
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: maxInflight, MaxInflightBytes: 16 << 20, MaxCommittedSizePerReady: maxCommitted,
		MaxUncommittedEntriesSize: MaxUncommitted, PreVote: true, CheckQuorum: true, AsyncStorageWrites: true,
		DisableProposalForwarding: true, StepDownOnRemoval: true, Logger: logger{c.Name},
	})
	if err != nil {
		return fmt.Errorf("starting %s: %w", c.Name, err)
	}
	n.rn = rn
	return nil
}

// ErrForged refuses messages that only the local storage may send, or that are not for this replica.
var ErrForged = errors.New("invalid Raft message from peer")

// Step handles a message from a peer.
func (n *Node) Step(m *pb.Message) error {
	from := m.GetFrom()
	if raft.IsLocalMsg(m.GetType()) || from == raft.LocalAppendThread || from == raft.LocalApplyThread || from == uint64(n.id) || m.GetTo() != uint64(n.id) {
		return ErrForged
	}
	if c := len(m.Context); m.GetType() == pb.MsgHeartbeatResp && c != 0 && c != 8 { // raft takes the context for the number of a read
		return ErrForged
	}
	if i := slices.Index(n.silent, from); i >= 0 {
		n.silent = slices.Delete(n.silent, i, i+1)
	}
	if m.GetType() == pb.MsgReadIndex { // Raft numbers a follower's read like one of the leader
		n.readTerm = n.Role().Term
	}
	if n.rn == nil && m.GetType() == pb.MsgHeartbeatResp && wal.Term(m.GetTerm()) <= n.st.hard.Term {
		return nil // to the last heartbeat before Release
	}
	if m.GetType() == pb.MsgApp {
		// Raft's response shares this pointer and waits for the disk. A pointer into a decoded message would keep its
		// entries alive, including those that Raft has refused and no budget counts.
		m.From = new(from)
	}
	return n.raw().Step(m)
}

// Propose appends entries in one step, all or none. After an error none of them will ever be in the log.
func (n *Node) Propose(data [][]byte) error {
	m, entries := newLocalMessage(pb.MsgProp, uint64(n.id), len(data))
	defer m.free()
	for i, d := range data {
		entries[i].Data = d
	}
	return n.raw().Step(&m.message)
}

// Tick advances Raft's clock by one tick.
func (n *Node) Tick() {
	commitOnly := n.commitOnly // a leader without peers sends no heartbeats, and never loses its quorum
	n.raw().Tick()
	n.commitOnly = commitOnly
}

// Heartbeat has a leader send heartbeats without advancing its clock. Raft takes that only from a local sender.
func (n *Node) Heartbeat() {
	_ = n.raw().Step(&pb.Message{Type: pb.MsgBeat.Enum(), From: ptr(raft.LocalApplyThread)})
}

// Campaign starts an election (a pre-vote) now.
func (n *Node) Campaign() { _ = n.raw().Campaign() }

// ForgetLeader lets a follower vote at once, because the link to its leader is dead.
func (n *Node) ForgetLeader() { _ = n.raw().ForgetLeader() }

// TransferLeader asks Raft to hand leadership over. Raft silently ignores this if it is not possible.
func (n *Node) TransferLeader(to wal.ReplicaID) { n.raw().TransferLeader(uint64(to)) }

// Transferring reports whether leadership is being handed over. No proposal is taken until that has
// succeeded, or an election timeout has passed.
func (n *Node) Transferring() bool {
	return n.rn != nil && n.rn.BasicStatus().LeadTransferee != raft.None
}

// ReadIndex asks for a linearizable read point. It comes in Ready.Reads, or never.
func (n *Node) ReadIndex(ctx []byte) {
	n.readTerm = n.Role().Term
	n.raw().ReadIndex(ctx)
}

// ReportUnreachable makes Raft probe the peer instead of streaming to it.
func (n *Node) ReportUnreachable(id wal.ReplicaID) {
	if n.rn != nil {
		n.rn.ReportUnreachable(uint64(id))
	}
}

// ReportLost makes a peer inactive until its next message. Raft would need ticks for that, and an idle group gets none.
func (n *Node) ReportLost(id wal.ReplicaID) {
	if !slices.Contains(n.silent, uint64(id)) {
		n.silent = append(n.silent, uint64(id))
	}
}

// ReportSnapshot tells Raft whether a snapshot has reached the peer.
func (n *Node) ReportSnapshot(id wal.ReplicaID, ok bool) {
	status := raft.SnapshotFailure
	if ok {
		status = raft.SnapshotFinish
	}
	n.raw().ReportSnapshot(uint64(id), status)
}

// HardState returns the current term and vote, and the commit index as of the last Ready. Raft may already
// know a higher one, for entries that have just replaced the end of the log and are not on disk yet.
func (n *Node) HardState() wal.HardState {
	if n.rn == nil {
		return n.st.hard
	}
	hs := n.rn.BasicStatus().HardState
	return wal.HardState{Term: wal.Term(hs.GetTerm()), Vote: wal.ReplicaID(hs.GetVote()), Commit: min(n.st.hard.Commit, n.st.last())}
}

// HasReady reports whether there is anything to do.
func (n *Node) HasReady() bool {
	if n.commitOnly {
		return n.commit > n.st.hard.Commit
	}
	return n.rn != nil && n.rn.HasReady()
}

// Role returns the role as of the last Ready.
func (n *Node) Role() Role {
	if n.rn == nil {
		return n.releasedRole()
	}
	st := n.rn.BasicStatus()
	return Role{Leader: wal.ReplicaID(st.Lead), Term: wal.Term(st.HardState.GetTerm()), State: st.RaftState}
}

// Ready returns what is to be done. Call it only if HasReady.
func (n *Node) Ready() Ready {
	if committed := n.takeCommitted(); committed != nil {
		return Ready{Committed: committed}
	}
	rd := n.raw().Ready()
	newTerm := rd.HardState != nil && wal.Term(rd.HardState.GetTerm()) != n.st.hard.Term
	out := Ready{Reads: rd.ReadStates, RoleSeen: rd.SoftState != nil || newTerm}
	if sn := rd.Snapshot; sn != nil && sn.GetMetadata().GetIndex() > 0 {
		out.Snapshot = sn
		n.st.base = wal.Position{Index: wal.Index(sn.GetMetadata().GetIndex()), Term: wal.Term(sn.GetMetadata().GetTerm())}
		n.st.entries, n.st.bytes = nil, 0
		n.st.conf = sn.GetMetadata().GetConfState()
	}
	if len(rd.Entries) > 0 {
		out.Entries = fromRaft(rd.Entries)
		out.Truncated = n.st.append(out.Entries)
	}
	// A Ready has at most one message for each of the two threads, and the one that appends has all its entries.
	out.Messages = rd.Messages[:0]
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			if a := n.append(m, out.Entries); a.Write || len(a.Responses) > 0 { // else only the commit index has moved
				out.Appends = append(out.Appends, a)
			}
		case raft.LocalApplyThread:
			out.Committed, out.applied = fromRaft(m.Entries), m.Responses
		default:
			out.Messages = append(out.Messages, m)
		}
	}
	n.commitOnly, n.commit = n.onlyCommitsFollow(), n.st.hard.Commit
	return out
}

func (n *Node) append(m *pb.Message, entries []wal.Entry) Append {
	a := Append{Responses: m.Responses, Entries: entries}
	a.Write = len(m.Entries) > 0 || m.Snapshot != nil
	if sn := m.Snapshot; sn != nil {
		a.Reset = &wal.Position{Index: wal.Index(sn.GetMetadata().GetIndex()), Term: wal.Term(sn.GetMetadata().GetTerm())}
	}
	if m.Term != nil {
		hs := wal.HardState{Term: wal.Term(m.GetTerm()), Vote: wal.ReplicaID(m.GetVote()), Commit: wal.Index(m.GetCommit())}
		a.Write = a.Write || hs.Term != n.st.hard.Term || hs.Vote != n.st.hard.Vote
		n.st.hard = hs
	}
	if a.Write { // write the newest hard state with it, after the entries
		hs := n.st.hard
		hs.Commit = min(hs.Commit, n.st.last())
		a.HardState = &hs
	}
	return a
}

// AppendDone handles the responses of a durable append: it steps those for this replica, and returns those
// for peers, in the same array.
func (n *Node) AppendDone(responses []*pb.Message) (send []*pb.Message) {
	send = responses[:0]
	commitOnly := n.commitOnly
	for _, m := range responses {
		if m.GetTo() == uint64(n.id) {
			_ = n.raw().Step(m)
		} else {
			send = append(send, m)
		}
	}
	if commitOnly {
		n.commitOnly, n.commit = true, wal.Index(n.rn.BasicStatus().GetCommit())
	}
	return send
}

// Applied tells Raft that Ready.Committed was applied.
func (n *Node) Applied(rd *Ready) {
	for _, m := range rd.applied {
		_ = n.raw().Step(m)
	}
}

// ApplyConfChange applies a membership entry and returns the configuration after it.
func (n *Node) ApplyConfChange(e wal.Entry) *pb.ConfState {
	var cc pb.ConfChangeV2
	if e.Type == wal.EntryConfChange {
		var v1 pb.ConfChange
		if err := proto.Unmarshal(e.Data, &v1); err != nil {
			panic("BUG: a committed membership change does not decode: " + err.Error())
		}
		cc = *v1.AsV2()
	} else if err := proto.Unmarshal(e.Data, &cc); err != nil {
		panic("BUG: a committed membership change does not decode: " + err.Error())
	}
	n.st.conf = n.raw().ApplyConfChange(&cc)
	return n.st.conf
}

// ProposeConfChange proposes a membership change.
func (n *Node) ProposeConfChange(cc *pb.ConfChangeV2) error { return n.raw().ProposeConfChange(cc) }

// Conf returns the applied configuration.
func (n *Node) Conf() *pb.ConfState { return n.st.conf }

// Base returns the last position that is no longer in memory.
func (n *Node) Base() wal.Position { return n.st.base }

// Last returns the last index of the log, durable or not.
func (n *Node) Last() wal.Index { return n.st.last() }

// TermAt returns the term of an index that is in memory.
func (n *Node) TermAt(i wal.Index) (wal.Term, bool) {
	t, err := n.st.Term(uint64(i))
	return wal.Term(t), err == nil
}

// Bytes returns the size of the entries in memory.
func (n *Node) Bytes() int { return n.st.bytes }

// Entry returns an entry that is in memory.
func (n *Node) Entry(i wal.Index) (wal.Entry, bool) {
	if i <= n.st.base.Index || i > n.st.last() {
		return wal.Entry{}, false
	}
	return n.st.entries[i-n.st.base.Index-1], true
}

// Locate records where the log has written some entries, beginning at first. Those that were replaced meanwhile are
// skipped.
func (n *Node) Locate(entries []wal.Entry, first wal.Location) {
	at := first
	for i := range entries {
		e := &entries[i]
		if have, ok := n.Entry(e.Index); ok && have.Term == e.Term && at.File != nil {
			n.st.entries[e.Index-n.st.base.Index-1].At = at
		}
		at = at.After(e)
	}
}

// maxTogether is how many bytes Together adds to a message, at most, since a full disk has little room.
const maxTogether = 8 << 20

// Together has an entry sent to followers in one message with all entries that they lack before it, even if
// the message becomes larger than usual. It is for commands that make room: a follower with a full disk
// refuses batches, unless such a command comes with them.
func (n *Node) Together(i wal.Index) { n.st.whole = i }

// Compact removes entries up to an index from memory. They must be applied, and durable elsewhere.
func (n *Node) Compact(upTo wal.Index) { n.st.compact(upTo) }

// Peer is a leader's view of one replica.
type Peer struct {
	ID           wal.ReplicaID
	Match        wal.Index
	Active       bool
	Learner      bool
	Snapshotting bool
	// Streaming is Raft's replicate state. WindowFull is set if the next append has to wait for a response.
	Streaming, WindowFull bool
}

// Peers lists the replicas by id, including this one. The values are valid only on the leader.
func (n *Node) Peers() []Peer {
	if n.rn == nil {
		return n.members()
	}
	ps := make([]Peer, 0, len(n.st.conf.GetVoters())+len(n.st.conf.GetLearners()))
	n.rn.WithProgress(func(id uint64, t raft.ProgressType, pr tracker.Progress) {
		ps = append(ps, Peer{ID: wal.ReplicaID(id), Match: wal.Index(pr.Match), Active: pr.RecentActive && !slices.Contains(n.silent, id) || id == uint64(n.id),
			Learner: t == raft.ProgressTypeLearner, Snapshotting: pr.State == tracker.StateSnapshot,
			Streaming: pr.State == tracker.StateReplicate, WindowFull: pr.MsgAppFlowPaused})
	})
	return ps
}

// logger drops raft's own chatter and turns its panics into ours.
type logger struct{ name string }

func (logger) Debug(...any)            {}
func (logger) Debugf(string, ...any)   {}
func (logger) Error(...any)            {}
func (logger) Errorf(string, ...any)   {}
func (logger) Info(...any)             {}
func (logger) Infof(string, ...any)    {}
func (logger) Warning(...any)          {}
func (logger) Warningf(string, ...any) {}
func (l logger) Fatal(v ...any)        { panic("BUG: raft of " + l.name + ": " + fmt.Sprint(v...)) }
func (l logger) Fatalf(f string, v ...any) {
	panic("BUG: raft of " + l.name + ": " + fmt.Sprintf(f, v...))
}
func (l logger) Panic(v ...any) { l.Fatal(v...) }
func (l logger) Panicf(f string, v ...any) {
	l.Fatalf(f, v...)
}
