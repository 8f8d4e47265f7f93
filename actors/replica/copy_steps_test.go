package replica

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// newCopy returns a copy of entries 1 to 3, of one record each, from replica 2.
func newCopy(t *testing.T) (*copying, *stage.Stage) {
	s := stage.New(t, 2)
	s.Peers(2)
	to := &checkpoint{State: &state{NextOffset: 3}, Last: wal.Position{Index: 3, Term: 1}}
	return &copying{o: &kept{Node: s.Node, FlushBytes: 1}, from: 2, pos: to.Last, last: to, next: 1,
		admitted: true, turn: turn{state: hasTurn, room: copyBytes}, done: func(bool) {}}, s
}

// answer has the copy send a request, and returns a response with one entry.
func answer(c *copying, s *stage.Stage, index wal.Index) *message.SegmentChunk {
	c.request(s)
	raw, offset := batch.Build(batch.Params{}, []batch.Record{{}}), int64(index-1)
	batch.Stamp(raw, kafka.Offset(offset), 1)
	m := &message.SegmentChunk{Token: c.token}
	m.Copied.Entries = []segment.SegmentEntry{
		{Entry: wal.Entry{Index: index, Term: 1, Data: raw}, BaseOffset: offset, LastOffset: offset}}
	return m
}

func TestCopyingHoldsAllButTheLastWrite(t *testing.T) {
	c, s := newCopy(t)
	for i := wal.Index(1); i <= 3; i++ {
		m := answer(c, s, i)
		if a := c.chunk(m, false).write.Append; a.Hold != (i < 3) || slices.Equal(a.Checkpoint, c.last.encode()) == a.Hold {
			t.Errorf("entry %d: %+v", i, a)
		}
		if step := c.chunk(m, false); step != (copyStep{}) {
			t.Errorf("a repeated response: %+v", step)
		}
	}
}

func TestCopyingRevertsOnlyWhatItWrote(t *testing.T) {
	c, s := newCopy(t)
	if step := c.chunk(answer(c, s, 2), false); !step.fail {
		t.Errorf("a wrong first entry: %+v", step)
	}
	c, s = newCopy(t)
	c.chunk(answer(c, s, 1), false)
	m := answer(c, s, 2)
	m.Copied.Entries[0].Data[batch.HeaderSize]++
	if !c.chunk(m, false).write.Append.Revert {
		t.Error("a corrupt batch is written")
	}
}

func TestCopyingLeavesNoGapInATieredLog(t *testing.T) {
	for _, uploads := range []bool{false, true} {
		c, s := newCopy(t)
		m := answer(c, s, 1)
		m.Copied.Entries = nil
		m.Copied.First = 3
		m.Copied.FirstOffset = 2
		if step := c.chunk(m, uploads); step.fail != uploads || (!uploads && !step.write.Append.Restart) {
			t.Errorf("uploads=%v: %+v", uploads, step)
		}
	}
}

func TestCopyingResumesWithTheNextLeader(t *testing.T) {
	c, s := newCopy(t)
	note := c.chunk(answer(c, s, 1), false).write.Append.Checkpoint
	c.gone = 9
	c.request(s)
	if step := c.tick(s.Now(), 0, 3, false); !step.pause {
		t.Fatalf("after an election: %+v", step)
	}
	c.suspend(s.Now(), 0)
	stored := &segment.SegmentState{Last: wal.Position{Index: 1}, NextOffset: 1, Checkpoint: note}
	for _, k := range []*copying{c, takeUpCopy(c.o, stored, 0)} {
		if step := k.resume(3, 2, c.last, nil, nil); !step.ask || k.next != 2 || k.offset != 1 || k.gone != 0 {
			t.Errorf("%+v from %+v", step, k)
		}
	}
	note[0]++
	if !takeUpCopy(c.o, stored, 0).resume(3, 2, c.last, nil, nil).write.Append.Revert {
		t.Error("a copy by a newer version is continued")
	}
}

