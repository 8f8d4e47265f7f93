package raftgroup

import (
	"encoding/binary"

	"github.com/asynkron/protoactor-go/actor"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/vfs/failpoint"
)

// Machine is the owner of a group: it gives the log its meaning. All methods are called inside the owner's
// Receive.
type Machine interface {
	// Appended reports new entries at the end of the log, which are not durable yet. truncated is the first
	// index that they replace, 0 if none. If leading is true, this replica appended them as leader: the data
	// entries among them are its own proposals, in the order of Propose.
	Appended(entries []wal.Entry, truncated wal.Index, leading bool)
	// Durable reports that the log is on this node's disk up to an index of a term.
	Durable(index wal.Index, term wal.Term)
	// Apply hands over committed entries.
	Apply(entries []wal.Entry)
	// Conf reports an applied change of members.
	Conf(index wal.Index, conf *pb.ConfState)
	// RoleChanged reports a new leader, term or state.
	RoleChanged(r raftnode.Role)
	// Progress reports that a follower's position may have changed.
	Progress()
	// Dropped reports that the last n proposals did not enter the log, and never will.
	Dropped(n int)
	// ReadReady answers ReadIndex: once the log is applied up to index, the read may be served. A sole voter must
	// also have applied an entry of its own term.
	ReadReady(token uint64, index wal.Index)
	// Calm reports whether the owner can do without Raft's clock, so that an idle group may quiesce.
	Calm() bool
	// Woken reports that the group is no longer quiesced. Until now nothing has happened, and all replicas
	// that could be reached were up to date.
	Woken()
	// Fingerprint returns a checksum that is the same in all logs that agree up to a position, or 0 if it is unknown.
	Fingerprint(at wal.Position, committed bool) uint32
	// Snapshot returns the snapshot for a follower that needs entries from before the log. ok is false if
	// there is none now.
	Snapshot() (data []byte, pos wal.Position, conf *pb.ConfState, ok bool)
	// Prepare fetches and stores everything that a snapshot stands for, then calls done, inside Receive of
	// the same actor.
	Prepare(from wal.ReplicaID, data []byte, pos wal.Position, done func(ok bool))
	// Restore replaces the machine's state by a prepared snapshot.
	Restore(data []byte, pos wal.Position, conf *pb.ConfState)
}

// Config of a group.
type Config struct {
	Node        *actors.Node
	Group       wal.GroupID
	Name        string // TOPIC-P or __meta-0
	Self        wal.ReplicaID
	Start       raftnode.Start
	Restored    *wal.GroupState // what the WAL has of the group; nil: nothing
	Incarnation uint64
	// First says that this replica should lead the group: it campaigns as soon as it starts.
	First bool
	// Deferred says that it does so only at its first tick, and needs none until then.
	Deferred bool
	// LazyCommit lets a follower learn of commits up to a tick late, unless ExpectReads was called.
	LazyCommit bool
}

// identity is what a group keeps of its Config once it runs.
type identity struct {
	Node        *actors.Node
	Group       wal.GroupID
	Name        string
	Self        wal.ReplicaID
	Incarnation uint64
}

type flush struct{}

var flushMessage = &flush{}

// Group drives one raftnode inside its owner's mailbox. All methods must be called inside the owner's
// Receive.
type Group struct {
	c          identity
	born       *Config // until Begin
	m          Machine
	rn         *raftnode.Node
	ctx        actor.Context
	queued     bool
	writing    []pendingAppend
	token      uint64 // of the newest WriteLog
	proposed   [][]byte
	role       raftnode.Role
	applied    wal.Index
	reads      uint64      // the newest token of ReadIndex
	read       uint64      // the newest that was answered
	campaignIn int         // ticks until this replica campaigns, in addition to the next one; -1: not planned
	tries      int         // how often it campaigns again if nobody is elected
	pause      int         // ticks until it does, in addition to the next one
	holding    bool        // a snapshot is being prepared
	offered    *pb.Message // a snapshot that has arrived meanwhile
	leaderSeen wal.ReplicaID
	sinceWatch int // ticks since watchSnapshots last checked
	snapshots  map[wal.ReplicaID]onTheWay
	members    membership
	rest       quiescence
	lazy       lazyCommit
	routes     *Routes
	clock      electionClock
	first      bool // its first campaign is deferred
	revival    *cluster.Revival
	diverged   *divergence
	noted      wal.Index // the commit index that NoteApplied last stored
	idleTicks  int       // ticks since an entry was applied
	prints     []byte    // the context of the last append; never modified

	// birthPending is set while the log on disk may still show an earlier replica of the partition, or none. After a
	// crash, segments that were copied meanwhile would pass for those of the earlier one.
	birthPending bool
}

