package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/replicaload"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
)

// Appended implements raftgroup.Machine: entries are at the end of the log now.
func (r *Replica) Appended(entries []wal.Entry, truncated wal.Index, leading bool) {
	if len(r.parked) > 0 {
		r.g.ExpectReads()
	}
	if truncated > 0 {
		r.log.cut(truncated)
		r.log.end = r.log.stateAt(entries[0].Index - 1)
	}
	for i := range entries {
		e := &entries[i]
		r.log.push(e)
		if deletes(e.Data) {
			r.g.Node().Together(e.Index)
		}
		if own := leading && e.Term == r.g.Role().Term && (isBatch(e) || isCommand(e)); own {
			r.appends.pair(&r.o, e)
		} else {
			applyTo(r.log.end, e)
		}
	}
	r.joinFeatures()
}

// Dropped implements raftgroup.Machine: the newest n proposals never get into the log.
func (r *Replica) Dropped(n int) {
	ctx, v := r.g.Context(), r.view()
	r.appends.failQueued(ctx, v)
	r.appends.dropQueued()
	r.appends.countAhead(v)
	r.log.end = r.log.stateAt(r.log.last())
	r.deletes.fail(ctx, v, r.log.end.LogStart)
	r.joinFeatures()
	r.notify(ctx, proposalsDropped{})
}

// Durable implements raftgroup.Machine.
func (r *Replica) Durable(index wal.Index, _ wal.Term) {
	if r.appends.durable = index; len(r.appends.waiters) > 0 {
		r.appends.acknowledgeReady(r.g.Context(), r.view())
	}
}

