package replica

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/raftgroup"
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
	RetainUntil kafka.Timestamp       // the topic's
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
	Node                 *actors.Node
	Group                wal.GroupID
	Name                 string
	Partition, KeepBytes int32
	Self                 wal.ReplicaID
	Incarnation          uint64
	Target               []wal.ReplicaID
	FlushBytes           int64
	RetainUntil          kafka.Timestamp // as of the replica's configs
	Tokens               uint64          // counts its requests to other actors
}

// request returns the reply address for another request.
func (o *kept) request(ctx actor.Context) message.ReplyTo {
	o.Tokens++
	return message.ReplyTo{PID: ctx.Self(), Token: o.Tokens}
}

// Replica is the actor.
type Replica struct {
	o    kept
	born *Options // until it has started
	g    *raftgroup.Group
	log  partitionLog
	cfg  *config.Topic
	now  time.Time

	appends   appender
	parked    parkedFetches
	lookups   lookups
	deletes   pendingDeletes
	barriers  barriers
	isr       inSync
	target    *target // nil until it leads towards one
	flush     flushing
	retention retention
	cleaning  cleaning
	copy      *copying // from the leader's segments; nil: not needed
	features  features

	confirmed bool // the first entry of this leader's own term is applied
	diskFull  bool
	closing   bool
	gone      bool // its data is being deleted
	rests     bool // the broker was told that no ticks are needed
	restsLong bool // for more than retryRest
	// restsWritten is set if the next tick is due within retryRest, so records applied while quiesced need no extra tick.
	restsWritten bool
}

// ErrIncomplete is returned by New if entries that were on disk are gone: a manifest does not verify, for example.
var ErrIncomplete = errors.New("entries are missing on disk")

// New returns the producer of a replica actor. After an error, which is about the recovered data, the replica
// must not be started.
func New(o Options) (func() actor.Actor, error) {
	r := &Replica{born: &o, rests: o.Deferred, o: kept{Node: o.Node, Group: o.Birth.Group, Name: o.Birth.Name, Partition: o.Birth.Partition, Self: cmp.Or(o.Birth.Self, o.Node.Self()),
		Incarnation: o.Incarnation, Target: o.Target, FlushBytes: cmp.Or(o.FlushBytes, UsualFlushBytes), KeepBytes: int32(min(cmp.Or(o.KeepBytes, 16<<20), math.MaxInt32))}}
	start, err := r.restore()
	if err != nil {
		return nil, err
	}
	r.configure(o.Configs)
	r.o.RetainUntil = o.RetainUntil
	if o.Mirror != nil && start.HardState.Term == 0 { // this saves a new mirror a second election
		start.HardState.Term = o.Mirror.Term
	}
	r.g, err = raftgroup.New(raftgroup.Config{Node: o.Node, Group: o.Birth.Group, Name: o.Birth.Name, Self: r.self(), Start: start,
		Restored: o.Restored, Incarnation: o.Incarnation, First: o.First, Deferred: o.Deferred, LazyCommit: true}, r)
	if err != nil {
		return nil, err
	}
	r.log.name, r.log.raft, r.appends.raft = &r.o.Name, r.g.Node(), r.g
	r.joinFeatures()
	if o.Mirror != nil {
		r.joinMirror().want = *o.Mirror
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
	start := raftnode.Start{Conf: confOf(r.born.Birth.Voters)}
	r.log.flushed = blank
	if s := r.born.Segments; s != nil && s.Last.Index > 0 {
		c, err := decodeCheckpoint(s.Checkpoint)
		if err != nil {
			return start, err
		}
		r.log.flushed = c.State
		r.log.segments, r.log.flushedTo, r.log.cleanedTo = s.Segments, s.Last, kafka.Offset(s.CleanedTo)
		r.log.cleanGoal = kafka.Offset(s.CleaningTo())
		start.Conf = c.conf()
	}
	start.Base, start.Applied = r.log.flushedTo, r.log.flushedTo.Index
	r.log.restart(start.Conf)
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
	r.appends.durable = r.log.last()
	if s := r.born.Segments; s != nil && s.Copy != nil {
		r.copy = takeUpCopy(&r.o, s.Copy, r.log.last())
	}
	return start, nil
}

func confOf(voters []wal.ReplicaID) *pb.ConfState {
	c := &pb.ConfState{}
	for _, v := range voters {
		c.Voters = append(c.Voters, uint64(v))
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
	oldest := r.oldestTransaction()
	r.receive(ctx)
	r.advanceFeatures(ctx)
	if r.gone {
		r.g.EndDivergence()
	} else {
		if r.appends.held != nil {
			r.countMemory() // a commit may have made room
			r.appends.letIn(ctx, r.view())
		}
		r.keepTime(ctx)
	}
	known := r.log.end.Producers
	if r.closing {
		known = nil
	}
	r.countMemory()
	r.appends.memory.count(r.o.Node, r.o.Name, known)
	r.reportSize(ctx.Message())
	r.reportTransaction(oldest)
}

// receive dispatches messages.
func (r *Replica) receive(ctx actor.Context) {
	r.g.Use(ctx)
	if r.closing && r.refuse(ctx) || r.gone {
		return
	}
	if m, ok := ctx.Message().(*message.RaftMessage); ok && carriesBatches(m) && (r.diskFull || !r.o.Node.Backlog.Follows()) {
		m.Discard()
		return
	}
	if r.g.Receive(ctx) {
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
		r.g.ExpectReads()
		r.fetch(ctx, m)
	case *message.CancelFetch:
		r.parked.cancel(m)
	case *message.ListOffsets:
		r.lookups.listOffsets(ctx, reader{r.view()}, m)
	case *message.ReadBarrier:
		r.readBarrier(ctx, m)
	case *message.VerifyTransactionReply:
		r.appends.verificationDone(ctx, r.view(), m)
	case *message.TimestampFound:
		r.lookups.timestampFound(ctx, reader{r.view()}, m)
	case *message.FindEpochEnd:
		reader{r.view()}.findEpochEnd(ctx, m)
	case *message.DeleteRecords:
		v := r.view()
		r.appends.command(ctx, v, r.deletes.add(ctx, v, m)...)
	case *message.PreviewDeletion:
		m.Send(ctx, preview(r.retention, *r.view(), m))
	case *message.DescribeReplica:
		r.describe(ctx, m)
	case *message.Tick:
		r.tick(ctx, m)
	case *message.SegmentWritten:
		r.segmentWritten(ctx, m)
	case *message.SegmentsCleaned:
		r.cleaning.cleaned(ctx, r.view(), m)
	case *message.ReleaseLog:
		r.flush.request(ctx, r.view(), m.UpTo)
	case *message.SegmentRequest:
		r.segmentRequest(ctx, m)
	case *message.SegmentChunk:
		r.notify(ctx, m) // a repair and a copy each know their own tokens
		if r.copy != nil {
			r.stepCopy(ctx, r.copy.chunk(m, r.cfg.Tiered()))
		}
	case *message.CopyTurn, *message.CopyYield, *message.CopySilence:
		r.fromCopyQueue(ctx)
	case *message.ConfigChanged:
		r.configure(m.Configs)
		r.o.RetainUntil = m.RetainUntil
		r.joinFeatures()
	case *message.TargetChanged:
		r.o.Target = m.Target
	case *message.Revived:
		r.g.SetRevival(m.Revival)
	case *message.DescribeLog:
		m.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: m.Token}, Log: r.describeLog()})
	case *message.MetaCommandReply:
		r.metadataAnswered(ctx, m)
	case *message.DiskState:
		r.diskFull, r.retention.quickSweeps = m.Full, sweepsAfterFull
	case *message.TransferLeadership:
		r.g.Transfer(ctx, m.To)
	case *message.StopReplica:
		r.close(ctx, m)
		if r.copy != nil {
			r.copy.leaveQueue(ctx, false, 0)
		}
		r.cleaning.reportUnfreed(r.view())
	default:
		r.notify(ctx, m)
	}
}

