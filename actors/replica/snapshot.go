package replica

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/wal"
)

// Snapshot implements raftgroup.Machine. It returns the state at the end of this leader's segments.
func (r *Replica) Snapshot() ([]byte, wal.Position, *pb.ConfState, bool) {
	if r.log.flushedTo.Index == 0 || r.closing {
		return nil, wal.Position{}, nil, false
	}
	conf := r.confAt(r.log.flushedTo.Index)
	return newCheckpoint(r.log.flushed, r.log.flushedTo, conf).encode(), r.log.flushedTo, conf, true
}

// Prepare implements raftgroup.Machine.
func (r *Replica) Prepare(from wal.ReplicaID, data []byte, pos wal.Position, done func(bool)) {
	ctx := r.context()
	retry := func(bool) { r.Prepare(from, data, pos, done) }
	c, err := decodeCheckpoint(data)
	if err == nil && pos.Index >= r.g.Applied() && !c.State.continues(r.log.end, r.log.high, r.o.Node.Divergences.Has(r.o.Group)) {
		r.g.Diverge()
		done(false)
		return
	}
	if k := r.copy; k != nil && k.paused && err == nil && c.Last == pos && !r.closing {
		r.stepCopy(ctx, k.resume(from, c, data, done, retry))
		return
	}
	if k := r.copy; k != nil && k.failed && k.done == nil { // the copied data has to be removed first
		k.done = retry
		return
	}
	if err != nil || c.Last != pos || r.copy != nil || r.closing {
		r.o.Node.Env.Log.Warn("rejected snapshot", "partition", r.o.Name, "index", uint64(pos.Index), "error", err)
		done(false)
		return
	}
	r.o.Node.Env.Log.Info("copying segments from the leader", "partition", r.o.Name, "index", uint64(r.log.flushedTo.Index), "target_index", uint64(pos.Index))
	r.copy = &copying{o: &r.o, from: from, pos: pos, last: c, raw: data, piece: copyBytes, done: done}
	r.copy.behind(&r.log)
	if !r.flush.busy { // otherwise it begins when the flush under way has ended
		r.makeRoom(ctx)
	}
}

// makeRoom deletes what the leader has deleted before anything is copied, since a full disk has no other
// room.
func (r *Replica) makeRoom(ctx actor.Context) {
	r.log.start = max(r.log.start, min(r.copy.last.State.LogStart, r.log.flushed.NextOffset))
	if r.trimSegments(ctx); !r.flush.busy {
		r.stepCopy(ctx, copyStep{ask: true})
	}
}

// throttled reports whether a list of throttled replicas (KIP-73) names this one.
func (r *Replica) throttled(list string) bool {
	return list != "" && config.Throttles(list, r.o.Partition, r.o.Node.View.NodeID)
}

// chunk passes a peer's response to the repair or copy that has asked for it.
func (r *Replica) chunk(ctx actor.Context, m *message.SegmentChunk) {
	if r.repairs != nil {
		taken, start := r.repairs.Chunk(ctx, r.repairView(), m)
		if start {
			r.startRepair(ctx)
		}
		if taken {
			return
		}
	}
	if r.copy != nil {
		r.stepCopy(ctx, r.copy.chunk(m, r.cfg.Tiered()))
	}
}

// stepCopy takes the next step of the copy, whose writes take the place of flushes.
func (r *Replica) stepCopy(ctx actor.Context, step copyStep) {
	switch c, m := r.copy, step.write; {
	case step.ask:
		r.stepCopy(ctx, c.request(ctx, &r.nextLookup))
		r.tickRenewal(ctx) // a copy that reads ahead may be writing at every tick
		if next := c.window.ready(); next != nil {
			r.stepCopy(ctx, c.chunk(next, r.cfg.Tiered()))
		}
	case step.pause:
		c.suspend(r.now, r.pos.Index)
	case step.fail:
		r.endCopy(false)
		r.maybeFlush(ctx)
	case m != nil:
		if c.ended && !c.failed {
			m.Append.LogStart = r.keepFrom(c.last.State)
		}
		r.flush.busy = true
		r.flush.token++
		m.Owner, m.Incarnation, m.Token = ctx.Self(), r.o.Incarnation, r.flush.token
		m.Throttled = r.throttled(r.cfg.FollowerThrottled)
		ctx.Send(r.o.Node.SegmentWriter, m)
	}
}

