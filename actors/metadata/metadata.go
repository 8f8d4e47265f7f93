package metadata

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/actors/raftgroup"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/raftnode"
	"chronik/wal"
)

// Options configures the metadata replica.
type Options struct {
	Node     *actors.Node
	Restored *wal.GroupState // nil if the log is empty
	Snapshot []byte          // the newest snapshot; that of InitialSnapshot in a new cluster
	// Register is this node's own registration. It is proposed whenever the image has a different one.
	Register *cluster.Node
	// FileMetadata keeps the image in a readable file, which is written at every change (--file-metadata).
	FileMetadata bool
	Incarnation  uint64
	// Factor returns the configured replication factor of an internal topic; 0 or less means the default.
	// If Factor is nil, internal topics keep the replicas that they have.
	Factor func(topic string) int16
	// SnapshotEvery is the number of entries between snapshots; 0 means 4096.
	SnapshotEvery int
}

// pending is a decided command that waits for its entry to be applied, or a reply that waits for an index.
type pending struct {
	to    message.ReplyTo
	reply func(message.ForwardMetaReply, error) // instead of to, if another node has forwarded the command
	index wal.Index
	body  json.RawMessage
	// records are those proposed. The tip is computed from them again when a later proposal is dropped.
	records []record
	// after are commands that changed nothing, but were decided on the basis of the records: their replies
	// hold only once the records are applied.
	after []*pending
	code  kerror.Code
	text  string
	asked *forwarded // the command, if it came from this node: another leader may have to decide it
}

// forwarded is a command from this node that the leader has to decide.
type forwarded struct {
	m        *message.MetaCommand
	deadline time.Time
	outdated bool // a leader has refused it, because it is outdated
}

// Metadata is the actor of the metadata replica.
type Metadata struct {
	o         Options
	g         *raftgroup.Group
	now       time.Time
	image     *cluster.Image
	tip       *cluster.Image // image plus what is proposed; nil if nothing is
	confirmed bool
	proposed  []*pending          // in the order of their entries
	unsure    map[uint64]*pending // commands without records, until the leader is confirmed; by ReadIndex token
	parked    []*pending          // replies from the leader, until this node has applied their index
	waiting   []*forwarded
	box       *ask.Box      // has the commands that are with the leader
	sentTo    wal.ReplicaID // that leader
	lost      []*forwarded  // their connection has ended, and that leader may have carried them out
	conf      *pb.ConfState
	pos       wal.Position
	snapped   wal.Position
	span      span
	replayEnd wal.Index // of the log at the start; 0 once it is applied
	asked     time.Time // when this node last asked to update its registration
	raising   raising
	guard     guard
	prints    fingerprints
	nonce     uint64 // of the entries that this process proposes
	mark      levelMark
	reached   []message.Reached // reports of this node's replicas since the last tick
	sharing   []message.ReplyTo // senders of SharedBarrier since the last tick
	current   bool              // the image is at least as new as the cluster's was when this node started
	refreshes []*pending        // see confirmRefreshes
	barrier   time.Time         // when this node last sent a barrier to find that out
}

// New returns the producer of the metadata actor, and publishes the image of the snapshot.
func New(o Options) (func() actor.Actor, error) {
	s, err := decodeSnapshot(o.Snapshot)
	if err != nil {
		return nil, err
	}
	if o.SnapshotEvery == 0 {
		o.SnapshotEvery = 4096
	}
	m := &Metadata{o: o, image: s.image(), box: o.Node.NewBox(), unsure: map[uint64]*pending{}, nonce: o.Node.Env.Rand.Uint64() >> 1}
	m.pos = wal.Position{Index: s.Index, Term: s.Term}
	m.snapped = m.pos
	m.conf = s.conf()
	start := raftnode.Start{Base: m.pos, Conf: m.conf, Applied: m.pos.Index}
	if w := o.Restored; w != nil {
		start.HardState = w.HardState
		for _, e := range w.Entries {
			// Entries older than the snapshot were replaced by it, even if the process ended before the log
			// noted that.
			if e.Index > m.pos.Index && e.Term >= m.pos.Term {
				start.Entries = append(start.Entries, e)
				m.replayEnd = e.Index
			}
		}
	}
	m.mark.stale = true
	m.mark.appended(start.Entries, 0)
	m.g, err = raftgroup.New(raftgroup.Config{Node: o.Node, Group: wal.MetaGroup, Name: "__meta-0", Self: o.Node.Self(), Start: start, Restored: o.Restored, Incarnation: o.Incarnation}, m)
	if err != nil {
		return nil, err
	}
	m.guard = guard{node: o.Node, group: m.g, objections: map[wal.ReplicaID]int{}, assent: newAssent(o.Node, m.g)}
	m.prints = fingerprints{m.pos, s.History.Last()}
	o.Node.View.Publish(m.image)
	return func() actor.Actor { return m }, nil
}