// New returns a group that continues from what was recovered. The owner calls Begin when it gets its Started
// message.
func New(c Config, m Machine) (*Group, error) {
	g := &Group{c: identity{c.Node, c.Group, c.Name, c.Self, c.Incarnation}, born: &c, m: m, applied: c.Start.Applied, campaignIn: -1}
	rn, err := raftnode.New(raftnode.Config{ID: c.Self, Name: c.Name}, c.Start, m.Snapshot)
	if err != nil {
		return nil, err
	}
	g.rn, g.lazy.allowed = rn, c.LazyCommit
	g.birthPending = c.Group != wal.MetaGroup && (c.Restored == nil || c.Restored.Birth == nil)
	g.role, g.diverged = rn.Role(), storedDivergence(&c)
	return g, nil
}

// Receive handles the messages that are for the group. It returns false if the message is for the owner.
func (g *Group) Receive(ctx actor.Context) bool {
	g.ctx = ctx
	switch m := ctx.Message().(type) {
	case *flush:
		g.flush()
	case *message.RaftMessage:
		m.Detach(g.rn.Entry)
		g.step(m)
	case *message.WriteDone:
		g.writeDone(m)
	case *message.LinkDropped:
		g.Wake()
		g.unreachable(m.Peer)
		g.kick()
	case *message.PeerChanged:
		g.peerChanged(m)
	default:
		return false
	}
	return true
}

// Node returns the group's Raft state, for reading only.
func (g *Group) Node() *raftnode.Node { return g.rn }

// Role returns the role that the owner was last told (RoleChanged).
func (g *Group) Role() raftnode.Role { return g.role }

// Leading reports whether this replica leads the group.
func (g *Group) Leading() bool { return g.role.State == raft.StateLeader }

// Applied returns the last index that was handed to Machine.Apply.
func (g *Group) Applied() wal.Index { return g.applied }

// Tick advances the group's clock by n ticks.
func (g *Group) Tick(ctx actor.Context, n int) {
	g.ctx = ctx
	g.rest.deferred = false
	if g.first && !g.stranded() {
		g.campaignFirst()
	}
	if g.rest.quiesced || g.quiesce(n) {
		return
	}
	skippable := g.rest.skippable
	g.rest.skippable = false
	if skippable && g.awaitsFirstCommit() {
		return
	}
	for range n {
		if !g.tickCounts() {
			if g.Leading() {
				g.rn.Heartbeat()
			}
			continue
		}
		g.rn.Tick()
		if g.campaignIn >= 0 {
			g.campaignIn--
			if g.campaignIn < 0 && g.role.Leader == 0 {
				g.stand()
			}
		}
	}
	g.idleTicks += n
	if g.idleTicks >= quietTicks {
		g.NoteApplied()
	}
	g.watchSnapshots(n)
	g.members.pass(n, g.rn.Last())
	if g.rn.HasReady() {
		g.kick()
	}
}

// Propose queues data for the next flush. Machine.Appended or Machine.Dropped reports the outcome.
func (g *Group) Propose(ctx actor.Context, data []byte) {
	g.ctx = ctx
	g.use()
	g.proposed = append(g.proposed, data)
	if g.routes != nil {
		g.routes.earn(g.rest.usedAt, len(data), g.c.Node.MinTransitRate)
	}
	g.kick()
}

