package replica

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/wal"
)

// Snapshot implements raftgroup.Machine. It returns the state at the end of this leader's segments.
func (r *Replica) Snapshot() ([]byte, wal.Position, *pb.ConfState, bool) {
	if r.log.flushedTo.Index == 0 || r.closing {
		return nil, wal.Position{}, nil, false
	}
	conf := r.log.confAt(r.log.flushedTo.Index)
	c := newCheckpoint(r.log.flushed, r.log.flushedTo, conf)
	if r.o.Node.View.Image().AtLeast(cluster.Level7) {
		c.Size = sizeOfSegments(r.log.segments)
	}
	return c.encode(), r.log.flushedTo, conf, true
}

// renewSnapshots offers the end of a flush to the followers that wait for a turn, which saves each a second copy.
func (r *Replica) renewSnapshots() {
	if r.g.Leading() && r.o.Node.View.Image().AtLeast(cluster.Level7) {
		r.g.RenewSnapshots(r.log.flushedTo.Index)
	}
}

// Prepare implements raftgroup.Machine.
func (r *Replica) Prepare(from wal.ReplicaID, data []byte, pos wal.Position, done func(bool)) {
	ctx := r.g.Context()
	retry := func(bool) { r.Prepare(from, data, pos, done) }
	c, err := decodeCheckpoint(data)
	if err == nil && pos.Index >= r.g.Applied() && !c.State.continues(r.log.end, r.log.high, r.o.Node.Divergences.Has(r.o.Group)) {
		r.g.Diverge()
		done(false)
		return
	}
	valid := err == nil && c.Last == pos
	if k := r.copy; k != nil && k.paused && valid && !r.closing {
		if k.awaitsFlush(from, c) {
			k.requestFlush(ctx, from)
			done(false)
			return
		}
		r.stepCopy(ctx, k.resume(from, r.g.Role().Term, c, done, retry))
		return
	}
	if k := r.copy; k != nil && k.failed && k.done == nil { // the copied data has to be removed first
		k.done = retry
		return
	}
	if !valid || r.copy != nil || r.closing {
		r.o.Node.Env.Log.Warn("rejected snapshot", "partition", r.o.Name, "index", uint64(pos.Index), "error", err)
		done(false)
		return
	}
	r.copy = &copying{o: &r.o, from: from, term: r.g.Role().Term, pos: pos, last: c, history: c.State, piece: copyBytes, done: done}
	r.copy.behind(&r.log)
	r.awaitTurn(ctx)
}

// makeRoom deletes the segments below the leader's log start before the copy begins, since a full disk has no other space to
// free.
func (r *Replica) makeRoom(ctx actor.Context) {
	r.log.start = max(r.log.start, min(r.copy.last.State.LogStart, r.log.flushed.NextOffset))
	r.flush.trimSegments(ctx, r.view())
	if !r.flush.busy {
		r.stepCopy(ctx, copyStep{ask: true})
	}
}

// throttled reports whether a list of throttled replicas (KIP-73) names this one.
func (r *Replica) throttled(list string) bool {
	return list != "" && config.Throttles(list, r.o.Partition, r.o.Node.View.NodeID)
}

// stepCopy takes the next step of the copy, whose writes take the place of flushes.
func (r *Replica) stepCopy(ctx actor.Context, step copyStep) {
	switch c, m := r.copy, step.write; {
	case step.ask && c.turn.state != hasTurn && len(c.window.pieces) == 0:
		r.awaitTurn(ctx)
	case step.ask:
		r.stepCopy(ctx, c.request(ctx))
		r.tickRenewal(ctx) // a copy that reads ahead may be writing at every tick
		if next := c.window.ready(); next != nil {
			r.stepCopy(ctx, c.chunk(next, r.cfg.Tiered()))
		}
	case step.pause:
		c.leaveQueue(ctx, true, 0)
		c.suspend(r.now, r.log.pos.Index)
	case step.fail:
		r.endCopy(ctx, false, 0)
		r.flush.maybeFlush(ctx, r.view())
	case m != nil:
		if c.ended && !c.failed {
			m.Append.LogStart = keepFrom(r.view(), c.last.State)
			m.EndsCopy = true
		}
		m.Throttled = r.throttled(r.cfg.FollowerThrottled)
		r.flush.write(ctx, &r.o, m)
	}
}

