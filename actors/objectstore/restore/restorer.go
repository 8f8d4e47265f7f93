package restore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

const (
	tickEvery = 250 * time.Millisecond
	// A download that has failed is tried again after a time that doubles from firstRetry to lastRetry.
	firstRetry, lastRetry = 250 * time.Millisecond, 15 * time.Second
)

// Download asks the restorer for the segments of a replica, and is answered with Downloaded. Held is the partial
// download of an earlier process, or nil.
type Download struct {
	Birth wal.Birth
	Seed  *cluster.Seed
	Held  *segment.SegmentState
}

// Downloaded tells the broker that the restorer no longer writes a group's segments. If the download was abandoned,
// because the metadata no longer ask for it, Segments has only a Copy, which a replica discards.
type Downloaded struct {
	Group    wal.GroupID
	Segments *segment.SegmentState
}

// Wake tells the restorer that the metadata have seeds.
type Wake struct{}

// task is the download of one replica. While it is active, a job or the segment writer works on it.
type task struct {
	download
	at      position // progress that is on disk
	writing *part
	retry   ask.Backoff
	due     time.Duration
	err     error // of the last attempt
}

// restorer is the actor that downloads a node's replicas from restore points.
type restorer struct {
	node     *actors.Node
	box      *ask.Box
	progress *Progress
	tasks    map[wal.GroupID]*task
	ready    []*task // queue of runnable tasks
	failed   []*task
	active   int
	points   map[pointID]storedLogs // no entry while a point is loading
	loading  map[pointID][]*task
	ticking  ask.Handle
	report   reporter
}

// New returns the producer of a node's restorer, which keeps progress up to date.
func New(node *actors.Node, progress *Progress) func() actor.Actor {
	return func() actor.Actor {
		box := node.NewBox()
		return &restorer{node: node, box: box, progress: progress, tasks: map[wal.GroupID]*task{},
			points: map[pointID]storedLogs{}, loading: map[pointID][]*task{}, report: reporter{node: node, box: box}}
	}
}

// Receive implements actor.Actor.
func (r *restorer) Receive(ctx actor.Context) {
	r.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		r.progress.register(r.node)
	case *Wake:
		r.keepTicking()
	case *Download:
		seed := m.Seed.Of(kafka.PartitionIndex(m.Birth.Partition))
		t := &task{download: download{birth: m.Birth, seed: seed, open: r.open}, at: resume(m.Held)}
		r.tasks[m.Birth.Group], r.ready = t, append(r.ready, t)
		r.progress.added()
		r.keepTicking()
	case *message.SegmentWritten:
		r.written(ctx, m)
	case *message.DescribeReplicaReply:
		r.report.described(m)
	}
	r.schedule(ctx)
}

func (r *restorer) open(url string) (objectstore.Store, error) { return r.node.Env.Objects.Open(url) }

func (r *restorer) keepTicking() {
	if !r.ticking.Pending() {
		r.ticking = r.box.After(tickEvery, r.tick)
	}
}

func (r *restorer) tick() {
	now := r.node.Env.Clock.Monotonic()
	r.failed = slices.DeleteFunc(r.failed, func(t *task) bool {
		if p := r.partition(t); now < t.due && p != nil && p.Seed != nil {
			return false
		}
		r.ready = append(r.ready, t)
		return true
	})
	r.progress.publish(r.node, r.tasks)
	if seeds := r.report.tick(); seeds || len(r.tasks) > 0 {
		r.keepTicking()
	}
}

// partition returns the partition of a task, or nil if it no longer has that replica.
func (r *restorer) partition(t *task) *cluster.Partition {
	ref, ok := r.node.View.Image().ByGroup[t.birth.Group]
	self := t.birth.Self
	if self == 0 {
		self = r.node.Self()
	}
	if !ok || ref.Partition.ReplicaOf(r.node.Self()) != self {
		return nil
	}
	return ref.Partition
}

// width returns how many downloads may be active. Each holds two chunks in memory, besides what it reads ahead.
func (r *restorer) width() int {
	return min(objectstore.Download.Width(), max(2, int(r.node.Budget.Backlog()/(2*remote.ChunkSize))))
}

// schedule starts the tasks whose turn it is.
func (r *restorer) schedule(ctx actor.Context) {
	for len(r.ready) > 0 && r.active < r.width() {
		t := r.ready[0]
		r.ready[0], r.ready = nil, r.ready[1:]
		// Once the seed is gone, the point may be too. The other replicas have the log then.
		if p := r.partition(t); p == nil || (p.Seed == nil && t.err != nil) {
			r.end(ctx, t, &segment.SegmentState{Copy: &segment.SegmentState{}})
		} else if r.node.Env.Objects == nil {
			r.fail(t, errNoStore)
		} else if t.log != nil || r.findLog(t) {
			r.start(t)
		}
	}
}