// Apply implements raftgroup.Machine. The high watermark is the end of the applied entries.
func (r *Replica) Apply(entries []wal.Entry) {
	ctx, written := r.g.Context(), 0
	for i := range entries {
		e := &entries[i]
		if e.Index > r.log.flushedTo.Index { // otherwise a copy has put it into segments already
			r.log.waiting.add(e)
		}
		r.log.stable.apply(e)
		if isBatch(e) {
			r.appends.ahead -= int64(len(e.Data))
			written += len(e.Data)
		}
		if isCommand(e) {
			c := decodeCommand(e)
			if c.Kind == cmdAdvanceLogStart {
				r.log.start = max(r.log.start, min(c.Offset, r.log.nextAfter(e.Index)))
			}
			if c.Kind == cmdMirror {
				r.notify(ctx, c.Mirror)
			}
			if c.Kind == cmdDelay {
				d := r.joinDelivery()
				d.applied, d.appliedAt = delayAfter(c), e.Index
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
	r.retention.swept = false
	last := entries[len(entries)-1]
	r.log.pos = wal.Position{Index: last.Index, Term: last.Term}
	if next := r.log.nextAfter(last.Index); next > r.log.high {
		r.log.high = next
	}
	v := r.view()
	r.parked.wake(ctx, reader{v}, true) // a fetch that follows an acknowledgement must not skip this partition
	r.appends.acknowledgeReady(ctx, v)
	r.barriers.pass(ctx, last.Index)
	r.deletes.answer(ctx, v)
	r.parked.wake(ctx, reader{v}, false)
	if !r.isr.announcedAlone() {
		r.announce(ctx)
	}
	r.flush.maybeFlush(ctx, v)
}

// RoleChanged implements raftgroup.Machine.
func (r *Replica) RoleChanged(role raftnode.Role) {
	r.confirmed = false
	ctx, v := r.g.Context(), r.view()
	if !r.g.Leading() {
		r.appends.failAll(ctx, v)
		r.deletes.fail(ctx, v, kafka.NoOffset)
		r.barriers.fail(ctx)
		r.appends.failVerifications(ctx, v)
	}
	r.appends.countAhead(v)
	r.isr.reset(v)
	r.target = nil
	r.parked.wake(ctx, reader{v}, false)
	r.announce(ctx)
}

// Progress implements raftgroup.Machine.
func (r *Replica) Progress() {
	if r.g.Leading() && len(r.isr.announced.InSync) < len(r.log.conf().GetVoters()) {
		r.sweepInSync(r.g.Context())
	}
	if len(r.appends.waiters) > 0 && minInSync(r.cfg, &r.log) > 1 {
		r.appends.acknowledgeReady(r.g.Context(), r.view())
	}
	if r.g.Routes() != nil {
		r.parked.redirect(r.g.Context(), reader{r.view()})
	}
}

// describe answers DescribeReplica. What was appended before is part of LogEnd: a coordinator that loads its
// log again must not miss its own writes.
func (r *Replica) describe(ctx actor.Context, m *message.DescribeReplica) {
	if m.PauseWrites > 0 {
		r.appends.pause = pauseWrites(&r.o, m.PauseWrites)
	}
	if r.g.Leading() {
		r.g.Finish()
	}
	out := &message.DescribeReplicaReply{Answered: message.Answered{Token: m.Token}, Leader: r.g.Leading(), LeaderEpoch: r.epoch(), HighWatermark: r.log.high,
		LogEnd: r.log.nextAfter(r.log.last()), LogStart: r.log.start, SizeBytes: r.log.size()}
	out.Inherits = r.log.tier().Inherited(tierDir(r.view())) != nil
	due, _ := r.view().readable(false)
	out.Waiting = r.log.high - due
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
	if m.Retention {
		out.Retention = describeRetention(r.view())
	}
	if m.Producers {
		out.Producers = r.log.end.Producers.infos()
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
		refuseFetch(ctx, m)
	case *message.ListOffsets:
		m.Send(ctx, &message.ListOffsetsReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.FindEpochEnd:
		m.Send(ctx, &message.FindEpochEndReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.DeleteRecords:
		m.Send(ctx, &message.DeleteRecordsReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.PreviewDeletion:
		m.Send(ctx, &message.PreviewDeletionReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.DescribeReplica:
		m.Send(ctx, &message.DescribeReplicaReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	case *message.ReadBarrier:
		answerBarrier(ctx, m.ReplyTo, kerror.NotLeaderOrFollower)
	case *message.AppendMirrored:
		r.notify(ctx, m) // the mirror refuses it
	case *message.RaftMessage:
		m.Discard()
	case *message.VerifyTransactionReply, *message.Tick, *message.ReleaseLog, *message.SegmentWritten, *message.SegmentsCleaned, *message.IndexRestored:
	default:
		return false
	}
	return true
}

// close stops serving. With Delete, it also removes the group from the log, and its segments.
func (r *Replica) close(ctx actor.Context, m *message.StopReplica) {
	r.closing = true
	v := r.view()
	r.appends.failAll(ctx, v)
	r.appends.failVerifications(ctx, v)
	r.appends.failQueued(ctx, v) // the next flush still proposes them
	r.deletes.fail(ctx, v, kafka.NoOffset)
	for _, f := range r.parked {
		refuseFetch(ctx, f.m)
	}
	r.parked = nil
	r.barriers.fail(ctx)
	r.lookups.failLookups(ctx)
	if !m.Delete {
		r.g.Note(ctx)
		m.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: m.Token}})
		return
	}
	r.gone = true // this actor may still have a flush queued, but nothing may be written after the Drop
	r.appends.dropQueued()
	ctx.Send(r.o.Node.SegmentWriter, &message.WriteSegment{Append: segment.SegmentAppend{Group: r.o.Group, Delete: true}})
	ctx.Send(r.o.Node.WAL, &message.WriteLog{Write: wal.Write{Group: r.o.Group, Drop: true}})
	ctx.Send(r.o.Node.Broker(), &message.ReplicaGone{Group: r.o.Group})
}

// reportSize publishes the replica's size after a message that may have changed it. Appends show at the next tick.
func (r *Replica) reportSize(m any) {
	switch m.(type) {
	case *message.StopReplica:
		r.o.Node.Loads.SetSize(r.o.Group, replicaload.Gone)
	case *message.Tick, *message.SegmentWritten, *message.SegmentsCleaned, *actor.Started:
		if r.o.Node.Loads == nil || r.closing {
			return
		}
		size := r.log.waiting.bytes
		for i := range r.log.segments {
			size += r.log.segments[i].Bytes
		}
		r.o.Node.Loads.SetSize(r.o.Group, size)
	}
}