// pausedCopy returns a copy that has stored one record of epoch 1, and the same after a restart.
func pausedCopy(t *testing.T) ([]*copying, *stage.Stage) {
	c, s := newCopy(t)
	c.last.State.Epochs = []epochStart{{Epoch: 1}}
	c.history, c.gone = c.last.State, 9
	note := c.chunk(answer(c, s, 1), false).write.Append.Checkpoint
	c.suspend(s.Now(), 0)
	stored := &segment.SegmentState{Last: wal.Position{Index: 1}, NextOffset: 1, Checkpoint: note}
	return []*copying{c, takeUpCopy(c.o, stored, 0)}, s
}

func TestCopyingDoesNotContinueAnotherHistory(t *testing.T) {
	copies, _ := pausedCopy(t)
	other := &checkpoint{State: &state{NextOffset: 3, Epochs: []epochStart{{Epoch: 2}}}, Last: wal.Position{Index: 3, Term: 2}}
	for _, c := range copies {
		if step := c.resume(3, 2, other, nil, nil); step.write == nil || !step.write.Append.Revert {
			t.Errorf("%+v", step)
		}
	}
}

func TestCopyingRemembersRemovedTombstonesWithinATerm(t *testing.T) {
	for term, want := range []wal.Index{9, 0} {
		copies, _ := pausedCopy(t)
		for _, c := range copies {
			c.resume(2, wal.Term(term), copies[0].last, nil, nil)
			if c.gone != want {
				t.Errorf("term %d: GoneTo is %d", term, c.gone)
			}
		}
	}
}

func TestCopyingIsGivenUpOnlyUnderALeader(t *testing.T) {
	copies, s := pausedCopy(t)
	later := s.Now().Add(24 * time.Hour)
	for _, c := range copies {
		if c.tick(later, 0, 0, false).write != nil || c.tick(later.Add(time.Minute), 0, 2, false).write != nil {
			t.Error("the time without a leader counts")
		}
		if c.tick(later.Add(2*longPause), 0, 2, false).write == nil {
			t.Error("a copy that its leader does not resume is kept")
		}
	}
}

func TestCopyingAsksALaggingLeaderToFlushOnce(t *testing.T) {
	copies, s := pausedCopy(t)
	c, old := copies[0], &checkpoint{State: newState()}
	c.copied = 1 << 40
	if !c.awaitsFlush(2, old) {
		t.Fatal("a terabyte is discarded")
	}
	c.requestFlush(s, 2)
	if c.awaitsFlush(2, old) || s.Last().(*message.SegmentRequest).UpTo != c.next {
		t.Errorf("after %+v", s.Last())
	}
}

func TestCopyingTimesOutOnlyWhenNothingMoves(t *testing.T) {
	c, s := newCopy(t)
	c.request(s)
	s.Passed += time.Minute
	if c.checkTimeout(time.Second).ask || !c.checkTimeout(time.Minute).ask || c.turn.state != yieldsTurn {
		t.Errorf("%+v", c)
	}
}

func TestCopyingTellsTheQueueOfAFailure(t *testing.T) {
	c, s := newCopy(t)
	c.chunk(answer(c, s, 2), false)
	c.leaveQueue(s, false, 0)
	if m := stage.Sent[message.CopyStops](s); !m.Failed {
		t.Errorf("%+v", m)
	}
}

func TestCopyingEstimatesEachSegment(t *testing.T) {
	all := []segment.SegmentInfo{{NextOffset: 1e9, Bytes: 10e6, Compacted: true},
		{Base: 1e9, NextOffset: 1e9 + 1e6, Bytes: 500e6}}
	for offset, want := range map[int64]int64{1e9 - 1000: 510e6, 1e9: 500e6, 1e9 + 5e5: 250e6, 1e9 + 1e6: 0} {
		if got := bytesFrom(all, offset); got != want {
			t.Errorf("from offset %d: %d bytes, want %d", offset, got, want)
		}
	}
}