// lane returns where a task's jobs run. Restoring a cluster may use the lane of readers, which have to wait for it.
func lane(t *task) objectstore.Lane {
	if t.seed.Source == "" {
		return objectstore.Backup
	}
	return objectstore.Download
}

// findLog looks a task's log up in its point. If that is not loaded yet, the task waits for it.
func (r *restorer) findLog(t *task) bool {
	id := pointID{t.seed.Source, t.seed.Point}
	if logs := r.points[id]; logs != nil {
		log, err := logs.find(t.seed, t.birth.Partition)
		t.log = log
		if err != nil {
			r.fail(t, err)
		}
		return err == nil
	}
	r.loading[id] = append(r.loading[id], t)
	if len(r.loading[id]) == 1 {
		r.node.Env.Objects.Go(lane(t), func(job context.Context) {
			logs, err := loadLogs(job, r.open, id)
			r.box.Post(func() { r.loaded(id, logs, err) })
		})
	}
	return false
}

func (r *restorer) loaded(point pointID, logs storedLogs, err error) {
	waiting := r.loading[point]
	delete(r.loading, point)
	if err != nil {
		for _, t := range waiting {
			t.log, _ = logs.find(t.seed, t.birth.Partition)
			if t.log != nil { // its own part is intact
				r.ready = append(r.ready, t)
			} else {
				r.fail(t, err)
			}
		}
		return
	}
	r.points[point], r.ready = logs, append(waiting, r.ready...)
	for _, t := range r.ready { // so that the total is known from the start
		if t.log == nil && (pointID{t.seed.Source, t.seed.Point}) == point {
			t.log, _ = logs.find(t.seed, t.birth.Partition) // findLog reports the error
		}
	}
}

func (r *restorer) start(t *task) {
	r.active++
	t.readers = min(r.active+len(r.ready), r.width())
	from := t.at
	r.node.Env.Objects.Go(lane(t), func(job context.Context) {
		if t.seed.Source == "" { // a topic in a running cluster
			job = r.node.PacedTransfers(job, background.Download)
		}
		p, err := t.next(job, from)
		r.box.Post(func() { r.downloaded(t, p, err) })
	})
}

func (r *restorer) downloaded(t *task, p *part, err error) {
	if err != nil {
		r.active--
		r.fail(t, err)
		return
	}
	t.writing = p
	ctx := r.box.Context()
	ctx.Send(r.node.SegmentWriter, &message.WriteSegment{Owner: ctx.Self(), Token: uint64(t.birth.Group),
		Append: p.SegmentAppend, Unpaced: t.seed.Source != ""})
}

func (r *restorer) written(ctx actor.Context, m *message.SegmentWritten) {
	t := r.tasks[wal.GroupID(m.Token)]
	p := t.writing
	t.writing = nil
	r.active--
	if m.Err != nil { // the segment writer may have kept the part or not
		t.at = position{}
		r.fail(t, m.Err)
		return
	}
	t.at, t.err = p.position, nil
	t.retry.Reset()
	if p.Hold {
		r.ready = slices.Insert(r.ready, 0, t) // finish this partition first, so that it can serve sooner
		return
	}
	r.progress.finished(t)
	r.end(ctx, t, &segment.SegmentState{Name: p.Name, Checkpoint: p.Checkpoint, Last: m.Result.Last,
		NextOffset: p.Offset, Segments: m.Result.Segments, CleanedTo: m.Result.CleanedTo})
}

func (r *restorer) fail(t *task, err error) {
	t.stop()
	t.err, t.due = err, r.node.Env.Clock.Monotonic()+t.retry.Next(firstRetry, lastRetry)
	r.failed = append(r.failed, t)
	r.progress.failed(r.node, t)
}

func (r *restorer) end(ctx actor.Context, t *task, state *segment.SegmentState) {
	t.stop()
	delete(r.tasks, t.birth.Group)
	if len(r.tasks) == 0 {
		clear(r.points)
		r.progress.publish(r.node, r.tasks)
	}
	ctx.Send(r.node.Broker(), &Downloaded{Group: t.birth.Group, Segments: state})
}

func sortedGroups(tasks map[wal.GroupID]*task) []wal.GroupID { return slices.Sorted(maps.Keys(tasks)) }
