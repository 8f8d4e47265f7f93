package tiering

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
	"chronik/actors/peerlink"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// logEvery is how often failures are logged: in an outage, every tiered partition has them.
const logEvery = time.Minute

// uploadBytes is the buffer of one upload: a part of its object. Further parts in flight reserve fork memory.
const uploadBytes = 8 << 20

var errNotLeader = errors.New("this node no longer leads the partition")

// Uploader is the actor that does the tasks of leaders. Its queue is bounded by the number of the node's replicas.
type Uploader struct {
	node    *actors.Node
	box     *ask.Box
	reader  *segment.SegmentReader
	queue   []*message.TierTask
	running int
	quiet   time.Duration // failures are not logged before this time

	progress uploadProgress

	bytes, segments, failures *metrics.Counter
}

// taskEnded is the result of a job.
type taskEnded struct {
	task      *message.TierTask
	change    tier.Change
	released  string // key of the verified object, in the cluster's own prefix, whose local copy may be deleted; or ""
	found     *message.TierFound
	producers *message.TierProducers
	err       error
}

// NewUploader returns the producer of the uploader.
func NewUploader(node *actors.Node, reader *segment.SegmentReader) func() actor.Actor {
	m, t := node.Metrics, &node.Tiered
	m.GetOrCreateGauge("chronik_tier_copy_lag_bytes", func() float64 { return float64(t.LagBytes.Load()) })
	m.GetOrCreateGauge("chronik_tier_copy_lag_segments", func() float64 { return float64(t.LagSegments.Load()) })
	m.GetOrCreateGauge("chronik_tier_size_bytes", func() float64 { return float64(t.Bytes.Load()) })
	u := &Uploader{node: node, box: node.NewBox(), reader: reader,
		bytes:    m.GetOrCreateCounter("chronik_tier_copy_bytes_total"),
		segments: m.GetOrCreateCounter("chronik_tier_copy_segments_total"),
		failures: m.GetOrCreateCounter("chronik_tier_copy_errors_total")}
	return func() actor.Actor { return u }
}

// Receive implements actor.Actor.
func (u *Uploader) Receive(ctx actor.Context) {
	u.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *peerlink.Request:
		m.Serve(ctx, peerlink.LacksObject.With(u.lacksObject))
	case *message.TierTask:
		u.enqueue(ctx, m)
		u.keepReporting()
	case *taskEnded:
		u.running--
		u.confirm(m)
	}
	root, self := u.node.Runtime.System.Root, ctx.Self()
	for len(u.queue) > 0 && u.running < u.width() {
		task := u.queue[0]
		u.queue[0], u.queue = nil, u.queue[1:]
		u.running++
		u.node.Env.Objects.Go(objectstore.Upload, func(ctx context.Context) {
			root.Send(self, u.work(ctx, task))
		})
	}
}

// width returns how many tasks may run at a time. They mostly wait for the store, so even one core gets four.
func (u *Uploader) width() int {
	workers := background.Workers(max(u.node.Runtime.Threads, 2), 2, u.node.Budget.Transfers(), uploadBytes)
	return min(workers, objectstore.Upload.Width())
}

// enqueue queues a task. It replaces any queued task of the same partition, which must be from an earlier term.
func (u *Uploader) enqueue(ctx actor.Context, task *message.TierTask) {
	for i, old := range u.queue {
		if old.Dir.Group == task.Dir.Group {
			answer(ctx, &taskEnded{task: old, err: errNotLeader})
			u.queue[i] = task
			return
		}
	}
	u.queue = append(u.queue, task)
}

// confirm finishes a task, but keeps the local copy of an object that another broker lacks.
func (u *Uploader) confirm(m *taskEnded) {
	if m.released == "" {
		u.finish(m)
		return
	}
	u.checkShared(m.released, func(err error) {
		if err != nil {
			m = &taskEnded{task: m.task, err: err}
		}
		u.finish(m)
	})
}

func (u *Uploader) finish(m *taskEnded) {
	u.record(m)
	u.noteInherited(m)
	answer(u.box.Context(), m)
}

func answer(ctx actor.Context, m *taskEnded) {
	m.task.Send(ctx,
		&message.TierTaskDone{Answered: message.Answered{Token: m.task.Token}, Change: m.change,
			Found: m.found, Producers: m.producers, Err: m.err})
}

