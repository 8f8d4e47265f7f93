package replica

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/actors/replica/age"
	"chronik/actors/replica/corruption"
	"chronik/actors/replica/tierleader"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
)

// Options of a replica.
type Options struct {
	Node        *actors.Node
	Birth       wal.Birth
	Restored    *wal.GroupState       // nil: a new replica
	Segments    *segment.SegmentState // nil: none yet
	Configs     map[string]string     // the topic's own configs
	Mirror      *cluster.Mirror       // the topic's; may be nil
	First       bool                  // it is the first of the partition's replicas: it should lead
	Deferred    bool                  // it starts at rest, until its first tick or message
	Incarnation uint64
	// Target has the voters that a reassignment under way leads to; nil if there is none.
	Target []wal.ReplicaID
	// Damaged is the damage that the start has found in the segments' files.
	Damaged []*wal.CorruptionError
	// FlushBytes is how much committed data stays in memory before it moves to segments; 0 means 16 MiB: each
	// move costs some ten system calls and two commits of the file system's journal.
	FlushBytes int64
	// KeepBytes is how much of the flushed log stays in memory for followers that are a little behind; 0
	// means 16 MiB.
	KeepBytes int64
}

// UsualFlushBytes is the default of Options.FlushBytes.
const UsualFlushBytes = 16 << 20

// kept is what a replica needs of its Options once it runs. A node may have 100,000 replicas, and each of them fits
// into one KiB.
type kept struct {
	Node                  *actors.Node
	Group                 wal.GroupID
	Name                  string
	Partition             int32
	Self                  wal.ReplicaID
	Incarnation           uint64
	Target                []wal.ReplicaID
	FlushBytes, KeepBytes int64
}

// Replica is the actor.
type Replica struct {
	o    kept
	born *Options // until it has started
	g    *raftgroup.Group
	log  partitionLog
	cfg  *config.Topic
	now  time.Time

	queue       []*pendingAppend // proposed, not yet seen in the log, in order
	held        *heldBack        // nil: nothing
	waiters     []*pendingAppend // in the log, by index, waiting for their acknowledgement
	ahead       int64            // on a leader: bytes of batches in both that are not applied
	durable     wal.Position     // the log is on this disk up to here
	parked      []*parkedFetch
	deletes     []pendingDelete
	isr         inSync
	pos         wal.Position // of the newest applied entry
	conf        *pb.ConfState
	confs       []confAt // configurations that are not in segments yet, and the newest that is
	target      *target  // nil until it leads towards one
	flush       flushing
	cleaning    cleaning
	repairs     *corruption.Tracker // nil: nothing to track
	copy        *copying            // from the leader's segments; nil: not needed
	lookups     map[uint64]lookup   // requests that wait for the segment reader
	nextLookup  uint64
	barriers    barriers
	stable      stable
	verifying   map[kafka.ProducerID]*verification
	unseen      map[kafka.ProducerID]unseen
	reserved    reservedProducers
	confirmed   bool // the first entry of this leader's own term is applied
	diskFull    bool
	quickSweeps uint8 // how many are left since the disk was full
	closing     bool
	gone        bool // its data is being deleted
	rests       bool // the broker was told that no ticks are needed
	restsLong   bool // for more than retryRest
	swept       bool // retention has seen the present log and configs
	lastSweep   time.Time
	lastExpiry  time.Time // of silent producers
	ages        age.Tracker
	tiering     *tierleader.Leader
	capture     *capture // nil unless a restore point is being taken
	mirror      *mirror  // nil unless the metadata or the log have a mirror state
}

// ErrIncomplete is returned by New if entries that were on disk are gone: a manifest does not verify, for example.
var ErrIncomplete = errors.New("entries are missing on disk")

// New returns the producer of a replica actor. After an error, which is about the recovered data, the replica
// must not be started.
func New(o Options) (func() actor.Actor, error) {
	r := &Replica{born: &o, rests: o.Deferred, o: kept{Node: o.Node, Group: o.Birth.Group, Name: o.Birth.Name, Partition: o.Birth.Partition, Self: cmp.Or(o.Birth.Self, o.Node.Self()),
		Incarnation: o.Incarnation, Target: o.Target, FlushBytes: cmp.Or(o.FlushBytes, UsualFlushBytes), KeepBytes: cmp.Or(o.KeepBytes, 16<<20)}}
	start, err := r.restore()
	if err != nil {
		return nil, err
	}
	r.configure(o.Configs)
	if o.Mirror != nil {
		r.useMirror().want = *o.Mirror
		if start.HardState.Term == 0 { // this saves a new mirror a second election
			start.HardState.Term = o.Mirror.Term
		}
	}
	r.g, err = raftgroup.New(raftgroup.Config{Node: o.Node, Group: o.Birth.Group, Name: o.Birth.Name, Self: r.self(), Start: start,
		Restored: o.Restored, Incarnation: o.Incarnation, First: o.First, Deferred: o.Deferred}, r)
	if err != nil {
		return nil, err
	}
	for i := range start.Entries {
		if e := &start.Entries[i]; deletes(e.Data) {
			r.g.Node().Together(e.Index)
		}
	}
	return func() actor.Actor { return r }, nil
}

