package segmentio

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// smallWork is the most that the express compactor reads and writes for a log that is not internal.
	smallWork = 512 << 20
	// memoryPerCompactor is the node's memory for each regular compactor, since one batch may decompress to a quarter of that.
	memoryPerCompactor = 512 << 20
	// compactorBuffers is the usual memory of a compactor, without its key map.
	compactorBuffers = 2 << 20
	// compactionParts and dirtyBytes bound the work that a restart repeats; see segment.CleanJob.
	compactionParts, dirtyBytes = 16, 4 << 30
	// express is the compactor that is reserved for small and internal logs.
	express = 0
)

// Cleaner is the actor that schedules compactions. The regular compactors take logs in the order of their requests.
type Cleaner struct {
	node       *actors.Node
	reader     *segment.SegmentReader
	compactors []*actor.PID
	running    []*compaction // by compactor; nil if it is idle
	queue      []*compaction // each replica requests one at a time
	short      map[wal.GroupID]shortage
	load       compactionLoad
	shutdown   *message.Shutdown
	stopped    int // compactors that have answered the shutdown
}

// compaction is a request that waits or runs.
type compaction struct {
	message.CleanSegments
	size     segment.CleanSize
	internal bool
	worked   int64 // bytes read and written
	free     int64 // free disk space when it began

	asked       time.Duration
	tail, grown int64 // the log's bytes after Job.UpTo at the request, and how many more it has now
}

// NewCleaner returns the producer of the cleaner.
func NewCleaner(node *actors.Node, r *segment.SegmentReader) func() actor.Actor {
	return func() actor.Actor { return &Cleaner{node: node, reader: r, short: map[wal.GroupID]shortage{}} }
}

// Receive dispatches messages to their methods.
func (c *Cleaner) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.start(ctx)
	case *message.CleanSegments:
		c.enqueue(ctx, m)
	case *message.StopCleaning:
		if i := c.compactorOf(m.Group); i >= 0 {
			ctx.Send(c.compactors[i], m)
		}
	case *compactionStep:
		c.running[c.compactorOf(m.group)].worked += m.bytes
		c.load.done += m.bytes
	case *compactionEnded:
		c.ended(ctx, m)
	case *measureLoad:
		c.measure(ctx)
	case *message.Shutdown:
		c.shutdown = m
		for _, to := range c.compactors {
			ctx.Send(to, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
		}
	case *message.ShutdownReply:
		c.stopped++
		if c.stopped == len(c.compactors) {
			c.shutdown.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: c.shutdown.Token}})
		}
	}
}

func (c *Cleaner) start(ctx actor.Context) {
	self := ctx.Self()
	produce := func() actor.Actor { return newCompactor(c.node, c.reader, self) }
	for range 1 + background.Workers(c.node.Runtime.Threads/2, 1, c.node.Budget.Memory(), memoryPerCompactor) {
		c.compactors = append(c.compactors, ctx.Spawn(c.node.Runtime.Props(actors.KindCompactor, produce)))
	}
	c.running = make([]*compaction, len(c.compactors))
}

func (c *Cleaner) enqueue(ctx actor.Context, m *message.CleanSegments) {
	if c.hopeless(m.Job.Group) {
		ctx.Send(m.Owner, &message.SegmentsCleaned{Incarnation: m.Incarnation})
		return
	}
	topic := c.node.View.Image().ByGroup[m.Job.Group].Topic
	job := &compaction{CleanSegments: *m, internal: topic != nil && topic.Internal,
		asked: c.node.Env.Clock.Monotonic(), tail: c.reader.BytesFrom(m.Job.Group, m.Job.UpTo)}
	job.Job.Parts, job.Job.DirtyBytes = compactionParts, dirtyBytes
	job.size = c.reader.Estimate(job.Job)
	c.queue = append(c.queue, job)
	c.dispatch(ctx)
	if !c.load.active {
		c.load = compactionLoad{active: true, windowFrom: job.asked}
		c.measure(ctx)
	}
}

func (c *Cleaner) ended(ctx actor.Context, m *compactionEnded) {
	i := c.compactorOf(m.group)
	if m.noRoom {
		c.noRoom(c.running[i])
	} else {
		delete(c.short, m.group)
	}
	c.running[i] = nil
	c.dispatch(ctx)
}

// compactorOf returns the compactor that works on a group, or -1.
func (c *Cleaner) compactorOf(g wal.GroupID) int {
	return slices.IndexFunc(c.running, func(job *compaction) bool { return job != nil && job.Job.Group == g })
}

// keyMemory holds the bytes for key maps.
type keyMemory struct {
	regular, largest int64 // of all regular compactors, and of one
	express          int64
}

func (c *Cleaner) keyMemory() keyMemory {
	eighth := (c.node.Budget.Compaction() - int64(len(c.compactors))*compactorBuffers) / 8
	eighth = max(eighth, 256<<10)
	if cfg := c.node.Config(); cfg.CleanerBufferSet {
		return keyMemory{cfg.CleanerBuffer, cfg.CleanerBuffer, min(cfg.CleanerBuffer/8, eighth)}
	}
	return keyMemory{7 * eighth, 6 * eighth, eighth}
}

// dispatch gives work to the idle compactors, to the express one last.
func (c *Cleaner) dispatch(ctx actor.Context) {
	memory := c.keyMemory()
	free, _ := c.node.Env.FS.Free(c.node.DataDir)
	for i := len(c.running) - 1; i >= 0; i-- {
		if c.running[i] != nil {
			continue
		}
		next, most := -1, memory.largest
		if i == express {
			next, most = c.nextExpress(), memory.express
		} else if i == express+1 || free >= scarce { // each needs room for its output
			next = c.nextRegular(memory)
		}
		if next < 0 {
			continue
		}
		job := c.queue[next]
		c.queue = slices.Delete(c.queue, next, next+1)
		job.Job.KeyBuffer, job.free = min(job.size.Keys, most), free
		c.running[i] = job
		ctx.Send(c.compactors[i], &job.CleanSegments)
	}
}

// nextRegular returns the position of the oldest request whose key map fits, or -1. A request is overtaken only while a
// map of the largest size is in use, whose memory then suffices for it.
func (c *Cleaner) nextRegular(memory keyMemory) int {
	left, overtake := memory.regular, false
	for _, job := range c.running[express+1:] {
		if job != nil {
			left -= job.Job.KeyBuffer
			overtake = overtake || job.Job.KeyBuffer >= memory.largest
		}
	}
	for i, job := range c.queue {
		switch {
		case c.compactorOf(job.Job.Group) >= 0: // of the replica's previous incarnation
		case min(job.size.Keys, memory.largest) <= left:
			return i
		case !overtake:
			return -1
		}
	}
	return -1
}

// nextExpress returns the position of the oldest request of an internal log, or else of a small one, or -1.
func (c *Cleaner) nextExpress() int {
	small := -1
	for i, job := range c.queue {
		switch {
		case c.compactorOf(job.Job.Group) >= 0:
		case job.internal:
			return i
		case small < 0 && job.size.Work <= smallWork:
			small = i
		}
	}
	return small
}
