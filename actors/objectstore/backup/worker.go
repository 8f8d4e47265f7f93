package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// worker does a node's part of one attempt at a time.
type worker struct {
	*host
	segments *segment.SegmentReader
	current  *workerAttempt    // nil between attempts
	lastPart restorepoint.Blob // the last part that this process wrote
}

// workerAttempt is a worker's state for one attempt at a restore point.
type workerAttempt struct {
	from    wal.ReplicaID
	attempt uint64
	id      uint64 // of its holds and captures
	point   string
	reply   func(*peerlink.BackupStepResult, error) // answers the pending step; may be nil
	heard   time.Duration
	began   time.Duration

	held   []*partition
	epochs map[wal.GroupID]kafka.LeaderEpoch // of the holds
	pinned []*partition
	box    *ask.Box      // closed when the attempt ends
	left   int           // partitions that the step waits for
	since  time.Duration // when that number last changed
	cancel func()        // of the job

	progress *upload                    // nil until stepUpload
	outcome  *peerlink.BackupStepResult // of stepUpload
}

// partition is a partition that this node leads.
type partition struct {
	restorepoint.PartitionID
	group    wal.GroupID
	name     string
	captured *message.Captured
	row      *restorepoint.Partition // once it is uploaded
	err      error
	// continued is true if its earlier row is from this process and leader epoch, so that the log has only grown.
	continued bool
	optional  bool // the point may omit it
	confirmed bool // a quorum has confirmed the leader that captured it
	// unstored counts its pieces that wait for their packs, plus one while more may follow. It belongs to the job.
	unstored int
	// planned are the segments that its pieces come from. They belong to the job.
	planned []segment.SegmentInfo
	// released is true if its capture lasted until it was stored, and has ended. It belongs to the actor.
	released bool
}

// leftAttempt is the error of a worker that has restarted or given up.
const leftAttempt = "it has left the attempt"

func (w *worker) handle(from wal.ReplicaID, f *peerlink.BackupStepRequest, reply func(*peerlink.BackupStepResult, error)) {
	if f.Step == stepBegin {
		w.end()
		w.current = &workerAttempt{from: from, attempt: f.Attempt, id: w.newID(), point: f.Point, began: w.now(),
			box: w.box.Scope(), cancel: func() {}}
	}
	s := w.current
	if s == nil || s.from != from || s.attempt != f.Attempt {
		if f.Step != stepEnd {
			reply(&peerlink.BackupStepResult{Error: leftAttempt}, nil)
		}
		return
	}
	if f.Step == stepUpload && s.progress != nil {
		// The latest request stays open, so that the coordinator hears of the end at once.
		s.answer(&peerlink.BackupStepResult{Running: true, Uploaded: s.progress.uploaded.Load(), Partitions: int(s.progress.done.Load())})
	}
	s.reply, s.heard = reply, w.now()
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
		} else if s.outcome != nil {
			s.answer(s.outcome)
		}
	default:
		w.end()
	}
}

func (s *workerAttempt) answer(a *peerlink.BackupStepResult) {
	if s.reply != nil {
		s.reply(a, nil)
		s.reply = nil
	}
}

func (w *worker) fail(s *workerAttempt, err error) {
	out := &peerlink.BackupStepResult{Error: err.Error()}
	if u := s.progress; u != nil {
		out.Uploaded, out.Optional = u.uploaded.Load(), u.optional.Load()
		out.Refused, out.Full = objectstore.Retriable(err), errors.Is(err, objectstore.ErrFull)
	}
	s.answer(out)
	w.end()
}

// end leaves the current attempt, and releases its transaction holds and captures.
func (w *worker) end() {
	s := w.current
	if s == nil {
		return
	}
	w.current = nil
	s.box.Close()
	s.cancel()
	ctx := w.box.Context()
	for _, p := range s.held {
		ctx.Send(w.node.Transactions, &message.HoldDecisions{Partition: p.Index, ID: s.id})
	}
	for _, p := range s.pinned {
		if pid := w.node.View.Replica(p.group); pid != nil {
			ctx.Send(pid, &message.Capture{ID: s.id, Stage: message.CaptureRelease})
		}
	}
}

func (w *worker) tick() {
	switch s := w.current; {
	case s == nil:
	case w.now()-s.heard > 2*stepTimeout:
		w.end()
	case s.left > 0 && w.now()-s.since > stepTimeout:
		w.fail(s, fmt.Errorf("%d replicas did not answer", s.left))
	}
}

// await runs a step on each partition, and runs the callback then once all are done. tick ends a step that makes no progress.
func (w *worker) await(s *workerAttempt, parts []*partition, step func(p *partition, done func()), then func()) {
	if len(parts) == 0 {
		then()
		return
	}
	s.left, s.since = len(parts), w.now()
	for _, p := range parts {
		step(p, func() {
			s.left, s.since = s.left-1, w.now()
			if s.left == 0 && w.current == s {
				then()
			}
		})
	}
}

// askHold asks the transaction coordinator of p to delay commits and aborts for up to hold. A hold of 0 releases them.
func (w *worker) askHold(s *workerAttempt, p *partition, hold time.Duration, done func(*message.HoldDecisionsReply)) {
	ask.For(s.box, w.node.Transactions, ask.NoDeadline, func(to message.ReplyTo) *message.HoldDecisions {
		return &message.HoldDecisions{ReplyTo: to, Partition: p.Index, ID: s.id, For: hold}
	}, func(r *message.HoldDecisionsReply, _ error) {
		done(cmp.Or(r, &message.HoldDecisionsReply{Reason: kerror.CoordinatorNotAvailable}))
	})
}

