package segmentio

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal/segment"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// TestRemovedSegmentsGoSlowly: segments that a compaction has replaced stay whole for a while, so that reads
// can finish, and are then deleted in pieces.
func TestRemovedSegmentsGoSlowly(t *testing.T) {
	p, segments := newPlay(t)
	p.compact(t, time.Millisecond)
	old, err := p.Node.Env.FS.Open("segments/2/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	w := NewWriter(p.Node, segments)().(*Writer)
	p.tell(w, stage.Sent[message.ReplaceSegments](p.Stage))
	f := newFreer(p.Node, segments.Leaving())().(*freer)
	began, whole := p.now, length(old)
	p.Hand(f, stage.Sent[segmentsLeft](p.Stage))
	if p.rest() < freeAfter || whole < 4<<20 {
		t.Fatalf("%d bytes are left, for %v", whole, p.rest())
	}
	pieces := 0
	for ; f.busy; pieces++ {
		was := length(old)
		if p.tell(f, &freeOn{}); was-length(old) > 2<<20 {
			t.Errorf("%d bytes went at once", was-length(old))
		}
	}
	if length(old) > 2<<20 || pieces < 8 || p.now-began < freeAfter+7*freeEvery {
		t.Errorf("%d bytes are left after %d pieces and %v", length(old), pieces, p.now-began)
	}
}

// TestScarceRoomGoesAtOnce: while the disk is nearly full, removed segments are deleted at once and as a
// whole, so that reads under way can finish. After a shutdown the rest stays on the disk.
func TestScarceRoomGoesAtOnce(t *testing.T) {
	p, segments := newPlay(t)
	disk := p.Node.Env.FS.(*memfs.Mem)
	disk.Capacity = 100 << 20
	old, err := disk.Open("segments/2/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := segments.Append(segment.SegmentAppend{Group: 2, Delete: true}); err != nil {
		t.Fatal(err)
	}
	f := newFreer(p.Node, segments.Leaving())().(*freer)
	p.Hand(f, &segmentsLeft{})
	if p.rest() != freeEvery {
		t.Errorf("it rests for %v", p.rest())
	}
	used := disk.Used()
	if p.tell(f, &freeOn{}); used-disk.Used() < 4<<20 || length(old) < 4<<20 {
		t.Errorf("%d bytes are free, who reads has %d", used-disk.Used(), length(old))
	}
	used = disk.Used()
	p.Hand(f, &message.Shutdown{ReplyTo: message.ReplyTo{PID: p.Self()}})
	if p.tell(f, &freeOn{}); disk.Used() != used || stage.Sent[message.ShutdownReply](p.Stage) == nil {
		t.Error("it goes on after the shutdown")
	}
}

func TestFreerSpeedsUp(t *testing.T) {
	p, segments := newPlay(t)
	if _, err := segments.Append(segment.SegmentAppend{Group: 2, Delete: true}); err != nil {
		t.Fatal(err)
	}
	f := newFreer(p.Node, segments.Leaving())().(*freer)
	p.Hand(f, &segmentsLeft{})
	for _, want := range []time.Duration{freeEvery, time.Millisecond} {
		p.tell(f, &freeOn{})
		if p.rest() != want {
			t.Errorf("it rests for %v, want %v", p.rest(), want)
		}
		p.wait(hurryAfter)
	}
}

func length(f vfs.File) int64 {
	n, _ := f.Size()
	return n
}
