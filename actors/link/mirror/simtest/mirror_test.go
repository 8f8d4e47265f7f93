//go:build e2e

package simtest

import (
	"bytes"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestFollowsLogStart(t *testing.T) {
	p := newPair(t, 3, nil)
	for i := range int32(3) {
		p.write(i, "a", "b", "c")
		p.write(i, "d", "e", "f")
	}
	p.trim(1, 4) // inside a batch
	p.trim(2, 6) // empty
	p.link(0)
	p.awaitEqual(0, 1, 2)
	p.trim(0, 3)
	p.awaitEqual(0)
	p.trim(0, 6)
	p.restart(p.target)
	p.restart(p.source)
	for i := range int32(3) {
		p.write(i, "g")
	}
	p.awaitEqual(0, 1, 2)
}

func TestStopsOnTruncation(t *testing.T) {
	for name, c := range map[string]struct {
		sameEpoch bool
		rewritten int
	}{"shorter": {}, "longer": {rewritten: 3}, "shorter in one epoch": {true, 0}, "as long in one epoch": {true, 1}} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, 2, nil)
			p.write(0, "kept")
			node := p.source.Nodes[0]
			old := node.CopyDisk()
			if c.sameEpoch { // the old disk will elect its leader in this epoch again
				p.restart(p.source)
			}
			p.link(0)
			p.write(0, "lost")
			p.awaitEqual(0)
			whole := node.CopyDisk()
			p.source.Separate(p.target)
			node.Crash()
			node.RollBack(old)
			p.restart(p.source)
			for range c.rewritten {
				p.write(0, "other")
			}
			p.source.Net.Heal()
			p.awaitStop("truncated", 2)
			p.write(1, "unaffected")
			p.awaitEqual(1)
			p.RunFor(time.Second)

			node.Crash() // without the evidence, the stop stays
			node.RollBack(whole)
			p.restart(p.source)
			p.restart(p.target)
			p.pause(false)
			p.awaitStop("truncated", 2)
		})
	}
}

func TestStopsOnExpiry(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "a")
	p.link(0)
	p.awaitEqual(0)
	p.pause(true)
	p.write(0, "b", "c", "d")
	p.trim(0, 3)
	p.pause(false)
	p.awaitStop("expired at the source before they were copied: offsets 1 to 2", 1)
	p.restart(p.target)
	p.awaitStop("expired", 1)
	if end := p.reports()[0].SourceEnd; end < 3 {
		t.Errorf("the source's end is %d, before its start", end)
	}
}

func TestEmptyMirrorRemembersExpiry(t *testing.T) {
	p := newPair(t, 1, nil)
	p.link(0)
	p.RunFor(2 * time.Second)
	p.pause(true)
	p.write(0, "a", "b")
	p.trim(0, 1)
	p.pause(false)
	p.awaitStop("expired", 0)
	p.RunFor(time.Second)
	p.restart(p.target)
	p.awaitStop("expired", 0)
}

// TestStopsOnShiftedBatch: no checksum covers the base offset, and this batch fills its response.
func TestStopsOnShiftedBatch(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, string(make([]byte, 70_000)))
	p.fill(1, 5, 10)
	first := p.there.ReadLog("t", 0).Batches[0]
	p.source.Net.OnFrame = func(_, _ int, frame []byte) {
		if i := bytes.Index(frame, first[:64]); i >= 0 {
			frame[i+7] = 2
		}
	}
	p.link(0)
	p.awaitStop("other records than the mirror at offset 2", 3)
}

func TestStopsOnRecreatedTopic(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "a")
	p.link(0)
	p.awaitEqual(0)
	if _, err := p.there.Await("", &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 3000}); err != nil {
		t.Fatal(err)
	}
	p.await("the orphan", func() bool { return p.target.Nodes[0].View().Image().Topics["t"].Mirror.IsOrphan() })
	p.create(1, nil)
	p.write(0, "x", "y")
	p.awaitStop("recreated", 1)
}

func TestStopsOnCorruptBatch(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "intact")
	p.write(0, "victim")
	p.source.Net.OnFrame = func(_, to int, frame []byte) {
		if i := bytes.Index(frame, []byte("victim")); i >= 0 && to == p.target.Nodes[0].ID {
			frame[i]++
		}
	}
	p.link(0)
	p.awaitStop("corrupt batch at offset 1", 1)
	p.source.Net.OnFrame = nil
	p.pause(false)
	p.awaitEqual(0)
}

