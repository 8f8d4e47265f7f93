package corruption

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

// fixture is one of three voters, with a segment whose only batch is entry 7.
type fixture struct {
	*stage.Stage
	*Tracker
	view  View
	seg   *segment.SegmentInfo
	entry segment.SegmentEntry
}

func newFixture(t *testing.T) *fixture {
	raw := batch.Build(batch.Params{}, []batch.Record{{Value: []byte("v")}})
	f := &fixture{Stage: stage.New(t, 2), entry: segment.SegmentEntry{Entry: wal.Entry{Index: 7, Data: raw}}}
	f.Peers(2, 3)
	f.Tracker = New(Options{Node: f.Node, Group: 2, Name: "t-0", Tokens: new(uint64)})
	f.view = View{FlushedTo: 7, Others: []wal.ReplicaID{2, 3}, Voters: 3,
		Segments: []segment.SegmentInfo{{NextOffset: 1, Rows: 1, Aborted: 1, Bytes: int64(len(raw)), Sealed: true}}}
	f.seg = &f.view.Segments[0]
	return f
}

func (f *fixture) damage(file string) (renew bool) {
	return f.Damaged(f, f.view, &wal.CorruptionError{File: file}) && f.Start(f, f.view)
}

func (f *fixture) reported() bool { return len(f.Node.Health.Conditions.Of(health.DataCorrupt)) > 0 }

func TestRepairWritesOnlyWhatVerifies(t *testing.T) {
	for name, change := range map[string]func(*segment.SegmentEntry){
		"intact":      func(*segment.SegmentEntry) {},
		"flipped":     func(e *segment.SegmentEntry) { e.Data[len(e.Data)-1]++ },
		"other index": func(e *segment.SegmentEntry) { e.Index++ },
		"no batch":    func(e *segment.SegmentEntry) { e.BaseOffset = -1 },
	} {
		f := newFixture(t)
		f.damage(f.seg.File())
		change(&f.entry)
		chunk := &message.SegmentChunk{Token: stage.Sent[message.SegmentRequest](f.Stage).Token}
		chunk.Copied.Entries = []segment.SegmentEntry{f.entry}
		f.Chunk(f, f.view, chunk)
		write := stage.Sent[message.MendSegment](f.Stage)
		if write != nil {
			f.Mended(f, &message.SegmentMended{Token: write.Token})
		}
		if intact := name == "intact"; (write != nil) != intact || f.reported() == intact {
			t.Errorf("%s: wrote %v, reported %v", name, write, f.reported())
		}
	}
}

func TestRepairWaitsForACopyAndChangesPeers(t *testing.T) {
	f := newFixture(t)
	f.view.Copying = true
	f.damage(f.seg.File())
	if len(f.Mail) > 0 {
		t.Fatalf("sent %v during a copy", f.Mail)
	}
	f.view.Copying = false
	f.Start(f, f.view)
	silent := f.running.from
	f.Passed += responseTimeout + 1
	f.Tick(f.Now())
	f.Start(f, f.view)
	if f.running.from == silent {
		t.Error("the silent peer is still awaited")
	}
}

func TestOnlyAMajorityTakesASegmentOutOfService(t *testing.T) {
	for crcs, want := range map[[2]uint32]bool{{1, 1}: false, {1, 2}: false, {2, 3}: false, {2, 2}: true} {
		f := newFixture(t)
		f.Compare(f, f.view, &message.SegmentScrubbed{Segment: *f.seg, Digest: 1})
		for i, crc := range crcs {
			f.Chunk(f, f.view, &message.SegmentChunk{Token: uint64(i + 1), Digest: &segment.Digest{Rows: 1, CRC: crc}})
		}
		f.Sound(0, 0) // verifying again proves nothing
		if f.OutOfService(f.seg) != want || f.Unused() == want {
			t.Errorf("checksums %v: out of service %v, unused %v", crcs, f.OutOfService(f.seg), f.Unused())
		}
	}
}

func TestCompactedSegmentNeedsARenewal(t *testing.T) {
	f := newFixture(t)
	f.seg.Compacted = true
	if !f.damage(f.seg.File()) {
		t.Fatal("no renewal")
	}
	f.RenewNotBefore(f.Now().Add(2 * time.Minute))
	for _, want := range []bool{false, true} {
		f.Passed += time.Minute
		if got := f.Start(f, f.view); got != want {
			t.Errorf("renewal after %v: %v", f.Passed, got)
		}
	}
}

func TestFailedIndexIsReportedUntilItsSegmentGoes(t *testing.T) {
	f := newFixture(t)
	f.damage(f.seg.TxnFile())
	f.damage(f.seg.TxnFile())
	f.IndexRestored(&message.IndexRestored{Txns: true, Why: "no room"})
	f.ForgetRemoved(f.view.Segments)
	if len(f.Mail) != 1 || !f.reported() {
		t.Fatalf("%d requests, reported %v", len(f.Mail), f.reported())
	}
	f.ForgetRemoved(nil)
	if f.reported() || !f.Unused() {
		t.Error("the condition outlives its segment")
	}
}