// Receive dispatches messages to their methods.
func (m *Metadata) Receive(ctx actor.Context) {
	m.g.Use(ctx)
	switch x := ctx.Message().(type) {
	case *message.RaftMessage:
		if m.prints.differ(m.g.Node(), x.Msg) {
			m.g.DivergeFrom(x.Msg)
		}
		m.guard.observe(ctx, x.Msg)
	case *message.PeerChanged:
		m.guard.assent.peerChanged(x.Replica, x.Up)
	}
	if m.box.Receive(ctx) || m.g.Receive(ctx) {
		return
	}
	switch x := ctx.Message().(type) {
	case *actor.Started:
		m.now = m.o.Node.Env.Clock.Now()
		m.checkReadable()
		m.g.Begin(ctx)
	case *message.MetaCommand:
		m.command(ctx, x)
	case *message.Reached:
		m.reached = append(m.reached, *x)
	case *message.SharedBarrier:
		m.sharing = append(m.sharing, x.ReplyTo)
	case *peerlink.Request:
		x.Serve(ctx, peerlink.Forward.With(func(f message.ForwardMeta, reply func(message.ForwardMetaReply, error)) {
			m.forwardedHere(ctx, x.From, &f, &pending{reply: reply})
		}))
	case *message.ForwardMetaReply: // see warn
		m.guard.assent.accept(x.Body)
	case *message.MetaCommandReply:
		m.barrierAnswered(ctx, x)
	case *message.Tick:
		m.tick(ctx, x)
	case *message.TakeSnapshot:
		x.Send(ctx, &message.TakeSnapshotReply{Answered: message.Answered{Token: x.Token}, Snapshot: makeSnapshot(m.image, m.pos, m.conf).encode()})
	case *message.ReleaseLog:
		m.snapshot()
	case *message.TransferLeadership:
		m.g.Transfer(ctx, x.To)
	}
}

// ready reports whether this replica may decide commands: it must lead, must have applied an entry of its
// own term (confirmed), and must still be a voter. A leader that is removed by an entry steps down only
// after that entry is applied.
func (m *Metadata) ready() bool {
	self := uint64(m.o.Node.Self())
	return m.g.Leading() && m.confirmed && (slices.Contains(m.conf.GetVoters(), self) || slices.Contains(m.conf.GetVotersOutgoing(), self))
}

func (m *Metadata) command(ctx actor.Context, c *message.MetaCommand) {
	f := &forwarded{m: c, deadline: c.Deadline}
	if f.deadline.IsZero() {
		f.deadline = m.o.Node.Env.Clock.Now().Add(30 * time.Second)
	}
	m.waiting = append(m.waiting, f)
	m.forward(ctx)
}

// forward decides the waiting commands if this replica is ready. Otherwise it sends them to the
// leader, if there is one.
func (m *Metadata) forward(ctx actor.Context) {
	if m.ready() {
		waiting := m.waiting
		m.waiting = nil
		for _, f := range waiting {
			if !m.guard.admits(m.o.Node.Self(), f.m.Kind, f.m.ValidateOnly) {
				m.waiting = append(m.waiting, f)
				continue
			}
			m.decide(ctx, f.m.Kind, f.m.Body, f.m.ValidateOnly, &pending{to: f.m.ReplyTo, asked: f})
		}
		return
	}
	leader := m.g.Role().Leader
	if leader == 0 || leader == m.o.Node.Self() || m.o.Node.Link(leader) == nil {
		return
	}
	m.takeBack(leader)
	var held []*forwarded
	for _, f := range m.waiting {
		if m.guard.outdated() && f.m.Kind != message.CmdDescribeQuorum { // an earlier release would carry it out
			held = append(held, f)
			continue
		}
		q := message.ForwardMeta{From: m.o.Node.Self(), Kind: f.m.Kind, Body: f.m.Body, ValidateOnly: f.m.ValidateOnly}
		timeout := max(f.deadline.Sub(m.o.Node.Env.Clock.Now()), 0)
		peerlink.Forward.Ask(m.box, m.o.Node, leader, timeout, q, func(r message.ForwardMetaReply, err error) {
			if err != nil {
				m.forwardFailed(ctx, f, err)
			} else {
				m.forwardAnswered(ctx, f, &r)
			}
		})
	}
	m.waiting = held
}