// copied handles the segment writer's response.
func (r *Replica) copied(ctx actor.Context, m *message.SegmentWritten) {
	c := r.copy
	switch {
	case !c.began: // the response is to a flush from before the copy, or to makeRoom
		if m.Err == nil {
			r.flushed(m)
			c.behind(&r.log)
		}
		if r.flush.trim {
			r.stepCopy(ctx, copyStep{ask: true})
		} else {
			r.makeRoom(ctx)
		}
	case c.failed:
		r.log.inSegments(&m.Result)
		r.stepCopy(ctx, copyStep{fail: true})
	case m.Err != nil || !c.ended:
		r.stepCopy(ctx, c.written(m))
	default:
		// The next leader may have replaced a part of the log that is below the end of the copy.
		r.g.Finish()
		r.log.flushed, r.log.flushedTo = c.last.State, c.pos
		r.log.inSegments(&m.Result)
		r.recount()
		r.o.Node.Env.Log.Info("segments copied", "partition", r.o.Name, "index", uint64(c.pos.Index), "offset", int64(c.last.State.NextOffset))
		r.endCopy(true)
	}
}

func (r *Replica) endCopy(ok bool) {
	done := r.copy.done
	r.copy = nil
	if done != nil { // it had not paused
		done(ok)
	}
}

// segmentRequest has the segment reader answer a follower.
func (r *Replica) segmentRequest(ctx actor.Context, m *message.SegmentRequest) {
	link := r.o.Node.Link(m.From)
	if link == nil {
		return
	}
	if m.Digest {
		ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link})
		return
	}
	if m.Repair {
		r.giveForRepair(ctx, m, link)
		return
	}
	why := r.repairs.Withheld(r.log.segments)
	if !r.g.Leading() {
		why = "this node is not the partition leader"
	}
	if why != "" {
		ctx.Send(link, &message.SegmentChunk{Group: m.Group, Token: m.Token, Why: why})
		return
	}
	// The follower has more in segments than this leader. It can continue with a snapshot that reaches as
	// far.
	if m.UpTo > r.log.flushedTo.Index {
		r.flush.upTo = max(r.flush.upTo, min(m.UpTo, r.pos.Index))
		r.maybeFlush(ctx)
	}
	r.g.SnapshotMoves(m.From)
	r.cleaning.served = r.o.Node.Env.Clock.Now()
	ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link, Unpaced: r.isr.unpaced(r, m),
		Throttled: r.throttled(r.cfg.LeaderThrottled)})
}

// Restore implements raftgroup.Machine. The log begins after the copied segments.
func (r *Replica) Restore(data []byte, pos wal.Position, conf *pb.ConfState) {
	if _, err := decodeCheckpoint(data); err != nil || r.log.flushedTo != pos {
		panic(fmt.Sprintf("BUG: %s: a snapshot at %d was taken over without its segments (%v)", r.o.Name, pos.Index, err))
	}
	ctx := r.context()
	r.failAll(ctx)
	r.log.first, r.log.rows = pos.Index+1, nil
	s := r.log.flushed // the snapshot's state, except for State.Aborted
	r.log.end, r.stable = s.clone(), stableOf(s)
	r.log.high, r.log.start = max(r.log.high, s.NextOffset), s.LogStart
	r.pos, r.durable, r.conf = pos, pos, conf
	r.confs = []confAt{{pos.Index, conf}}
	r.recount()
	r.wakeFetches(ctx)
	r.announce(ctx)
}
