package segmentio

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/node/budget"
	"chronik/wal"
	"chronik/wal/segment"
)

// cleaner returns a Cleaner whose compactors the test plays.
func (p *play) cleaner(segments *segment.Segments, compactors int) *Cleaner {
	c := NewCleaner(p.Node, segments.Reader())().(*Cleaner)
	c.compactors, c.running = make([]*actor.PID, compactors), make([]*compaction, compactors)
	return c
}

func TestCleanerSharesCompactorsAndMemory(t *testing.T) {
	p, segments := newPlay(t)
	huge, medium := segment.CleanSize{Work: 1 << 40, Keys: 1 << 40}, segment.CleanSize{Work: 2 << 30, Keys: 64 << 10}
	for _, memory := range []int64{256 << 20, 64 << 30} {
		p.Node.Budget = budget.Budget{Bytes: memory}
		c := p.cleaner(segments, 3)
		request := func(g wal.GroupID, size segment.CleanSize, internal bool) {
			job := &compaction{size: size, internal: internal}
			job.Job.Group = g
			c.queue = append(c.queue, job)
			c.dispatch(p)
		}
		expect := func(want [3]wal.GroupID) {
			t.Helper()
			var got [3]wal.GroupID
			used := int64(3 * compactorBuffers)
			for i, job := range c.running {
				if job != nil {
					got[i] = job.Job.Group
					used += job.Job.KeyBuffer
				}
			}
			if share := p.Node.Budget.Compaction(); got != want || used > share || used < share*3/4 {
				t.Fatalf("groups %v run in %d of %d bytes, want %v", got, used, share, want)
			}
		}
		request(2, huge, false)
		request(3, huge, false)
		request(2, segment.CleanSize{}, false) // from the replica's next incarnation
		expect([3]wal.GroupID{0, 0, 2})
		request(4, medium, false)
		request(5, segment.CleanSize{}, false)
		request(6, segment.CleanSize{}, false)
		request(7, huge, true)
		expect([3]wal.GroupID{5, 4, 2})
		p.Hand(c, &compactionEnded{group: 5})
		p.Hand(c, &compactionEnded{group: 2})
		expect([3]wal.GroupID{7, 4, 3})
	}
}

// Slow commits lower the rate of compaction, but not below what keeps up with the log's growth.
func TestCleanerAsksToKeepUp(t *testing.T) {
	p, segments := newPlay(t)
	p.Node.Config().CleanerRate = 0
	c := p.cleaner(segments, 2)
	p.Hand(c, &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 64}})
	c.running[1].tail = 0 // the other 12 MiB arrive within a second
	p.now += time.Second
	p.Hand(c, &measureLoad{})
	moved := 0
	for i := range 1000 {
		p.now += 10 * time.Millisecond
		if i < 100 {
			p.Node.Background.Committed(p.now, 100*time.Microsecond, 0)
			continue
		}
		took := 100 * time.Microsecond
		for p.Node.Pace(background.Compaction, 0) == 0 {
			p.Node.Pace(background.Compaction, 1<<20)
			moved++
			took = 3 * time.Millisecond
		}
		p.Node.Background.Committed(p.now, took, 0)
	}
	if rate := moved / 9; rate < 2*12 || rate > 4*12 {
		t.Errorf("compaction gets %d MiB/s", rate)
	}
}

func TestStoppedCompactionKeepsItsParts(t *testing.T) {
	p, segments := newPlay(t)
	c := newCompactor(p.Node, segments.Reader(), nil)
	for p.tell(c, &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 256, Parts: 4}}); c.done == nil; {
		p.tell(c, &cleanOn{})
	}
	p.Hand(NewWriter(p.Node, segments)(), p.Last())
	p.Hand(c, p.Last())
	p.Hand(c, &message.StopCleaning{Group: 2})
	p.tell(c, &cleanOn{})
	res := segments.Result(2)
	_, err := p.Node.Env.FS.Stat("segments/2/" + res.Segments[0].File())
	if m := stage.Sent[message.SegmentsCleaned](p.Stage); m.More || c.job != nil || res.CleanedTo != 64 || err != nil {
		t.Errorf("the replica heard %+v, and has %+v (%v)", m, res, err)
	}
}