// takeBack takes back commands from a node that no longer leads, since it may never answer. The next leader
// gets them, as in Apache Kafka, and may find that they were already carried out.
func (m *Metadata) takeBack(leader wal.ReplicaID) {
	if leader != m.sentTo {
		m.waiting = append(m.waiting, m.lost...)
		m.sentTo, m.lost = leader, nil
		m.box.Abort(peerlink.ErrNotConnected)
	}
}

func (m *Metadata) forwardFailed(ctx actor.Context, f *forwarded, err error) {
	switch {
	case errors.Is(err, peerlink.ErrNotConnected), errors.Is(err, peerlink.ErrBusy):
		m.waiting = append(m.waiting, f)
	case errors.Is(err, peerlink.ErrDisconnected):
		m.lost = append(m.lost, f)
	case errors.Is(err, ask.ErrTimeout):
		m.timeOut(ctx, f, leaderSilent)
	default:
		m.answer(ctx, &pending{to: f.m.ReplyTo}, kerror.InvalidRequest, err.Error(), nil)
	}
}

func (m *Metadata) forwardedHere(ctx actor.Context, from wal.ReplicaID, f *message.ForwardMeta, p *pending) {
	if !m.ready() {
		m.answer(ctx, p, kerror.NotController, "this node is not the metadata leader", nil)
		return
	}
	if !m.guard.admits(from, f.Kind, f.ValidateOnly) {
		why := ""
		if m.guard.outdated() {
			why = outdatedLeader
		}
		m.answer(ctx, p, kerror.NotController, why, nil)
		return
	}
	if f.Kind == message.CmdBarrier && f.ValidateOnly {
		p.body = m.guard.assent.answer(m.image, f.Body)
		m.refreshes = append(m.refreshes, p)
		return
	}
	m.decide(ctx, f.Kind, f.Body, f.ValidateOnly, p)
}

func (m *Metadata) forwardAnswered(ctx actor.Context, f *forwarded, r *message.ForwardMetaReply) {
	if r.Reason == kerror.NotController { // the leader changed; nothing was proposed
		f.outdated = r.Message == outdatedLeader
		m.waiting = append(m.waiting, f)
		return
	}
	p := &pending{to: f.m.ReplyTo, index: r.Index, body: r.Body}
	if r.Reason != kerror.None || r.Index <= m.pos.Index {
		m.answer(ctx, p, r.Reason, r.Message, r.Body)
		return
	}
	m.parked = append(m.parked, p)
}

// decide decides a command on the basis of the tip, and proposes its records.
func (m *Metadata) decide(ctx actor.Context, kind message.CommandKind, body json.RawMessage, validateOnly bool, p *pending) {
	if kind == message.CmdDescribeQuorum {
		m.answer(ctx, p, kerror.None, "", must.JSON(m.quorum()))
		return
	}
	if kind == message.CmdBarrier { // needs no draft of the image, and thousands may arrive at once
		p.body = m.guard.assent.answer(m.image, body)
		m.unchanged(ctx, p)
		return
	}
	base := m.tip
	if base == nil {
		base = m.image
	}
	d := &decider{im: draft(base), newID: m.randomID, online: m.o.Node.View.Online, broker: m.o.Node.Config()}
	d.capacity.own, d.term = m.o.Node.Budget, m.g.Role().Term
	d.now = kafka.Timestamp(m.o.Node.Bounds().Late + m.o.Node.Env.Clock.Monotonic().Milliseconds())
	d.disk = func(id kafka.NodeID) placement.Disk { return placement.Disk(m.o.Node.Loads.Disk(id)) }
	// No record changes the voters. While commands keep coming, the tip would still have an old list.
	d.im.MetaVoters = m.image.MetaVoters
	out := d.decide(kind, body)
	if out.code != kerror.None {
		p.code, p.text = out.code, out.text
		m.unchanged(ctx, p)
		return
	}
	p.body = must.JSON(out.body)
	if len(out.records) == 0 || validateOnly {
		m.unchanged(ctx, p)
		return
	}
	m.tip = d.im
	p.records = out.records
	m.proposed = append(m.proposed, p)
	e := entry{Records: out.records}
	if d.im.AtLeast(cluster.Level5) {
		e.Nonce = m.nonce
	}
	m.g.Propose(ctx, e.encode())
}

// unchanged answers a command that needs no records, once it is certain that this replica still leads: when
// the proposals that it was decided on are applied, or, if there are none, when a majority has confirmed
// the leader (ReadIndex). Otherwise a deposed leader could claim that a topic exists, or that it does not.
func (m *Metadata) unchanged(ctx actor.Context, p *pending) {
	if n := len(m.proposed); n > 0 {
		m.proposed[n-1].after = append(m.proposed[n-1].after, p)
		return
	}
	m.unsure[m.g.ReadIndex(ctx)] = p
}

