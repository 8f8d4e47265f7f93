package segmentio

import (
	"errors"
	"io/fs"
	"syscall"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal"
	"chronik/wal/segment"
)

// Cleaner is the actor that compacts logs, one after the other and in small pieces. It reads sealed
// segments and writes new ones beside them, which only the segment writer can put into force. It gives way
// to the log as copies do.
type Cleaner struct {
	node    *actors.Node
	reader  *segment.SegmentReader
	queue   []*message.CleanSegments
	running *segment.Cleaning
	done    *segment.Cleaned // finished, and kept until the segment writer has answered
	closed  bool
	step    uint64
	free    int64 // free space on the disk when the running compaction began
	short   map[wal.GroupID]shortage

	compactions, bytes, removed *metrics.Counter
}

// cleanOn makes the cleaner continue. It is ignored if Step is not the newest.
type cleanOn struct{ Step uint64 }

// NewCleaner returns the producer of the cleaner.
func NewCleaner(node *actors.Node, r *segment.SegmentReader) func() actor.Actor {
	return func() actor.Actor {
		return &Cleaner{node: node, reader: r, short: map[wal.GroupID]shortage{},
			compactions: node.Metrics.GetOrCreateCounter("chronik_compactions_total"),
			bytes:       node.Metrics.GetOrCreateCounter("chronik_compaction_bytes_total"),
			removed:     node.Metrics.GetOrCreateCounter("chronik_compaction_records_removed_total")}
	}
}

// Receive dispatches messages to their methods.
func (c *Cleaner) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *message.CleanSegments:
		c.queue = append(c.queue, m)
		if len(c.queue) == 1 {
			c.next(ctx)
		}
	case *cleanOn:
		if !c.closed && m.Step == c.step {
			c.work(ctx)
		}
	case *message.SegmentsReplaced:
		c.replaced(ctx, m)
	case *message.Shutdown:
		c.closed = true
		if c.running != nil && c.done == nil { // otherwise its files may be in force already
			c.running.Abandon()
		}
		m.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: m.Token}})
	}
}

// next continues after the pause, but no later than after lookAgain, since the rate may have been changed.
func (c *Cleaner) next(ctx actor.Context) {
	c.step++
	answerLater(ctx, c.node, min(c.node.Pace(background.Compaction, 0), lookAgain), ctx.Self(), &cleanOn{c.step})
}

// work does one piece.
func (c *Cleaner) work(ctx actor.Context) {
	if len(c.queue) == 0 || c.done != nil {
		return
	}
	if c.node.Pace(background.Compaction, 0) > 0 {
		c.next(ctx)
		return
	}
	m := c.queue[0]
	var err error
	if c.running == nil {
		if c.hopeless(m.Job.Group) {
			c.end(ctx, false)
			return
		}
		if c.running, err = segment.NewCleaning(c.reader, m.Job); err == nil && c.running == nil {
			c.end(ctx, false)
			return
		}
	}
	var n int64
	if err == nil {
		n, c.done, err = c.running.Step(c.node.Background.Piece(background.Compaction))
		c.bytes.Add(int(n))
		c.node.Pace(background.Compaction, int(n)) // next keeps the pause
	}
	switch {
	case err != nil:
		c.failed(ctx, err)
	case c.done == nil:
		c.next(ctx)
	case len(c.done.Old) == 0: // it removed nothing: a transaction is open, or a batch has too many keys
		c.end(ctx, false)
	default:
		ctx.Send(c.node.SegmentWriter, &message.ReplaceSegments{ReplyTo: message.ReplyTo{PID: ctx.Self()}, For: m, Cleaned: c.done})
	}
}

// failed gives up a compaction because the disk is full, because of damage, which is reported and repaired,
// or because the group or a segment was removed. Any other error is an I/O error and ends the process.
func (c *Cleaner) failed(ctx actor.Context, err error) {
	var damage *wal.CorruptionError
	switch {
	case errors.Is(err, syscall.ENOSPC):
		c.noRoom(c.queue[0].Job.Group)
	case errors.Is(err, fs.ErrNotExist):
	case errors.As(err, &damage):
		if _, err := c.node.Env.FS.Stat(damage.File); errors.Is(err, fs.ErrNotExist) {
			break // it was removed while it was read
		}
		c.node.Env.Log.Warn("compaction aborted", "raft_group", uint64(c.queue[0].Job.Group), "error", err)
		report(ctx, c.node, c.queue[0].Job.Group, err)
	default:
		c.node.Env.Fatal("FATAL: cannot compact segments: " + err.Error())
		return
	}
	c.end(ctx, false)
}

// replaced ends a compaction that the segment writer has put into force or refused.
func (c *Cleaner) replaced(ctx actor.Context, m *message.SegmentsReplaced) {
	if c.done == nil || c.closed {
		return
	}
	if m.OK {
		delete(c.short, c.done.Group)
		c.compactions.Inc()
		c.removed.Add(int(c.done.Removed))
		if c.node.Probe != nil {
			c.node.Probe(&actors.Compacted{Group: c.done.Group, Removed: c.done.Removed})
		}
		c.node.Env.Log.Info("log compacted",
			"raft_group", uint64(c.done.Group), "segments", len(c.done.Old), "segments_after", len(c.done.New), "records_removed", c.done.Removed, "cleaned_to", c.done.CleanedTo)
	}
	c.end(ctx, m.OK)
}

// end removes the first compaction from the queue and begins the next one.
func (c *Cleaner) end(ctx actor.Context, ok bool) {
	m := c.queue[0]
	c.queue[0] = nil
	c.queue = c.queue[1:]
	if !ok {
		if c.running != nil {
			c.running.Abandon()
			ctx.Send(c.node.SegmentWriter, &segmentsLeft{})
		}
		ctx.Send(m.Owner, &message.SegmentsCleaned{Incarnation: m.Incarnation})
	}
	c.running, c.done = nil, nil
	if len(c.queue) > 0 {
		c.next(ctx)
	}
}

// replace is the segment writer's part of a compaction: between two rounds, it puts the new segments into
// force.
func (w *Writer) replace(ctx actor.Context, m *message.ReplaceSegments) {
	res, ok, err := w.segments.Replace(m.Cleaned)
	if err != nil {
		w.node.Env.Fatal("FATAL: cannot write segments: " + err.Error())
		return
	}
	w.free(ctx)
	w.collectSoon(ctx)
	if ok {
		ctx.Send(m.For.Owner, &message.SegmentsCleaned{Incarnation: m.For.Incarnation, Done: true, Result: res})
	}
	m.Send(ctx, &message.SegmentsReplaced{Answered: message.Answered{Token: m.Token}, OK: ok})
}