func (u *Uploader) record(m *taskEnded) {
	switch {
	case m.change.Append != nil:
		u.segments.Inc()
		u.progress.stored += m.change.Append.Bytes
		u.bytes.AddInt64(m.change.Append.Size)
	case m.err == nil, errors.Is(m.err, remote.ErrNoSegment), errors.Is(m.err, context.Canceled):
	case u.node.View.Replica(m.task.Dir.Group) != nil:
		u.failures.Inc()
		if now := u.node.Env.Clock.Monotonic(); now >= u.quiet {
			u.quiet = now + logEvery
			u.node.Env.Log.Warn("tiered storage task failed; keeping local segments and retrying",
				"partition", m.task.Name, "error", m.err)
		}
	}
}

// work executes a task. It runs outside the actor, so it must not touch the actor's mutable state.
func (u *Uploader) work(ctx context.Context, task *message.TierTask) *taskEnded {
	objects, m := u.node.Env.Objects, &taskEnded{task: task}
	// Wait briefly for the ownership check of the prefix. A starting node can lead partitions before that check is done,
	// and a failed task is not retried until the next round.
	for i := 0; i < 30 && !objects.Owned() && m.err == nil; i++ {
		m.err = objects.Sleep(ctx, 100*time.Millisecond)
	}
	switch {
	case task.Search != nil:
		m.found, m.err = search(ctx, objects, u.reader, task.Dir, task.Search)
	case task.Replay != nil:
		m.producers, m.err = replay(ctx, objects, task.Replay)
	case task.Verify != nil:
		m.change, m.released, m.err = u.release(u.node.PacedTransfers(ctx, background.ReadBack), task)
	default:
		m.change, m.err = u.run(u.node.PacedTransfers(ctx, background.ReadBack), task)
	}
	return m
}

func (u *Uploader) run(ctx context.Context, task *message.TierTask) (tier.Change, error) {
	objects := u.node.Env.Objects
	switch {
	case task.Inherit != nil:
		return u.inherit(ctx, task)
	case task.Unfold != nil:
		content, err := unfold(ctx, objects, task.Dir, *task.Unfold)
		return tier.Change{Replace: content}, err
	case task.Fold != nil:
		first, _ := tier.ParseKey(task.Fold[0].Key)
		page, data := remote.EncodePage(task.Fold)
		page.Key = task.Dir.KeyOf(&page, first.Level+1, task.Dir.EraOf(&task.Fold[len(task.Fold)-1]))
		err := objects.Put(ctx, page.Key, page.Size, bytes.NewReader(data))
		return tier.Change{Replace: []remote.Object{page}}, err
	}
	o, err := u.uploadRange(ctx, task, task.From, task.To)
	if err != nil {
		return tier.Change{}, err
	}
	return tier.Change{Append: &o, MetaIndex: task.MetaIndex}, nil
}

// uploadRange uploads the offsets [from, to) of one local segment or, with task.Empty, an object without batches.
func (u *Uploader) uploadRange(ctx context.Context, task *message.TierTask, from, to int64) (_ remote.Object, err error) {
	var upload *remote.Upload
	if task.Empty {
		upload, err = remote.FromBatches(from, to, nil, nil)
	} else {
		upload, err = remote.FromSegment(u.reader, task.Dir.Group, from, to, task.Aborted)
	}
	if err != nil {
		return remote.Object{}, err
	}
	o, body := upload.Object, upload.Open()
	defer func() { _ = body.Close() }() // it was only read
	o.Key = tier.Key{Dir: task.Dir, Base: o.Base, Next: o.Next, Hash: o.Hash, Era: task.Era, Branch: task.Branch}.String()
	if err := u.put(ctx, o, body); err != nil {
		return remote.Object{}, err
	}
	return o, nil
}

// LoadPage reads and verifies a page. It blocks.
func LoadPage(ctx context.Context, objects *objectstore.Client, page remote.Object) ([]remote.Object, error) {
	store, err := objects.Open(page.Store)
	if err != nil {
		return nil, err
	}
	data, err := store.Get(ctx, page.Key, page.Size)
	if err != nil {
		return nil, err
	}
	return remote.DecodePage(page, data)
}