// ReadReady implements raftgroup.Machine: a majority has confirmed that this replica led when it
// decided the command.
func (m *Metadata) ReadReady(token uint64, _ wal.Index) {
	if p := m.unsure[token]; p != nil {
		delete(m.unsure, token)
		for _, p := range append(p.after, p) {
			p.index = m.pos.Index
			m.answer(m.g.Context(), p, p.code, p.text, p.body)
		}
	}
}

// askAnew has the next leader decide the commands that changed nothing and are not answered yet.
func (m *Metadata) askAnew(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(m.unsure)) {
		if p := m.unsure[token]; p.asked != nil {
			m.waiting = append(m.waiting, p.asked)
		} else {
			m.answer(ctx, p, kerror.NotController, "this node is not the metadata leader", nil)
		}
	}
	clear(m.unsure)
}

// done answers a command whose records are applied, and the commands that waited for them.
func (m *Metadata) done(ctx actor.Context, p *pending) {
	m.answer(ctx, p, kerror.None, "", p.body)
	for _, q := range p.after {
		q.index = p.index
		m.answer(ctx, q, q.code, q.text, q.body)
	}
}

// undone answers a command whose records may never be applied, and the commands that were decided on the
// basis of them.
func (m *Metadata) undone(ctx actor.Context, p *pending, code kerror.Code, text string) {
	for _, q := range append([]*pending{p}, p.after...) {
		m.answer(ctx, q, code, text, nil)
	}
}

func (m *Metadata) randomID() kafka.TopicID {
	for {
		var id kafka.TopicID
		for i := 0; i < len(id); i += 8 {
			v := m.o.Node.Env.Rand.Uint64()
			for k := range 8 {
				id[i+k] = byte(v >> (8 * k))
			}
		}
		id[6] = id[6]&0x0f | 0x40 // a version 4 UUID, as in Kafka
		id[8] = id[8]&0x3f | 0x80
		if id = kafka.Undashed(id); m.image.ByID[id] == nil {
			return id
		}
	}
}

func (m *Metadata) answer(ctx actor.Context, p *pending, code kerror.Code, text string, body json.RawMessage) {
	if p.reply == nil {
		p.to.Send(ctx, &message.MetaCommandReply{Answered: message.Answered{Token: p.to.Token}, Reason: code, Message: text, Body: body})
		return
	}
	p.reply(message.ForwardMetaReply{Reason: code, Message: text, Body: body, Index: p.index}, nil)
}

func (m *Metadata) tick(ctx actor.Context, t *message.Tick) {
	m.now = t.Now
	m.markLevel()
	m.g.Tick(ctx, t.N)
	m.guard.tick(t.N, m.image)
	m.forward(ctx)
	m.expire(ctx)
	m.warn(ctx)
	m.catchUp(ctx)
	m.sendSharedBarrier(ctx)
	m.confirmRefreshes(ctx)
	m.register(ctx)
	m.tellReached(ctx)
	m.driveMembers(ctx)
	m.raise(ctx)
}

// expire answers commands with a retriable error if no leader was found, or none answered, before their
// deadline.
func (m *Metadata) expire(ctx actor.Context) {
	unexpired := func(list []*forwarded, why string) []*forwarded {
		return slices.DeleteFunc(list, func(f *forwarded) bool {
			late := m.now.After(f.deadline)
			if late {
				m.timeOut(ctx, f, why)
			}
			return late
		})
	}
	m.waiting = unexpired(m.waiting, "No leader elected yet")
	m.lost = unexpired(m.lost, leaderSilent)
}

const leaderSilent = "timed out waiting for the metadata leader"

func (m *Metadata) timeOut(ctx actor.Context, f *forwarded, why string) {
	if f.outdated || m.guard.outdated() {
		why = outdatedLeader
	}
	m.answer(ctx, &pending{to: f.m.ReplyTo}, kerror.RequestTimedOut, why, nil)
}

// tellReached makes one command of all reports that targets are reached. Each command costs a copy of the image,
// and when a node is replaced, all of its partitions report at once, and again until they are heard.
func (m *Metadata) tellReached(ctx actor.Context) {
	if len(m.reached) == 0 {
		return
	}
	all := m.reached[0]
	all.More, m.reached = m.reached[1:], nil
	m.own(ctx, message.CmdReached, all, time.Second)
}

// own issues a command whose reply nobody waits for.
func (m *Metadata) own(ctx actor.Context, kind message.CommandKind, what any, within time.Duration) {
	m.command(ctx, &message.MetaCommand{Kind: kind, Body: must.JSON(what), Deadline: m.now.Add(within)})
}