// Each retry first fetches the intact batch again, which fills its response.
func TestStopsOnCorruptBatchAfterLargeOne(t *testing.T) {
	for name, position := range map[string]int{"base offset": 6, "checksum": 18} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, 1, nil)
			p.write(0, string(make([]byte, 70_000)))
			p.write(0, "victim")
			victim := p.there.ReadLog("t", 0).Batches[1]
			p.source.Net.OnFrame = func(_, _ int, frame []byte) {
				if i := bytes.Index(frame, victim); i >= 0 {
					frame[i+position]++
				}
			}
			p.link(0)
			p.awaitStop("corrupt batch at offset 1", 1)
		})
	}
}

// Kafka answers a fetch that exceeds the quota with a throttle time and no partitions.
func TestReportsStarvingQuota(t *testing.T) {
	p := newPair(t, 1, nil)
	p.link(0)
	p.RunFor(2 * time.Second)
	throttled := &kmsg.FetchResponse{ThrottleMillis: 5000}
	p.onFetch(func(r *kmsg.FetchRequest) { throttled.Version = r.Version })
	p.RunFor(time.Second)
	p.write(0, "first")
	p.awaitEqual(0)
	p.source.Net.Replace = func(frame []byte) []byte {
		if !bytes.Contains(frame, []byte("withheld")) || bytes.Contains(frame, []byte("test")) { // the producer's client id
			return frame
		}
		return throttled.AppendTo(bytes.Clone(frame[:5]))
	}
	p.write(0, "withheld")
	p.await("the report", func() bool { return strings.Contains(p.reports()[0].Problem, "consumer_byte_rate") })
	p.source.Net.Replace = nil
	p.awaitEqual(0)
	if problem := p.reports()[0].Problem; problem != "" {
		t.Errorf("without the quota: %s", problem)
	}
}

func TestFallingBehindCompaction(t *testing.T) {
	p := newPair(t, 1, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "90000"})
	p.write(0, "a")
	p.link(0)
	p.awaitEqual(0)
	miss := func(d time.Duration) {
		p.pause(true)
		for range 4 {
			p.write(0, "b")
			p.RunFor(d / 4)
		}
		p.restart(p.target)
		p.pause(false)
	}
	p.RunFor(130 * time.Second) // idle, not behind
	miss(20 * time.Second)
	p.await("the copy", func() bool { return p.reports()[0].Position.End == 5 })
	miss(100 * time.Second)
	p.awaitStop("delete.retention.ms", 5)
}

func TestLagIsUnknownWithoutSource(t *testing.T) {
	p := newPair(t, 1, nil)
	p.link(0)
	p.RunFor(20 * time.Second)
	if r := p.reports()[0]; r.LagMs != 0 || r.SourceEnd != 0 || r.Problem != "" {
		t.Errorf("an idle mirror: %+v", r)
	}
	p.source.Separate(p.target)
	p.RunFor(20 * time.Second)
	if r := p.reports()[0]; r.LagMs != -1 || r.Problem == "" || r.Stopped {
		t.Errorf("without its source: %+v", r)
	}
}

func TestForwards(t *testing.T) {
	p := newPair(t, 1, nil)
	p.source.SetDistance(p.target, 40*time.Millisecond)
	p.write(0, "direct")
	p.link(0)
	call(p, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"})
	p.awaitEqual(0)
	for offset := int64(1); offset < 5; offset++ {
		began := p.Now
		r := p.produce(p.here, 0, "forwarded")
		if took := p.Now - began; r.ErrorCode != 0 || r.BaseOffset != offset || (offset > 1 && took > 60*time.Millisecond) {
			t.Errorf("offset %d: %+v after %v, want one round trip", offset, r, took)
		}
	}
	p.awaitEqual(0)
	p.source.Nodes[0].Crash()
	if code := kerror.Code(p.produce(p.here, 0, "x").ErrorCode); code != kerror.NotEnoughReplicas && code != kerror.RequestTimedOut {
		t.Errorf("without the source: %v", code)
	}
}

// TestConsumerAheadOfMirror: what a consumer has read at the source is not reported as truncated.
func TestConsumerAheadOfMirror(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "a")
	first := p.lastEpoch()
	p.link(0)
	p.awaitEqual(0)
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", BytesPerSecond: new(int64(1))})
	p.RunFor(2 * time.Second) // fetching the last batch again uses up the rate limit
	p.write(0, "b", "c", "d")
	p.wantEpochEnd("while the mirror lags", first, 4)
	p.restart(p.source)
	p.write(0, "e")
	p.wantEpochEnd("after a leader change at the source", first, 4)
	p.wantEpochEnd("the new epoch", p.lastEpoch(), 5)
	lost := false
	p.source.Net.OnFrame = func(from, _ int, frame []byte) {
		if !lost && from == p.target.Nodes[0].ID && frame[1] == byte(kmsg.OffsetForLeaderEpoch) {
			lost, frame[3] = true, 100 // the source closes the connection at this version
		}
	}
	p.wantEpochEnd("on a connection that was lost unnoticed", first, 4)
	if end := p.reports()[0].Position.End; end != 1 {
		t.Fatalf("the mirror ends at %d", end)
	}
	p.source.Separate(p.target)
	p.wantEpochEnd("without the source", first, math.MaxInt64)
	p.pause(true)
	p.wantEpochEnd("during a pause", p.lastEpoch(), math.MaxInt64)
}