// restore builds the log's view from segments, checkpoint and the WAL's tail.
func (r *Replica) restore() (raftnode.Start, error) {
	start := raftnode.Start{Conf: confOf(r.born.Birth.Voters, nil)}
	flushed := blank
	if s := r.born.Segments; s != nil && s.Last.Index > 0 {
		c, err := decodeCheckpoint(s.Checkpoint)
		if err != nil {
			return start, err
		}
		flushed = c.State
		r.log.segments, r.log.flushedTo, r.log.cleanedTo = s.Segments, s.Last, kafka.Offset(s.CleanedTo)
		start.Conf = c.conf()
	}
	start.Base, start.Applied = r.log.flushedTo, r.log.flushedTo.Index
	r.log.flushed, r.log.end, r.stable = flushed, flushed.clone(), stableOf(flushed)
	r.log.first = r.log.flushedTo.Index + 1
	r.log.high, r.log.start = flushed.NextOffset, flushed.LogStart
	if w := r.born.Restored; w != nil {
		start.HardState = w.HardState
		if w.Base.Index > r.log.flushedTo.Index {
			return start, fmt.Errorf("%w: the log starts after entry %d, but segments end at %d",
				ErrIncomplete, w.Base.Index, r.log.flushedTo.Index)
		}
		replaced := false // by copied segments, but a crash came before the WAL recorded that
		for i := range w.Entries {
			e := &w.Entries[i]
			if e.Index == r.log.flushedTo.Index && e.Term != r.log.flushedTo.Term {
				replaced = true
			}
			if replaced || e.Index < r.log.first || e.Term < r.log.flushedTo.Term {
				continue // or in segments already, but a crash came before the release
			}
			if e.Index != r.log.last()+1 {
				return start, fmt.Errorf("%w: the log continues at entry %d, segments end at %d", ErrIncomplete, e.Index, r.log.last())
			}
			start.Entries = append(start.Entries, *e)
			r.log.push(e)
			applyTo(r.log.end, e)
		}
	}
	r.pos, r.conf = start.Base, start.Conf
	r.confs = []confAt{{start.Base.Index, start.Conf}}
	r.durable = wal.Position{Index: r.log.last()}
	if n := len(start.Entries); n > 0 {
		r.durable.Term = start.Entries[n-1].Term
	}
	if s := r.born.Segments; s != nil && s.Copy != nil {
		r.copy = takeUpCopy(&r.o, s.Copy, r.log.last())
	}
	return start, nil
}

func confOf(voters, learners []wal.ReplicaID) *pb.ConfState {
	c := &pb.ConfState{}
	for _, v := range voters {
		c.Voters = append(c.Voters, uint64(v))
	}
	for _, v := range learners {
		c.Learners = append(c.Learners, uint64(v))
	}
	return c
}

// configure applies the topic's configs. If one of them is not accepted, because another version has stored
// it, the partition stays online without it.
func (r *Replica) configure(overrides map[string]string) {
	cfg, err := config.EffectiveTopic(overrides, r.o.Node.Config())
	if err != nil {
		r.o.Node.Env.Log.Warn("ignoring invalid topic config; delete or correct it",
			"partition", r.o.Name, "error", err)
	}
	r.cfg = cfg
}

// Receive implements actor.Actor.
func (r *Replica) Receive(ctx actor.Context) {
	r.receive(ctx)
	if r.mirror != nil || r.log.end.Mirror != nil || forMirror(ctx.Message()) {
		r.useMirror().drive(ctx)
	}
	if r.capture != nil {
		r.advanceCapture(ctx)
	}
	if r.driveTier(ctx); !r.gone {
		r.letIn(ctx)
		r.keepTime(ctx)
	} else {
		r.g.EndDivergence()
	}
	r.countBacklog()
	r.countProducers()
	r.reportSize(ctx.Message())
	if r.repairs != nil {
		r.forgetRemovedDamage()
	}
}

