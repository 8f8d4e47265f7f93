package segmentio

import (
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal"
	"chronik/wal/segment"
)

// compactor is a worker of the Cleaner. It compacts one log, in small pieces. It reads sealed segments and writes new ones
// beside them, which only the segment writer can put into force.
type compactor struct {
	node    *actors.Node
	reader  *segment.SegmentReader
	cleaner *actor.PID
	job     *message.CleanSegments
	running *segment.Cleaning
	done    *segment.Cleaned // a finished part, kept until the segment writer has answered
	turn    time.Duration    // when its own pause ends; those of other compactors must not starve it
	stopped bool             // the replica wants no further part
	closed  bool

	compactions, bytes, removed *metrics.Counter
}

type (
	// cleanOn makes a compactor continue.
	cleanOn struct{}
	// compactionStep reports the bytes that a compactor has read and written.
	compactionStep struct {
		group wal.GroupID
		bytes int64
	}
	// compactionEnded reports that a compactor is idle again.
	compactionEnded struct {
		group  wal.GroupID
		noRoom bool
	}
)

func newCompactor(node *actors.Node, r *segment.SegmentReader, cleaner *actor.PID) *compactor {
	return &compactor{node: node, reader: r, cleaner: cleaner,
		compactions: node.Metrics.GetOrCreateCounter("chronik_compactions_total"),
		bytes:       node.Metrics.GetOrCreateCounter("chronik_compaction_bytes_total"),
		removed:     node.Metrics.GetOrCreateCounter("chronik_compaction_records_removed_total")}
}

// Receive dispatches messages to their methods.
func (c *compactor) Receive(ctx actor.Context) {
	if c.closed {
		return
	}
	switch m := ctx.Message().(type) {
	case *message.CleanSegments:
		c.job, c.stopped = m, false
		c.next(ctx, c.node.Pace(background.Compaction, 0))
	case *message.StopCleaning:
		c.stopped = true
	case *cleanOn:
		c.work(ctx)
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

// next continues after a pause, but no later than after lookAgain, since the rate may have been changed.
func (c *compactor) next(ctx actor.Context, pause time.Duration) {
	c.turn = c.node.Env.Clock.Monotonic() + pause
	answerLater(ctx, c.node, min(pause, lookAgain), ctx.Self(), &cleanOn{})
}

// work does one piece.
func (c *compactor) work(ctx actor.Context) {
	if c.stopped {
		c.failed(ctx, nil)
		return
	}
	if pause := min(c.turn-c.node.Env.Clock.Monotonic(), c.node.Pace(background.Compaction, 0)); pause > 0 {
		c.next(ctx, pause)
		return
	}
	if c.running == nil {
		var err error
		c.running, err = segment.NewCleaning(c.reader, c.job.Job)
		if c.running == nil {
			c.failed(ctx, err)
			return
		}
	}
	n, done, err := c.running.Step(c.node.Background.Piece(background.Compaction))
	c.bytes.Add(int(n))
	pause := c.node.PaceIO(background.Compaction, int(n), c.running.Requests())
	ctx.Send(c.cleaner, &compactionStep{c.job.Job.Group, n})
	switch {
	case err != nil:
		c.failed(ctx, err)
	case done == nil:
		c.next(ctx, pause)
	case len(done.Old) == 0: // it removed nothing: a transaction is open
		c.failed(ctx, nil)
	default:
		c.done = done
		ctx.Send(c.node.SegmentWriter, &message.ReplaceSegments{ReplyTo: message.ReplyTo{PID: ctx.Self()}, For: c.job, Cleaned: done})
	}
}

// failed gives up a compaction because it is stopped or has no result (err is nil), because the disk is full, because of damage,
// which is reported and repaired, or because the group or a segment was removed. Any other error ends the process.
func (c *compactor) failed(ctx actor.Context, err error) {
	var damage *wal.CorruptionError
	noRoom := errors.Is(err, syscall.ENOSPC)
	switch {
	case err == nil, noRoom, errors.Is(err, fs.ErrNotExist):
	case errors.As(err, &damage):
		if _, err := c.node.Env.FS.Stat(damage.File); errors.Is(err, fs.ErrNotExist) {
			break // it was removed while it was read
		}
		c.node.Env.Log.Warn("compaction aborted", "raft_group", uint64(c.job.Job.Group), "error", err)
		report(ctx, c.node, c.job.Job.Group, err)
	default:
		c.node.Env.Fatal("FATAL: cannot compact segments: " + err.Error())
		return
	}
	if c.running != nil {
		c.running.Abandon()
		ctx.Send(c.node.SegmentWriter, &segmentsLeft{})
	}
	ctx.Send(c.job.Owner, &message.SegmentsCleaned{Incarnation: c.job.Incarnation})
	c.end(ctx, noRoom)
}

// replaced ends a part that the segment writer has put into force or refused.
func (c *compactor) replaced(ctx actor.Context, m *message.SegmentsReplaced) {
	done := c.done
	c.done = nil
	if !m.OK {
		c.failed(ctx, nil)
		return
	}
	c.removed.Add(int(done.Removed))
	if c.node.Probe != nil {
		c.node.Probe(&actors.Compacted{Group: done.Group, Removed: done.Removed})
	}
	c.node.Env.Log.Info("log compacted", "raft_group", uint64(done.Group), "segments", len(done.Old),
		"segments_after", len(done.New), "records_removed", done.Removed, "cleaned_to", done.CleanedTo, "finished", !done.More)
	if done.More {
		c.running.Continue()
		c.next(ctx, c.node.Pace(background.Compaction, 0))
		return
	}
	c.compactions.Inc()
	c.end(ctx, false)
}

func (c *compactor) end(ctx actor.Context, noRoom bool) {
	ctx.Send(c.cleaner, &compactionEnded{c.job.Job.Group, noRoom})
	c.job, c.running = nil, nil
}

// replace is the segment writer's part of a compaction: between two rounds, it puts the new segments into
// force.
func (w *Writer) replace(ctx actor.Context, m *message.ReplaceSegments) {
	w.checkLevel()
	res, ok, err := w.segments.Replace(m.Cleaned)
	if err != nil {
		w.node.Env.Fatal("FATAL: cannot write segments: " + err.Error())
		return
	}
	w.free(ctx)
	w.collectSoon(ctx)
	if ok {
		ctx.Send(m.For.Owner, &message.SegmentsCleaned{Incarnation: m.For.Incarnation, Done: true, More: m.Cleaned.More, Result: res})
	}
	m.Send(ctx, &message.SegmentsReplaced{Answered: message.Answered{Token: m.Token}, OK: ok})
}
