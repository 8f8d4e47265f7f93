package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// worker does a node's part of one attempt at a time.
type worker struct {
	*host
	segments *segment.SegmentReader
	share    *share            // nil: none
	lastPart restorepoint.Blob // that this process has written
}

// share is a node's part of an attempt.
type share struct {
	from    wal.ReplicaID
	attempt uint64
	id      uint64 // of its holds and captures
	point   string
	seq     int // of the step that is to be answered
	heard   time.Duration

	held    []*partition
	epochs  map[wal.GroupID]kafka.LeaderEpoch // of the holds
	pinned  []*partition
	waiting *replies
	cancel  func() // of the job

	progress *upload // nil until stepUpload
	outcome  *answer // of stepUpload
}

// partition is a partition that this node leads.
type partition struct {
	restorepoint.PartitionID
	group    wal.GroupID
	name     string
	captured *message.Captured
	row      *restorepoint.Partition // once it is uploaded
	err      error
	// continued says that its earlier row is from this process and leader epoch, so that the log has only grown.
	continued bool
}

// replies are those that a step waits for: one for each token from first on.
type replies struct {
	first   uint64
	n, left int
	// each reports whether the reply is the last for its token.
	each  func(i int, r message.Reply) bool
	then  func()
	since time.Duration
}

func (w *worker) handle(from wal.ReplicaID, f *frame) {
	if f.Step == stepBegin {
		w.end()
		w.share = &share{from: from, attempt: f.Attempt, id: w.tokens(1), point: f.Point, cancel: func() {}}
	}
	s := w.share
	if s == nil || s.from != from || s.attempt != f.Attempt {
		if f.Step != stepEnd {
			w.send(from, &frame{Attempt: f.Attempt, Seq: f.Seq, Answer: &answer{Error: "it has left the attempt"}})
		}
		return
	}
	s.seq, s.heard = f.Seq, w.now()
	switch f.Step {
	case stepBegin:
		w.begin(s)
	case stepHold:
		w.hold(s, f)
	case stepCapture:
		w.capture(s, f)
	case stepRelease:
		w.release(s)
	case stepUpload:
		if s.progress == nil {
			w.upload(s, f)
		}
		w.answer(s, cmp.Or(s.outcome, &answer{Running: true, Uploaded: s.progress.uploaded.Load(),
			Partitions: int(s.progress.done.Load())}))
	default:
		w.end()
	}
}

func (w *worker) answer(s *share, a *answer) {
	w.send(s.from, &frame{Attempt: s.attempt, Seq: s.seq, Answer: a})
}

func (w *worker) fail(s *share, err error) {
	w.answer(s, &answer{Error: err.Error()})
	w.end()
}

// end gives up the holds and captures.
func (w *worker) end() {
	s := w.share
	if s == nil {
		return
	}
	w.share = nil
	s.cancel()
	for _, p := range s.held {
		w.ctx.Send(w.node.Transactions, &message.HoldDecisions{Partition: p.Index, ID: s.id})
	}
	for _, p := range s.pinned {
		if pid := w.node.View.Replica(p.group); pid != nil {
			w.ctx.Send(pid, &message.Capture{ID: s.id, Stage: message.CaptureRelease})
		}
	}
}

func (w *worker) tick() {
	switch s := w.share; {
	case s == nil:
	case w.now()-s.heard > 2*stepTimeout:
		w.end()
	case s.waiting != nil && w.now()-s.waiting.since > stepTimeout:
		w.fail(s, fmt.Errorf("%d replicas did not answer", s.waiting.left))
	}
}

// await waits for replies to the messages that send sends for each partition.
func (w *worker) await(s *share, parts []*partition, send func(*partition, message.ReplyTo),
	each func(*partition, message.Reply) bool, then func(),
) {
	if len(parts) == 0 {
		then()
		return
	}
	r := &replies{first: w.tokens(len(parts)), n: len(parts), left: len(parts), then: then, since: w.now(),
		each: func(i int, r message.Reply) bool { return each(parts[i], r) }}
	s.waiting = r
	for i, p := range parts {
		send(p, message.ReplyTo{PID: w.self, Token: r.first + uint64(i)})
	}
}

