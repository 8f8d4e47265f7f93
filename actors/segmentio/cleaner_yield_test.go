package segmentio

import (
	"fmt"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs/memfs"
)

// play is a stage on which time passes while an actor pauses.
type play struct {
	*stage.Stage
	now time.Duration
}

func (p *play) Monotonic() time.Duration { return p.now }

// rest returns how long the actor still pauses.
func (p *play) rest() (d time.Duration) {
	for _, x := range p.Pauses {
		d += x
	}
	return d
}

// wait lets time pass.
func (p *play) wait(d time.Duration) {
	p.now += d
	p.Pauses = []time.Duration{max(0, p.rest()-d)}
}

// tell makes an actor receive a message after its pause.
func (p *play) tell(a actor.Actor, m any) {
	p.now += p.rest()
	p.Pauses = nil
	p.Hand(a, m)
}

// newPlay returns one for a node whose disk has a log of 16 MiB in four segments.
func newPlay(t *testing.T) (*play, *segment.Segments) {
	t.Helper()
	disk := memfs.NewMem()
	segments, err := segment.OpenSegments(disk, "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	a := segment.SegmentAppend{Group: 2, Name: "t-0", Checkpoint: []byte("x")}
	for i := range int64(256) {
		b := batch.Build(batch.Params{}, []batch.Record{{Key: fmt.Append(nil, i%64), Value: make([]byte, 64<<10)}})
		batch.Stamp(b, kafka.Offset(i), 1)
		a.Entries = append(a.Entries, segment.SegmentEntry{Entry: wal.Entry{Index: wal.Index(i + 1), Term: 1, Data: b}, BaseOffset: i, LastOffset: i, Roll: i%64 == 63})
	}
	if _, err := segments.Append(a); err != nil {
		t.Fatal(err)
	}
	p := &play{Stage: stage.New(t, 2), now: time.Hour}
	cfg := *config.Default()
	cfg.CleanerRate = 32 << 20
	p.Node.Metrics, p.Node.Config = metrics.NewSet(), func() *config.Broker { return &cfg }
	p.Node.Env.Clock, p.Node.Env.FS, p.Node.Env.Fatal = p, disk, func(text string) { t.Fatal(text) }
	return p, segments
}

// compact runs a compaction beside a log whose commits take a given time. It returns how long the compaction
// took, and the size of its last piece.
func (p *play) compact(t *testing.T, commits time.Duration) (took time.Duration, piece uint64) {
	for range 30 { // the baseline
		p.wait(pulse)
		p.Node.Background.Committed(p.now, time.Millisecond, 0)
	}
	c := newCompactor(p.Node, stoppedReader(t, p.Node.Env.FS), nil)
	p.tell(c, &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 256, SegmentBytes: 4 << 20, KeyBuffer: 1 << 20}})
	began, heard := p.now, p.now
	for c.done == nil {
		for ; heard+pulse <= p.now+p.rest(); heard += pulse {
			p.wait(heard + pulse - p.now)
			p.Node.Background.Committed(p.now, commits, 0)
		}
		before := c.bytes.Get()
		p.tell(c, &cleanOn{})
		if n := c.bytes.Get() - before; c.done == nil {
			piece = n
		}
	}
	return p.now - began, piece
}

// pulse is how often the log commits.
const pulse = 50 * time.Millisecond

// TestCleanerYields: a compaction runs at its full rate while the log is not affected. If commits take long,
// it takes smaller pieces more slowly, but finishes.
func TestCleanerYields(t *testing.T) {
	p, _ := newPlay(t)
	quick, _ := p.compact(t, time.Millisecond)
	if quick < 800*time.Millisecond || quick > 1700*time.Millisecond { // reads twice, writes a quarter, and pauses to measure
		t.Errorf("36 MiB took %v", quick)
	}
	p, _ = newPlay(t)
	long, piece := p.compact(t, 50*time.Millisecond)
	if long < 3*quick || long > 12*time.Second {
		t.Errorf("beside a log that minds it took %v, and %v beside one that does not", long, quick)
	}
	if piece > 3*background.MinPiece {
		t.Errorf("%d bytes at a time", piece)
	}
}

// TestCleanerRests: the pause after the last piece of a log applies to the next log as well.
func TestCleanerRests(t *testing.T) {
	p, _ := newPlay(t)
	c := newCompactor(p.Node, stoppedReader(t, p.Node.Env.FS), nil)
	job := &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 64, SegmentBytes: 4 << 20, KeyBuffer: 1 << 20}}
	p.tell(c, job)
	p.tell(c, &cleanOn{})
	for c.done == nil {
		p.tell(c, &cleanOn{})
	}
	pause := p.Node.Pace(background.Compaction, 32<<20)
	p.Hand(c, &message.SegmentsReplaced{OK: true})
	if p.Hand(c, job); p.rest() != pause || pause == 0 {
		t.Errorf("the next log begins after %v", p.rest())
	}
}

// TestCleanerFailed: damage is reported, unless the file was removed while it was read.
func TestCleanerFailed(t *testing.T) {
	for file, want := range map[string]bool{"segments/2/manifest": true, "segments/2/gone": false} {
		p, _ := newPlay(t)
		c := newCompactor(p.Node, stoppedReader(t, p.Node.Env.FS), nil)
		p.Hand(c, &message.CleanSegments{Job: segment.CleanJob{Group: 2}})
		c.failed(p, &wal.CorruptionError{File: file})
		if got := stage.Sent[message.SegmentDamaged](p.Stage) != nil; got != want {
			t.Errorf("%s is reported: %v", file, got)
		}
	}
}
