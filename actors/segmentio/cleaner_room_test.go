package segmentio

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal/segment"
	"chronik/wal/vfs/memfs"
)

// TestCleanerLeavesRoom: a compaction that runs out of space leaves most of it to the log. It is tried again
// when there is more space, or after a long time, and logged only once.
func TestCleanerLeavesRoom(t *testing.T) {
	p, segments := newPlay(t)
	disk, told := p.Node.Env.FS.(*memfs.Mem), &bytes.Buffer{}
	p.Node.Env.Log = slog.New(slog.NewTextHandler(told, nil))
	const room = 5 << 20 // the compacted log takes 4 MiB
	disk.Capacity = disk.Used() + room
	cleaner, c := p.cleaner(segments, 2), newCompactor(p.Node, segments.Reader(), nil)
	try := func() (read uint64, least int64) {
		before := c.bytes.Get()
		least, _ = disk.Free("")
		p.tell(cleaner, &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 256, SegmentBytes: 1 << 20, KeyBuffer: 1 << 20}})
		job := stage.Sent[message.CleanSegments](p.Stage)
		if job == nil {
			return 0, least
		}
		job.Job.Parts = 1 // parts would make room for each other
		for p.tell(c, job); c.job != nil && c.done == nil; {
			p.tell(c, &cleanOn{})
			free, _ := disk.Free("")
			least = min(least, free)
		}
		p.Hand(cleaner, p.Last())
		return c.bytes.Get() - before, least
	}
	if _, least := try(); c.done != nil || least < room*3/4 {
		t.Fatalf("it left %d bytes", least)
	}
	if m := stage.Sent[message.SegmentsCleaned](p.Stage); m == nil || m.Done {
		t.Errorf("the replica heard %+v", m)
	}
	p.Hand(cleaner, &measureLoad{})
	if tasks := p.Node.Tasks.List(p.now); len(tasks) != 1 || tasks[0].Behind == "" {
		t.Errorf("the tasks are %+v", tasks)
	}
	p.now += 15 * time.Second
	if read, _ := try(); read > 0 {
		t.Errorf("it read %d bytes again, for nothing", read)
	}
	p.now += time.Hour
	if read, _ := try(); read == 0 || c.done != nil {
		t.Errorf("it was not tried again")
	}
	if n := strings.Count(told.String(), "disk space"); n != 1 {
		t.Errorf("it was told of %d times: %s", n, told)
	}
	disk.Capacity += 64 << 20
	if try(); c.done == nil {
		t.Error("it does not go on once there is room")
	}
}