// askCapture asks the replica to advance its capture to stage. If there is no replica, done receives NotLeaderOrFollower.
func (w *worker) askCapture(s *workerAttempt, p *partition, stage message.CaptureStage, lost []int64,
	done func(*message.CaptureReply)) {
	ask.For(s.box, w.node.View.Replica(p.group), ask.NoDeadline, func(to message.ReplyTo) *message.Capture {
		return &message.Capture{ReplyTo: to, ID: s.id, Stage: stage, Lost: lost}
	}, func(r *message.CaptureReply, _ error) {
		done(cmp.Or(r, &message.CaptureReply{Reason: kerror.NotLeaderOrFollower}))
	})
}

func (w *worker) partitions(f *peerlink.BackupStepRequest) (out []*partition, err error) {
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
func (w *worker) begin(s *workerAttempt) {
	s.cancel = w.job(objectstore.Control, func(ctx context.Context) error {
		return restorepoint.Retry(ctx, w.objects, restorepoint.ShortOutage, func() error {
			_, err := w.objects.Stat(ctx, restorepoint.PendingDir+s.point)
			return err
		})
	}, func(err error) {
		switch im := w.node.View.Image(); {
		case w.current != s:
		case errors.Is(err, objectstore.ErrNotFound):
			w.fail(s, fmt.Errorf("%s is not the store of the metadata leader; all nodes must share one",
				w.objects.URL()))
		case err != nil:
			w.fail(s, err)
		case im.HasControllers() && !im.IsController(w.node.View.NodeID):
			s.answer(&peerlink.BackupStepResult{Config: w.node.Config().Record()})
		default:
			s.answer(&peerlink.BackupStepResult{})
		}
	})
}

func (w *worker) hold(s *workerAttempt, f *peerlink.BackupStepRequest) {
	var err error
	if s.held, err = w.partitions(f); err != nil {
		w.fail(s, err)
		return
	}
	s.epochs = map[wal.GroupID]kafka.LeaderEpoch{}
	w.await(s, s.held, func(p *partition, done func()) {
		w.askHold(s, p, f.Hold, func(r *message.HoldDecisionsReply) {
			s.epochs[p.group] = r.Epoch
			if r.Reason != kerror.None {
				w.fail(s, fmt.Errorf("the coordinator of %s cannot hold back transactions: %v", p.name, r.Reason))
			}
			done()
		})
	}, func() { s.answer(&peerlink.BackupStepResult{}) })
}

func (w *worker) release(s *workerAttempt) {
	out := &peerlink.BackupStepResult{}
	w.await(s, s.held, func(p *partition, done func()) {
		w.askHold(s, p, 0, func(r *message.HoldDecisionsReply) {
			if r.Reason != kerror.None {
				w.fail(s, fmt.Errorf("the coordinator of %s has changed, or resumed after backup.max.hold.ms", p.name))
			}
			out.Held, out.Committing = max(out.Held, r.Held), append(out.Committing, r.Committing...)
			done()
		})
	}, func() {
		s.held = nil
		s.answer(out)
	})
}

// stage advances all captures to the given stage.
func (w *worker) stage(s *workerAttempt, stage message.CaptureStage, then func()) {
	w.await(s, s.pinned, func(p *partition, done func()) {
		if p.released {
			done()
			return
		}
		w.askCapture(s, p, stage, nil, func(r *message.CaptureReply) {
			if r.Reason != kerror.None && p.captured != nil && !p.released { // releaseStored may have been answered meanwhile
				p.row, p.err = nil, errors.New("the replica was removed or replaced, or its disk is full")
			}
			done()
		})
	}, then)
}

// releaseStored ends the capture of a stored partition. If that fails, so does the release after the upload, which
// drops the row.
func (w *worker) releaseStored(s *workerAttempt, p *partition) {
	if w.current == s {
		w.askCapture(s, p, message.CaptureRelease, nil, func(r *message.CaptureReply) { p.released = r.Reason == kerror.None })
	}
}

// upload flushes the logs up to the captured positions, uploads the records, releases the captures, and writes the part.
func (w *worker) upload(s *workerAttempt, f *peerlink.BackupStepRequest) {
	u := &upload{objects: w.objects, segments: w.segments, point: s.point, parts: slices.Clone(s.pinned),
		image: w.node.View.Image(), lean: f.Lean, now: w.now,
		partial: f.Partial, repack: f.Repack, lastPart: w.lastPart, saved: savedProgress{points: f.Resume},
		pace:    func(bytes, requests int) time.Duration { return w.node.PaceIO(background.Backup, bytes, requests) },
		release: func(p *partition) { w.box.Post(func() { w.releaseStored(s, p) }) }}
	s.progress = u
	run := func(work func(context.Context) error, then func()) {
		s.cancel = w.job(objectstore.Backup, work, func(err error) {
			if w.current == s && err != nil {
				w.fail(s, err)
			} else if w.current == s {
				then()
			}
		})
	}
	w.confirmAndFlush(s, func() {
		run(func(ctx context.Context) error {
			err := u.records(w.node.PacedTransfers(ctx, background.Download), f.Base)
			w.node.Metrics.GetOrCreateCounter("chronik_backup_uploaded_bytes_total").AddInt64(u.uploaded.Load())
			return err
		}, func() {
			w.stage(s, message.CaptureRelease, func() {
				s.pinned = nil
				out := &peerlink.BackupStepResult{}
				run(func(ctx context.Context) error { return u.part(ctx, out) }, func() {
					s.outcome = out
					if out.Part != nil {
						w.lastPart = *out.Part
					}
					s.answer(out)
				})
			})
		})
	})
}