// copied handles the segment writer's response.
func (r *Replica) copied(ctx actor.Context, m *message.SegmentWritten) {
	c := r.copy
	switch {
	case !c.began: // the response is to a flush from before the copy, or to makeRoom
		if m.Err == nil {
			r.flush.flushed(r.view(), m)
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
		ctx.Send(r.o.Node.CopyQueue, new(c.progress()))
		r.stepCopy(ctx, c.written(m))
	default:
		// The next leader may have replaced a part of the log that is below the end of the copy.
		r.g.Finish()
		r.log.flushed, r.log.flushedTo = c.last.State, c.pos
		r.log.inSegments(&m.Result)
		r.log.waiting = r.log.amountTo(r.log.pos.Index)
		r.o.Node.Env.Log.Info("segments copied", "partition", r.o.Name, "index", uint64(c.pos.Index), "offset", int64(c.last.State.NextOffset))
		ctx.Send(r.o.Node.CopyQueue, new(c.progress()))
		r.endCopy(ctx, true, m.Rest)
	}
}

func (r *Replica) endCopy(ctx actor.Context, ok bool, rest time.Duration) {
	r.copy.leaveQueue(ctx, false, rest)
	done := r.copy.done
	r.copy = nil
	if done != nil { // it had not paused
		done(ok)
	}
}

// segmentRequest has the copy server answer a follower, or a peer that compares or repairs a segment. Everything
// that the peer can ask for is committed.
func (r *Replica) segmentRequest(ctx actor.Context, m *message.SegmentRequest) {
	read := &message.ReadEntries{Request: m, To: r.o.Node.Link(m.From)}
	if read.To == nil {
		return
	}
	if m.Digest {
		ctx.Send(r.o.Node.CopyServer, read)
		return
	}
	v := r.view()
	why := v.damage.Withheld(r.log.segments)
	if !m.Repair && !v.leading {
		why = "this node is not the partition leader"
	}
	// The peer has more in segments than this replica. A follower can continue with a snapshot that reaches as far.
	if m.UpTo > r.log.flushedTo.Index && (m.Repair || why == "") {
		r.flush.request(ctx, v, min(m.UpTo, r.log.pos.Index))
		if m.Repair {
			why = "the requested entries are not flushed to segments yet"
		}
	}
	if why != "" {
		ctx.Send(read.To, &message.SegmentChunk{Group: m.Group, Token: m.Token, Why: why})
		return
	}
	if !m.Repair {
		r.g.SnapshotMoves(m.From)
		r.cleaning.served = new(r.o.Node.Env.Clock.Now())
		unlimited := r.o.Node.Config().CopyRate == math.MaxInt64
		short := unlimited && r.log.nearlyCaughtUp(m)
		read.Unpaced = short || r.isr.unpaced(&r.log, m)
	}
	read.Throttled = r.throttled(r.cfg.LeaderThrottled)
	ctx.Send(r.o.Node.CopyServer, read)
}

// nearlyCaughtUp reports whether a request comes from a voter that lacks at most shortCatchUp.
func (l *partitionLog) nearlyCaughtUp(m *message.SegmentRequest) bool {
	sender := func(id uint64) bool { return wal.ReplicaID(id).Registration() == m.From.Registration() }
	return slices.ContainsFunc(l.conf().GetVoters(), sender) && bytesFrom(l.segments, m.Offset) <= shortCatchUp
}

// Restore implements raftgroup.Machine. The log begins after the copied segments.
func (r *Replica) Restore(data []byte, pos wal.Position, conf *pb.ConfState) {
	if _, err := decodeCheckpoint(data); err != nil || r.log.flushedTo != pos {
		panic(fmt.Sprintf("BUG: %s: a snapshot at %d was taken over without its segments (%v)", r.o.Name, pos.Index, err))
	}
	ctx := r.g.Context()
	r.appends.failAll(ctx, r.view())
	r.log.restart(conf) // flushed is the snapshot's state, except for State.Aborted
	r.appends.durable = pos.Index
	r.joinFeatures()
	r.parked.wake(ctx, reader{r.view()}, false)
	r.announce(ctx)
}
