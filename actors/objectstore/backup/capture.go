package backup

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// confirmAtOnce bounds the read barriers in flight, so that clients' messages do not queue behind thousands of them.
const confirmAtOnce = 128

// capture takes the position of each partition. A position is valid only once a quorum has confirmed its leader. That
// costs a round of messages per partition, so confirmAndFlush does it after the hold. A leader that may have unapplied
// committed entries is confirmed first and captured again.
func (w *worker) capture(s *workerAttempt, f *peerlink.BackupStepRequest) {
	parts, err := w.partitions(f)
	if err != nil {
		w.fail(s, err)
		return
	}
	s.pinned = append(s.pinned, parts...)
	w.await(s, parts, func(p *partition, done func()) {
		p.optional = f.Partial
		taken := func(r *message.CaptureReply) {
			w.recordCapture(s, f, p, r)
			done()
		}
		w.askCapture(s, p, message.CaptureTake, f.Lost[p.name], func(r *message.CaptureReply) {
			if r.Reason != kerror.None || r.Captured.UpToDate {
				taken(r)
				return
			}
			w.confirm(s, p, w.node.View.Leader(p.group).Epoch(), func() {
				if p.confirmed {
					w.askCapture(s, p, message.CaptureTake, f.Lost[p.name], taken)
				} else {
					done()
				}
			})
		})
	}, func() { s.answer(&peerlink.BackupStepResult{}) })
}

func (w *worker) recordCapture(s *workerAttempt, f *peerlink.BackupStepRequest, p *partition, r *message.CaptureReply) {
	if r.Reason != kerror.None {
		w.giveUp(s, p)
		return
	}
	p.captured = r.Captured
	epoch, held := s.epochs[p.group]
	if f.Hold > 0 && (!held || epoch != kafka.LeaderEpoch(p.captured.Term)) {
		w.fail(s, fmt.Errorf("the coordinator of %s changed while it held back transactions", p.name))
	}
}

// confirm asks a quorum to confirm that this node leads a partition in an epoch, and calls done whatever the outcome.
func (w *worker) confirm(s *workerAttempt, p *partition, epoch kafka.LeaderEpoch, done func()) {
	ask.For(s.box, w.node.View.Replica(p.group), ask.NoDeadline, func(to message.ReplyTo) *message.ReadBarrier {
		return &message.ReadBarrier{ReplyTo: to, LeaderEpoch: epoch}
	}, func(r *message.ReadBarrierReply, err error) {
		p.confirmed = err == nil && r.Reason == kerror.None
		if !p.confirmed {
			w.giveUp(s, p)
		}
		done()
	})
}

// giveUp leaves out a partition that this node does not lead any more, or fails the attempt if the partition is not optional.
func (w *worker) giveUp(s *workerAttempt, p *partition) {
	p.err = cmp.Or(p.err, fmt.Errorf("the leader of %s has changed", p.name))
	if !p.optional {
		w.fail(s, p.err)
	}
}

// confirmAndFlush confirms the leaders of all captures, each in the epoch of its position, and then flushes the logs to
// segments up to those positions.
func (w *worker) confirmAndFlush(s *workerAttempt, then func()) {
	parts := slices.DeleteFunc(slices.Clone(s.pinned), func(p *partition) bool { return p.confirmed || p.err != nil })
	w.confirmInBatches(s, parts, func() { w.stage(s, message.CaptureFlush, then) })
}

func (w *worker) confirmInBatches(s *workerAttempt, parts []*partition, then func()) {
	if len(parts) == 0 {
		then()
		return
	}
	n := min(len(parts), confirmAtOnce)
	w.await(s, parts[:n], func(p *partition, done func()) {
		w.confirm(s, p, kafka.LeaderEpoch(p.captured.Term), done)
	}, func() { w.confirmInBatches(s, parts[n:], then) })
}