// ReadIndex asks for a linearizable read point, and returns the token that ReadReady will carry. ReadReady
// may never come.
func (g *Group) ReadIndex(ctx actor.Context) uint64 {
	g.ctx = ctx
	g.use()
	g.reads++
	g.rn.ReadIndex(binary.LittleEndian.AppendUint64(nil, g.reads))
	g.kick()
	return g.reads
}

// readAlone repeats the pending reads when this replica is the only voter left. They may wait for voters that
// were removed, and Raft checks pending reads only when another replica answers a heartbeat.
func (g *Group) readAlone() {
	conf := g.rn.Conf()
	if !g.Leading() || len(conf.GetVoters()) != 1 || len(conf.GetVotersOutgoing()) > 0 {
		return
	}
	for token := g.read + 1; token <= g.reads; token++ {
		g.rn.ReadIndex(binary.LittleEndian.AppendUint64(nil, token))
	}
}

// Transfer asks Raft to hand leadership to a voter, or, if to is 0, to the active one with the longest log.
// It returns false if that is not possible.
func (g *Group) Transfer(ctx actor.Context, to wal.ReplicaID) bool {
	g.ctx = ctx
	if !g.Leading() {
		return false
	}
	if to == 0 {
		to = g.furthest()
	}
	if to == 0 || to == g.c.Self {
		return false
	}
	g.Wake()
	g.lazy.sendAll = true
	g.rn.TransferLeader(to)
	g.kick()
	return true
}

func (g *Group) kick() {
	if !g.queued {
		g.queued = true
		g.ctx.Send(g.ctx.Self(), flushMessage)
	}
}

// kickIfReady is kick after an input that often leaves nothing to do, such as the second acknowledgement of an entry.
func (g *Group) kickIfReady() {
	if g.queued || g.rest.asked != nil || g.rn.HasReady() {
		g.kick()
	} else {
		g.lazy.sendAll = false
	}
}

func (g *Group) step(m *message.RaftMessage) {
	if m.Msg == nil || g.revival.Excludes(wal.ReplicaID(m.Msg.GetFrom())) || g.fromOtherHistory(m.Msg) {
		return
	}
	if g.leavesToLeader(m.Msg) {
		return
	}
	switch {
	case lastHeartbeat(m.Msg):
		g.rest.asked, g.rest.deferred = m.Msg, false
		m = &message.RaftMessage{Group: m.Group, Msg: withoutContext(m.Msg)}
	case g.appendsWhileQuiesced(m.Msg):
		g.rest.asked = nil
	case m.Msg.GetType() != pb.MsgHeartbeatResp: // heartbeat responses may come late, and are no sign of activity
		g.Wake()
	}
	if m.Msg.GetType() == pb.MsgSnap && m.Msg.GetTo() == uint64(g.c.Self) {
		g.hold(m.Msg)
		return
	}
	if g.repeatsProbe(m.Msg) {
		return
	}
	if g.aboutCommitted(m.Msg) || g.hasForgotten(m.Msg) {
		return
	}
	g.checkLeader(m.Msg)
	wantsCommit := g.lazy.observe(m.Msg)
	_ = g.rn.Step(m.Msg) // errors are ignored: the message is from an unknown peer, forged or stale
	if wantsCommit && g.Leading() {
		g.rn.Heartbeat()
	}
	if m.Msg.GetType() == pb.MsgAppResp {
		g.arrived(m.Msg)
		g.m.Progress()
	}
	g.kickIfReady()
}

// Finish handles everything that is queued, now. The owner calls it before it changes what entries under way
// would be checked against.
func (g *Group) Finish() { g.flush() }

func (g *Group) flush() {
	g.queued = false
	if n := len(g.proposed); n > 0 {
		err := raft.ErrProposalDropped
		if g.Leading() {
			err = g.rn.Propose(g.proposed)
		}
		clear(g.proposed)
		g.proposed = g.proposed[:0]
		if err != nil {
			g.m.Dropped(n)
		}
	}
	g.checkRoutes()
	for g.rn.HasReady() {
		g.ready()
	}
	g.lazy.sendAll = false
	if g.rest.asked != nil {
		g.agree()
	}
}