// receive dispatches messages.
func (r *Replica) receive(ctx actor.Context) {
	r.g.Use(ctx)
	if r.closing && r.refuse(ctx) || r.gone {
		return
	}
	if (r.diskFull || !r.o.Node.Backlog.Follows()) && carriesBatches(ctx.Message()) || r.g.Receive(ctx) {
		if m, ok := ctx.Message().(*message.PeerChanged); ok && r.copy != nil {
			r.stepCopy(ctx, r.copy.peerChanged(m))
		}
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		r.started(ctx)
	case *message.AppendBatch:
		r.append(ctx, m)
	case *message.Fetch:
		r.fetch(ctx, m)
	case *message.CancelFetch:
		r.cancelFetch(m)
	case *message.ListOffsets:
		r.listOffsets(ctx, m)
	case *message.ReadBarrier:
		r.readBarrier(ctx, m)
	case *message.Capture:
		r.captureRequested(ctx, m)
	case *message.VerifyTransactionReply:
		r.verificationDone(ctx, m)
	case *message.TimestampFound:
		r.timestampFound(ctx, m)
	case *message.FindEpochEnd:
		r.findEpochEnd(ctx, m)
	case *message.DeleteRecords:
		r.deleteRecords(ctx, m)
	case *message.DescribeReplica:
		r.describe(ctx, m)
	case *message.DescribeTier:
		r.describeTier(ctx, m)
	case *message.Tick:
		r.tick(ctx, m)
	case *message.SegmentWritten:
		r.segmentWritten(ctx, m)
	case *message.SegmentDamaged:
		r.segmentDamaged(ctx, m)
	case *message.SegmentScrubbed:
		r.tracker().Sound(m.Segment.Base, m.Segment.Generation)
		if !r.cfg.Compact {
			r.repairs.Compare(ctx, r.repairView(), m)
		}
	case *message.SegmentMended:
		if r.tracker().Mended(ctx, m) {
			r.startRepair(ctx)
		}
	case *message.IndexRestored:
		if r.tracker().IndexRestored(m) {
			r.log.inSegments(&m.Result)
		}
	case *message.SegmentsCleaned:
		r.cleaned(m)
	case *message.ReleaseLog:
		r.release(ctx, m)
	case *message.SegmentRequest:
		r.segmentRequest(ctx, m)
	case *message.SegmentChunk:
		r.chunk(ctx, m)
	case *message.ConfigChanged:
		r.configure(m.Configs)
	case *message.TargetChanged:
		r.o.Target = m.Target
	case *message.Revived:
		r.g.SetRevival(m.Revival)
	case *message.DescribeLog:
		m.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: m.Token}, Log: r.describeLog()})
	case *message.MetaCommandReply:
		r.metadataAnswered(ctx, m)
	case *message.DiskState:
		r.diskFull, r.quickSweeps = m.Full, sweepsAfterFull
	case *message.TransferLeadership:
		r.g.Transfer(ctx, m.To)
	case *message.StopReplica:
		r.close(ctx, m)
		if r.copy != nil {
			r.copy.stopAsking()
		}
		r.reportUnfreed()
	}
}

func (r *Replica) started(ctx actor.Context) {
	r.now = r.o.Node.Env.Clock.Now()
	r.cleaning.looked = r.o.Node.Env.Clock.Monotonic()
	r.lastSweep, r.lastExpiry = r.now, r.now
	if r.copy != nil {
		r.copy.since = r.now
	}
	r.g.Begin(ctx)
	for _, d := range r.born.Damaged {
		r.segmentDamaged(ctx, &message.SegmentDamaged{Group: r.o.Group, Damage: d})
	}
	r.born = nil
}

func (r *Replica) tick(ctx actor.Context, m *message.Tick) {
	r.now = m.Now
	if r.o.Node.Env.Clock.Now().Sub(m.Now) > lateTick {
		r.g.Late()
	}
	r.g.Tick(ctx, m.N)
	r.expireWaiters(ctx)
	r.expireFetches(ctx)
	r.expireDeletes(ctx)
	r.expireVerifications(ctx)
	r.tickRenewal(ctx)
	if r.copy != nil {
		r.stepCopy(ctx, r.copy.tick(r.now, r.pos.Index, r.g.Role().Leader, r.g.Leading()))
	}
	r.tickRevival(ctx)
	if r.repairs.Tick(r.now) {
		r.startRepair(ctx)
	}
	r.sweepInSync(ctx)
	r.driveMembers(ctx)
	if r.g.Leading() && r.now.Sub(r.lastSweep) >= r.sweepEvery() {
		r.lastSweep, r.quickSweeps = r.now, max(r.quickSweeps, 1)-1
		r.sweepRetention(ctx)
	}
	r.flush.noRoom = false
	r.maybeFlush(ctx)
	r.sweepTrimmed(ctx)
	r.reportUnfreed()
	r.sweepCleaning(ctx)
}

func (r *Replica) epoch() kafka.LeaderEpoch { return kafka.LeaderEpoch(r.g.Role().Term) }