func (p *pair) lastEpoch() kafka.LeaderEpoch {
	batches := p.there.ReadLog("t", 0).Batches
	h, _ := batch.ParseHeader(batches[len(batches)-1])
	return h.LeaderEpoch
}

func (p *pair) epochEnd(epoch kafka.LeaderEpoch) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	p.t.Helper()
	r, err := p.here.Await("", &kmsg.OffsetForLeaderEpochRequest{Version: 3, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: int32(epoch)}}}}})
	if err != nil {
		p.t.Fatal(err)
	}
	return r.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
}

func (p *pair) wantEpochEnd(when string, epoch kafka.LeaderEpoch, want int64) {
	p.t.Helper()
	if got := p.epochEnd(epoch); got.ErrorCode != 0 || got.EndOffset != want || got.LeaderEpoch != int32(epoch) {
		p.t.Errorf("%s: %+v, want the end %d", when, got, want)
	}
}

// TestGapNeedsConsent: a topic that is no longer compacted has a gap that nothing tells from a corrupt segment.
func TestGapNeedsConsent(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "skipped")
	p.write(0, "kept")
	skipped := p.there.ReadLog("t", 0).Batches[0]
	var version int16
	p.onFetch(func(r *kmsg.FetchRequest) { version = r.Version })
	p.source.Net.Replace = func(frame []byte) []byte {
		resp := &kmsg.FetchResponse{Version: version}
		if !bytes.Contains(frame, skipped) || resp.ReadFrom(frame[5:]) != nil {
			return frame
		}
		x := &resp.Topics[0].Partitions[0]
		x.RecordBatches = x.RecordBatches[len(skipped):]
		return resp.AppendTo(bytes.Clone(frame[:5]))
	}
	p.linkAsKafka()
	p.awaitStop("not compacted: offsets 0 to 0", 0)
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", AcceptGaps: new("other")})
	p.RunFor(5 * time.Second)
	p.awaitStop("not compacted", 0)
	p.pause(true)
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", AcceptGaps: new("t")})
	p.restart(p.target)
	p.pause(false)
	p.await("the copy", func() bool { return p.reports()[0].Position.End == 2 })
	p.source.Net.Replace = nil
	if got, want := p.here.ReadLog("t", 0).Batches, p.there.ReadLog("t", 0).Batches[1:]; !reflect.DeepEqual(got, want) || p.reports()[0].Problem != "" {
		t.Errorf("the mirror has %q, want %q: %+v", got, want, p.reports())
	}
}

// TestStopsOnMissingRecords: the replica reports that it has skipped offsets, which only matters while the source has them.
func TestStopsOnMissingRecords(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "a", "b", "c")
	p.trim(0, 1)
	p.link(0)
	p.awaitEqual(0)
	missingBefore := func(offset kafka.Offset) {
		r, node := p.reports()[0], p.target.Nodes[0].Handle.Node
		r.Position.MissingBefore = offset
		node.Runtime.System.Root.Send(node.Mirrors, &message.MirrorLeads{Group: r.Group, Epoch: r.Epoch, Leading: true, Position: r.Position})
		p.RunFor(5 * time.Second)
	}
	missingBefore(1)
	if r := p.reports()[0]; r.Problem != "" {
		t.Errorf("only expired offsets are missing: %+v", r)
	}
	missingBefore(2)
	p.awaitStop("lost tiered records that the source still has, between offsets 1 and 1", 3)
}