func (w *worker) replied(m message.Reply) {
	s := w.share
	if s == nil || s.waiting == nil {
		return
	}
	r := s.waiting
	i := m.ReplyToken() - r.first
	if i >= uint64(r.n) || !r.each(int(i), m) || w.share != s {
		return
	}
	if r.left, r.since = r.left-1, w.now(); r.left == 0 {
		s.waiting = nil
		r.then()
	}
}

// toReplica sends a message to a partition's replica. If there is none, it refuses in its place.
func (w *worker) toReplica(p *partition, to message.ReplyTo, m any) {
	if pid := w.node.View.Replica(p.group); pid != nil {
		w.ctx.Send(pid, m)
	} else {
		to.Send(w.ctx, &message.CaptureReply{Answered: message.Answered{Token: to.Token},
			Reason: kerror.NotLeaderOrFollower})
	}
}

func (w *worker) partitions(f *frame) (out []*partition, err error) {
	im := w.node.View.Image()
	for _, g := range f.Groups {
		ref, ok := im.ByGroup[g]
		if !ok {
			err := errors.New("a topic was created or deleted meanwhile")
			if !f.Partial {
				return nil, err
			}
			out = append(out, &partition{group: g, err: err})
			continue
		}
		out = append(out, &partition{group: g, name: fmt.Sprintf("%s-%d", ref.Topic.Name, ref.Partition.Index),
			PartitionID: restorepoint.PartitionID{Topic: ref.Topic.StoredAs(), Index: ref.Partition.Index}})
	}
	return out, nil
}

// begin makes sure that this node sees the same store as the coordinator, before any transaction has to wait.
func (w *worker) begin(s *share) {
	s.cancel = w.job(objectstore.Control, func(ctx context.Context) error {
		return restorepoint.Retry(ctx, w.objects, restorepoint.ShortOutage, func() error {
			_, err := w.objects.Stat(ctx, restorepoint.PendingDir+s.point)
			return err
		})
	}, func(err error) {
		switch im := w.node.View.Image(); {
		case w.share != s:
		case errors.Is(err, objectstore.ErrNotFound):
			w.fail(s, fmt.Errorf("%s is not the store of the metadata leader; all nodes must share one",
				w.objects.URL()))
		case err != nil:
			w.fail(s, err)
		case im.HasControllers() && !im.IsController(w.node.View.NodeID):
			w.answer(s, &answer{Config: w.node.Config().Record()})
		default:
			w.answer(s, &answer{})
		}
	})
}

func (w *worker) hold(s *share, f *frame) {
	var err error
	if s.held, err = w.partitions(f); err != nil {
		w.fail(s, err)
		return
	}
	s.epochs = map[wal.GroupID]kafka.LeaderEpoch{}
	w.await(s, s.held, func(p *partition, to message.ReplyTo) {
		w.ctx.Send(w.node.Transactions,
			&message.HoldDecisions{ReplyTo: to, Partition: p.Index, ID: s.id, For: f.Hold})
	}, func(p *partition, reply message.Reply) bool {
		r := reply.(*message.HoldDecisionsReply)
		if s.epochs[p.group] = r.Epoch; r.Reason != kerror.None {
			w.fail(s, fmt.Errorf("the coordinator of %s cannot hold back transactions: %v", p.name, r.Reason))
		}
		return true
	}, func() { w.answer(s, &answer{}) })
}

