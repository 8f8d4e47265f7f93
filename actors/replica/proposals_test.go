package replica

import (
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

type appendReply = message.AppendBatchReply

func TestProposalsWaitForTheirDurability(t *testing.T) {
	s := newScene(t)
	s.v.cfg.MinInsyncReplicas = 3
	s.appends.append(s, s.v, s.request(1, nil))
	s.appends.append(s, s.v, s.request(-1, nil))
	s.log()
	s.appends.acknowledgeReady(s, s.v)
	same(t, "replies before the sync", len(s.Mail), 0)

	s.appends.durable = 2
	s.appends.acknowledgeReady(s, s.v)
	same(t, "the offset with acks=1", one[appendReply](t, s).BaseOffset, 0)

	s.commit()
	s.peers[0].Match, s.peers[1].Match = 2, 2
	s.appends.acknowledgeReady(s, s.v)
	same(t, "replies below min.insync.replicas", len(s.Mail), 0)

	s.peers[2].Match = 2
	s.appends.acknowledgeReady(s, s.v)
	same(t, "the offset with acks=all", one[appendReply](t, s).BaseOffset, 1)
}

func TestProposalsAnswerARetryWithItsOriginal(t *testing.T) {
	s := newScene(t)
	for range 2 {
		s.appends.append(s, s.v, s.request(-1, &batch.Producer{ID: 7}))
	}
	same(t, "proposals", len(s.proposed), 1)
	s.log()
	s.appends.acknowledgeReady(s, s.v)
	same(t, "replies before the commit", len(s.Mail), 0)
	s.commit()
	s.appends.acknowledgeReady(s, s.v)
	replies := sent[appendReply](s)
	if len(replies) != 2 || replies[1].BaseOffset != 0 || replies[1].Reason != kerror.None {
		t.Errorf("replies: %+v", replies)
	}
}

func TestProposalsExpire(t *testing.T) {
	for _, c := range []struct {
		committed, late, tooFew bool
		want                    kerror.Code // None: it keeps waiting
	}{
		{tooFew: true},
		{committed: true},
		{late: true, want: kerror.RequestTimedOut},
		{committed: true, late: true, want: kerror.NotEnoughReplicasAfterAppend},
		{committed: true, tooFew: true, want: kerror.NotEnoughReplicasAfterAppend},
	} {
		s := newScene(t)
		m := s.request(-1, nil)
		m.Deadline = s.Now().Add(time.Second)
		s.appends.append(s, s.v, m)
		s.log()
		if c.committed {
			s.commit()
		}
		if c.late {
			s.pass(time.Second)
		}
		s.v.tooFewInSync = c.tooFew
		s.appends.expire(s, s.v)
		if c.want == kerror.None {
			same(t, "waiters", len(s.appends.waiters), 1)
		} else if got := one[appendReply](t, s).Reason; got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestDroppedProposalsAreAnsweredAndFreedOnce(t *testing.T) {
	s, freed := newScene(t), 0
	m := s.request(1, nil)
	m.Free = func() { freed++ }
	s.appends.append(s, s.v, m)
	s.appends.failQueued(s, s.v) // the replica closes
	same(t, "buffers freed while Raft may read them", freed, 0)
	s.appends.failQueued(s, s.v)
	s.appends.dropQueued()
	same(t, "the error", one[appendReply](t, s).Reason, kerror.NotLeaderOrFollower)
	same(t, "freed buffers", freed, 1)
}

func TestAppenderRefusesByItsView(t *testing.T) {
	for _, c := range []struct {
		change func(*view)
		want   kerror.Code
	}{
		{func(v *view) { v.leading = false }, kerror.NotLeaderOrFollower},
		{func(v *view) { v.diskFull = true }, kerror.KafkaStorageError},
		{func(v *view) { v.adopting = true }, kerror.KafkaStorageError},
		{func(v *view) { v.tooFewInSync = true }, kerror.NotEnoughReplicas},
		{func(v *view) { v.cfg.MaxMessageBytes = 10 }, kerror.MessageTooLarge},
	} {
		s := newScene(t)
		c.change(s.v)
		s.appends.append(s, s.v, s.request(-1, nil))
		same(t, "the error", one[appendReply](t, s).Reason, c.want)
		same(t, "proposals", len(s.proposed), 0)
	}
}

func TestAppenderHoldsBatchesWithoutAcks(t *testing.T) {
	s := newScene(t)
	s.appends.ahead = maxAhead
	s.appends.append(s, s.v, s.request(1, nil))
	same(t, "the error with acks=1", one[appendReply](t, s).Reason, kerror.NotEnoughReplicas)
	first, second := s.request(0, nil), s.request(0, nil)
	s.appends.append(s, s.v, first)
	s.appends.ahead = 0
	s.appends.append(s, s.v, second)
	same(t, "proposals that overtake a held batch", len(s.proposed), 0)
	s.appends.letIn(s, s.v)
	if len(s.proposed) != 2 || &s.proposed[0][0] != &first.Raw[0] || len(s.Mail) > 0 {
		t.Errorf("%d proposals, mail %v", len(s.proposed), s.Mail)
	}
}