func (g *Group) ready() {
	rd := g.rn.Ready()
	if rd.RoleSeen {
		g.roleChanged() // before Appended: a new leader's first entries are its own
	}
	if rd.Snapshot != nil {
		meta := rd.Snapshot.GetMetadata()
		pos := wal.Position{Index: wal.Index(meta.GetIndex()), Term: wal.Term(meta.GetTerm())}
		g.applied = pos.Index
		g.m.Restore(rd.Snapshot.Data, pos, meta.GetConfState())
	}
	if n := len(rd.Entries); n > 0 {
		if g.members.proposed > 0 {
			g.members.until = rd.Entries[n-1].Index
		}
		g.m.Appended(rd.Entries, rd.Truncated, g.Leading())
	}
	for i := range rd.Appends {
		g.append(&rd.Appends[i])
	}
	if len(rd.Messages) > 0 {
		failpoint.Here(failpoint.BeforeSend)
	}
	for _, m := range rd.Messages {
		if !g.canOmit(m) && !g.answersLastHeartbeat(m) {
			g.send(m)
		}
	}
	if len(rd.Committed) > 0 {
		g.apply(rd.Committed)
	}
	g.rn.Applied(&rd)
	if g.diverged != nil && g.applied > g.diverged.commit {
		g.EndDivergence()
	}
	for _, r := range rd.Reads {
		if len(r.RequestCtx) == 8 {
			token := binary.LittleEndian.Uint64(r.RequestCtx)
			g.read = max(g.read, token)
			g.m.ReadReady(token, wal.Index(r.Index))
		}
	}
}

func (g *Group) apply(entries []wal.Entry) {
	for _, e := range entries {
		g.rest.warm = g.rest.warm || len(e.Data) > 0
		if e.Type != wal.EntryNormal {
			g.members.proposed = 0
			g.m.Conf(e.Index, g.rn.ApplyConfChange(e))
			if p := g.c.Node.Probe; p != nil {
				p(&actors.Reconfigured{Group: g.c.Group, Index: e.Index, Conf: g.rn.Conf()})
			}
			g.members.applied = e.Index
		}
	}
	if g.members.applied > g.applied {
		g.members.until = max(g.members.until, g.rn.Last()+1)
		g.noteConf(g.members.applied)
		g.readAlone()
	}
	g.applied, g.idleTicks = entries[len(entries)-1].Index, 0
	if p := g.c.Node.Probe; p != nil {
		p(&actors.Applied{Group: g.c.Group, Incarnation: g.c.Incarnation, Entries: entries})
	}
	failpoint.Here(failpoint.BeforeApply)
	g.m.Apply(entries)
	failpoint.Here(failpoint.AfterApply)
}

func (g *Group) roleChanged() {
	now := g.rn.Role()
	if now == g.role {
		return
	}
	was := g.role
	g.role = now
	last := g.rn.Last()
	g.members = membership{applied: g.members.applied, noted: g.members.noted, until: last, ended: last, ends: last}
	g.read = g.reads // the owner drops its reads when the role changes
	clear(g.snapshots)
	g.sinceWatch = 0
	g.routes = nil
	g.followElection(was, now)
	if p := g.c.Node.Probe; p != nil && g.Leading() {
		p(&actors.Elected{Group: g.c.Group, Term: now.Term, Replica: g.c.Self})
	}
	g.tell(was, now)
	g.m.RoleChanged(now)
}

// Note writes the newest commit index to the WAL when the node stops or the group falls idle. Normally it is
// written with the next entries.
func (g *Group) Note(ctx actor.Context) {
	hs := g.rn.HardState()
	ctx.Send(g.c.Node.WAL, &message.WriteLog{Write: wal.Write{Group: g.c.Group, HardState: &hs}})
}

// Context returns the actor context of the current Receive.
func (g *Group) Context() actor.Context { return g.ctx }

// Use sets the context of the current Receive, for messages that are handled by the owner.
func (g *Group) Use(ctx actor.Context) { g.ctx = ctx }