// capture takes the position of each partition after a read barrier has confirmed its leader.
func (w *worker) capture(s *share, f *frame) {
	parts, err := w.partitions(f)
	if err != nil {
		w.fail(s, err)
		return
	}
	s.pinned = append(s.pinned, parts...)
	w.await(s, parts, func(p *partition, to message.ReplyTo) {
		w.toReplica(p, to, &message.ReadBarrier{ReplyTo: to, LeaderEpoch: w.node.View.Leader(p.group).Epoch()})
	}, func(p *partition, reply message.Reply) bool {
		if b, ok := reply.(*message.ReadBarrierReply); ok && b.Reason == kerror.None {
			to := message.ReplyTo{PID: w.self, Token: b.Token}
			w.toReplica(p, to, &message.Capture{ReplyTo: to, ID: s.id, Stage: message.CaptureTake, Lost: f.Lost[p.name]})
			return false
		}
		r, ok := reply.(*message.CaptureReply)
		if !ok || r.Reason != kerror.None {
			p.err = cmp.Or(p.err, fmt.Errorf("the leader of %s has changed", p.name))
			if !f.Partial {
				w.fail(s, p.err)
			}
			return true
		}
		p.captured = r.Captured
		epoch, held := s.epochs[p.group]
		if f.Hold > 0 && (!held || epoch != kafka.LeaderEpoch(p.captured.Term)) {
			w.fail(s, fmt.Errorf("the coordinator of %s changed while it held back transactions", p.name))
		}
		return true
	}, func() { w.answer(s, &answer{}) })
}

func (w *worker) release(s *share) {
	out := &answer{}
	w.await(s, s.held, func(p *partition, to message.ReplyTo) {
		w.ctx.Send(w.node.Transactions, &message.HoldDecisions{ReplyTo: to, Partition: p.Index, ID: s.id})
	}, func(p *partition, reply message.Reply) bool {
		r := reply.(*message.HoldDecisionsReply)
		if r.Reason != kerror.None {
			w.fail(s, fmt.Errorf("the coordinator of %s has changed, or resumed after backup.max.hold.ms", p.name))
		}
		out.Held, out.Committing = max(out.Held, r.Held), append(out.Committing, r.Committing...)
		return true
	}, func() {
		s.held = nil
		w.answer(s, out)
	})
}

// stage takes all captures to a stage.
func (w *worker) stage(s *share, stage message.CaptureStage, then func()) {
	w.await(s, s.pinned, func(p *partition, to message.ReplyTo) {
		w.toReplica(p, to, &message.Capture{ReplyTo: to, ID: s.id, Stage: stage})
	}, func(p *partition, reply message.Reply) bool {
		if reply.(*message.CaptureReply).Reason != kerror.None && p.captured != nil {
			p.row, p.err = nil, errors.New("the replica was removed or replaced, or its disk is full")
		}
		return true
	}, then)
}

// upload has the captured positions flushed, uploads them, releases them, and writes the part.
func (w *worker) upload(s *share, f *frame) {
	u := &upload{objects: w.objects, segments: w.segments, point: s.point, parts: slices.Clone(s.pinned),
		partial: f.Partial, lastPart: w.lastPart, pacer: w.node.Pacer(background.Backup)}
	s.progress = u
	run := func(work func(context.Context) error, then func()) {
		s.cancel = w.job(objectstore.Backup, work, func(err error) {
			if w.share == s && err != nil {
				w.fail(s, err)
			} else if w.share == s {
				then()
			}
		})
	}
	w.stage(s, message.CaptureFlush, func() {
		run(func(ctx context.Context) error {
			return u.records(w.node.PacedTransfers(ctx, background.Download), f.Base)
		}, func() {
			w.node.Metrics.GetOrCreateCounter("chronik_backup_uploaded_bytes_total").AddInt64(u.uploaded.Load())
			w.stage(s, message.CaptureRelease, func() {
				s.pinned = nil
				out := &answer{}
				run(func(ctx context.Context) error { return u.part(ctx, out) }, func() {
					s.outcome = out
					if out.Part != nil {
						w.lastPart = *out.Part
					}
					w.answer(s, out)
				})
			})
		})
	})
}