func (r *Replica) started(ctx actor.Context) {
	r.now = r.o.Node.Env.Clock.Now()
	r.cleaning.looked = r.o.Node.Env.Clock.Monotonic()
	r.retention.lastSweep, r.retention.lastExpiry = r.now, r.o.Node.Env.Clock.Monotonic()
	if r.copy != nil {
		r.copy.since = r.now
	}
	r.g.Begin(ctx)
	for _, d := range r.born.Damaged {
		r.notify(ctx, &message.SegmentDamaged{Group: r.o.Group, Damage: d})
	}
	r.born = nil
}

func (r *Replica) append(ctx actor.Context, m *message.AppendBatch) {
	if m.FastCommitsFor > 0 {
		r.g.KeepCommitsFast(m.FastCommitsFor)
	}
	r.appends.append(ctx, r.view(), m)
}

func (r *Replica) fetch(ctx actor.Context, m *message.Fetch) {
	if m.NeedsNewLeader {
		r.isr.expectRedirect(m.Nearest)
	}
	r.parked.fetch(ctx, reader{r.view()}, m)
}

func (r *Replica) tick(ctx actor.Context, m *message.Tick) {
	r.now = m.Now
	if r.o.Node.Env.Clock.Now().Sub(m.Now) > lateTick {
		r.g.Late()
	}
	r.g.Tick(ctx, m.N)
	r.planRoutes()
	v := r.view()
	r.appends.expire(ctx, v)
	r.parked.expire(ctx, reader{v})
	r.tickLagging(ctx, v)
	r.deletes.expire(ctx, v)
	r.appends.expireVerifications(ctx, v)
	r.tickRenewal(ctx)
	r.tickCopy(ctx)
	r.tickRevival(ctx)
	r.notify(ctx, m)
	r.sweepInSync(ctx)
	r.tickStuckConsumers(ctx)
	r.driveMembers(ctx)
	v = r.view()
	r.appends.command(ctx, v, r.retention.tick(v)...)
	r.yieldKept()
	r.flush.noRoom = false
	r.flush.maybeFlush(ctx, v)
	if r.cleaning.sweepTrimmed(ctx, v) {
		r.appends.command(ctx, v, command{Kind: cmdRoll})
	}
	r.cleaning.reportUnfreed(v)
	r.cleaning.sweepCleaning(ctx, v)
}

func (r *Replica) epoch() kafka.LeaderEpoch { return kafka.LeaderEpoch(r.g.Role().Term) }

// put adds to a map that may be nil: an idle replica has none.
func put[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}
