package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
)

func (r *Replica) context() actor.Context { return r.g.Context() }

// Apply implements raftgroup.Machine. The high watermark is the end of the applied entries.
func (r *Replica) Apply(entries []wal.Entry) {
	ctx, written := r.context(), 0
	for i := range entries {
		e := &entries[i]
		if e.Index > r.log.flushedTo.Index { // otherwise a copy has put it into segments already
			r.flush.waiting.add(e)
		}
		r.stable.apply(e)
		if isBatch(e) {
			r.ahead -= int64(len(e.Data))
			written += len(e.Data)
		}
		if isCommand(e) {
			c := decodeCommand(e)
			if c.Kind == cmdAdvanceLogStart {
				r.log.start = max(r.log.start, min(c.Offset, r.log.nextAfter(e.Index)))
			}
			if c.Kind == cmdMirror {
				r.useMirror().applied(c.Mirror)
			}
			r.log.applyTier(c)
		}
		if e.Term == r.g.Role().Term && r.g.Leading() {
			r.confirmed = true
		}
	}
	if r.g.Leading() { // a follower may be catching up
		r.o.Node.Loads.AddTraffic(r.o.Group, written)
	}
	r.swept = false
	last := entries[len(entries)-1]
	r.pos = wal.Position{Index: last.Index, Term: last.Term}
	if next := r.log.nextAfter(last.Index); next > r.log.high {
		r.log.high = next
	}
	r.wakeParked(ctx, true) // a fetch that follows an acknowledgement must not skip this partition
	r.acknowledgeReady(ctx)
	r.passBarriers(ctx)
	r.answerDeletes(ctx)
	r.wakeFetches(ctx)
	r.announce(ctx)
	r.maybeFlush(ctx)
}

// RoleChanged implements raftgroup.Machine.
func (r *Replica) RoleChanged(role raftnode.Role) {
	ctx := r.context()
	r.confirmed = false
	if !r.g.Leading() {
		r.failAll(ctx)
		r.endDeletes(ctx, everyDelete, kerror.NotLeaderOrFollower)
		r.failBarriers(ctx)
		r.failVerifications(ctx)
	}
	r.countAhead()
	r.isr.reset(r)
	r.target = nil
	r.wakeFetches(ctx)
	r.announce(ctx)
}

// Progress implements raftgroup.Machine.
func (r *Replica) Progress() {
	if r.g.Leading() && len(r.isr.announced.InSync) < len(r.conf.GetVoters()) {
		r.sweepInSync(r.context())
	}
	if r.minInSync() > 1 && len(r.waiters) > 0 {
		r.acknowledgeReady(r.context())
	}
}

// describe answers DescribeReplica. What was appended before is part of LogEnd: a coordinator that loads its
// log again must not miss its own writes.
func (r *Replica) describe(ctx actor.Context, m *message.DescribeReplica) {
	if r.g.Leading() {
		r.g.Finish()
	}
	out := &message.DescribeReplicaReply{Answered: message.Answered{Token: m.Token}, Leader: r.g.Leading(), LeaderEpoch: r.epoch(), HighWatermark: r.log.high,
		LogEnd: r.log.nextAfter(r.log.last()), LogStart: r.log.start, SizeBytes: r.log.size()}
	out.Inherits = r.log.tier().Inherited(r.tierDir()) != nil
	out.Commit = r.g.Node().HardState().Commit
	if r.g.Leading() {
		for _, p := range r.g.Node().Peers() {
			caught := r.isr.of(p.ID).caughtUp
			if p.ID == r.self() {
				caught = r.now
			}
			out.Voters = append(out.Voters, message.VoterState{Replica: p.ID, LogEnd: int64(p.Match) + 1, LastFetch: kafka.Timestamp(caught.UnixMilli()),
				LastCaughtUp: kafka.Timestamp(caught.UnixMilli()), Learner: p.Learner})
		}
	}
	if m.Producers {
		out.Producers = r.producerInfos()
	}
	m.Send(ctx, out)
}

// refuse answers requests while the replica is closing. It returns true if it has handled the message.
func (r *Replica) refuse(ctx actor.Context) bool {
	switch m := ctx.Message().(type) {
	case *message.AppendBatch:
		if m.Free != nil {
			m.Free()
		}
		m.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower, BaseOffset: kafka.NoOffset, LogAppendTime: kafka.NoTimestamp})
	case *message.Fetch:
		m.Send(ctx, &message.FetchReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower, DivergingEpoch: kafka.NoLeaderEpoch})
	case *message.ListOffsets:
		m.Send(ctx, &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.FindEpochEnd:
		m.Send(ctx, &message.FindEpochEndReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.DeleteRecords:
		m.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.DescribeReplica:
		m.Send(ctx, &message.DescribeReplicaReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.ReadBarrier:
		answerBarrier(ctx, m.ReplyTo, kerror.NotLeaderOrFollower)
	case *message.VerifyTransactionReply, *message.RaftMessage, *message.Tick, *message.ReleaseLog, *message.SegmentWritten, *message.SegmentsCleaned, *message.IndexRestored:
	default:
		return false
	}
	return true
}

// close stops serving. With Delete, it also removes the group from the log, and its segments.
func (r *Replica) close(ctx actor.Context, m *message.StopReplica) {
	r.closing = true
	r.failAll(ctx)
	r.failVerifications(ctx)
	for _, p := range r.queue { // the next flush still proposes them, so they stay in the queue
		r.fail(ctx, p, kerror.NotLeaderOrFollower)
		p.to = message.ReplyTo{}
	}
	r.endDeletes(ctx, everyDelete, kerror.NotLeaderOrFollower)
	for _, f := range r.parked {
		f.m.Send(ctx, &message.FetchReply{Answered: message.Answered{Token: f.m.Token}, Reason: kerror.NotLeaderOrFollower, DivergingEpoch: kafka.NoLeaderEpoch})
	}
	r.parked = nil
	r.failBarriers(ctx)
	r.failLookups(ctx)
	if !m.Delete {
		r.g.Note(ctx)
		m.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: m.Token}})
		return
	}
	r.gone = true // this actor may still have a flush queued, but nothing may be written after the Drop
	// The queued proposals are not needed any more.
	for _, p := range r.queue {
		if p.free != nil {
			p.free()
		}
	}
	r.queue = nil
	ctx.Send(r.o.Node.SegmentWriter, &message.WriteSegment{Append: segment.SegmentAppend{Group: r.o.Group, Delete: true}})
	ctx.Send(r.o.Node.WAL, &message.WriteLog{Write: wal.Write{Group: r.o.Group, Drop: true}})
	ctx.Send(r.o.Node.Broker(), &message.ReplicaGone{Group: r.o.Group})
}
