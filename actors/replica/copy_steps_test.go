package replica

import (
	"slices"
	"testing"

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
	return &copying{o: &kept{Node: s.Node, FlushBytes: 1}, from: 2, pos: to.Last, last: to, raw: to.encode(), next: 1,
		done: func(bool) {}}, s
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
		if a := c.chunk(m, false).write.Append; a.Hold != (i < 3) || slices.Equal(a.Checkpoint, c.raw) == a.Hold {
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
		if step := k.resume(3, c.last, c.raw, nil, nil); !step.ask || k.next != 2 || k.offset != 1 || k.gone != 0 {
			t.Errorf("%+v from %+v", step, k)
		}
	}
	note[0]++
	if !takeUpCopy(c.o, stored, 0).resume(3, c.last, c.raw, nil, nil).write.Append.Revert {
		t.Error("a copy by a newer version is continued")
	}
}
