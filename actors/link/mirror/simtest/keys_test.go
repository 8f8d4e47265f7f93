//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/batch"
)

// cleanedDuringFirstCopy returns a pair whose mirror has copied a record of key a, but not what replaces it: the source
// has then compacted that record away, and any tombstone too. The link is about to catch up.
func cleanedDuringFirstCopy(t *testing.T, replacement string) *pair {
	p := newPair(t, 1, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "1000",
		"segment.ms": "1000"})
	p.write(0, "a1")
	p.write(0, "a2")
	p.write(0, replacement)
	p.link(1)
	p.await("the first batch", func() bool { return len(p.reports()) == 1 && p.reports()[0].Position.End == 1 })
	p.pause(true)
	p.await("the compaction", func() bool {
		p.write(0, "b1")
		p.RunFor(4 * time.Second)
		h, _ := batch.ParseHeader(p.there.ReadLog("t", 0).Batches[0])
		return h.BaseOffset > 2 || (h.BaseOffset == 2 && replacement != "a-")
	})
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", BytesPerSecond: new(int64(0)), Paused: new(false)})
	return p
}

func (p *pair) keys() *message.MirrorKeys {
	if r := p.reports(); len(r) > 0 {
		return r[0].Keys
	}
	return &message.MirrorKeys{}
}

func (p *pair) doubted() (n int) {
	for _, r := range p.reports() {
		if r.Keys != nil {
			n++
		}
	}
	return n
}

func isComparison(frame []byte) bool {
	return len(frame) > 30 && frame[1] == byte(kmsg.Fetch) && strings.HasPrefix(string(frame[10:]), "chronik-link-verify")
}

// failComparisons makes the source's responses to them useless, and leaves the copying alone.
func (p *pair) failComparisons() {
	p.source.Net.OnFrame = func(_, _ int, frame []byte) {
		if isComparison(frame) {
			frame[3] = 100 // the version
		}
	}
}

func TestDeletedKeyIsFound(t *testing.T) {
	p := cleanedDuringFirstCopy(t, "a-")
	found := func() bool {
		return p.keys() != nil && strings.Contains(p.keys().Difference, "offset 0 is the newest of its key only in the mirror")
	}
	p.await("the difference", found)
	p.restart(p.target)
	p.await("the difference, by the next leader", found)

	p.write(0, "a-")
	p.pause(false)
	p.awaitEqualKeys()
}

func TestDoubtOutlastsLeaders(t *testing.T) {
	p := cleanedDuringFirstCopy(t, "a3")
	p.failComparisons()
	failed := func() bool { return p.keys() != nil && strings.Contains(p.keys().Error, "cannot read the source") }
	p.await("the failure", failed)
	p.restart(p.target)
	p.await("the failure, at the next leader", failed)

	p.source.Net.OnFrame = nil
	p.awaitEqualKeys()
	p.RunFor(time.Second)
	p.failComparisons()
	p.restart(p.target)
	if keys := p.keys(); keys != nil {
		t.Errorf("the next leader compares again: %+v", keys)
	}
}

func TestMirrorWithoutGapsIsNotCompared(t *testing.T) {
	p := newPair(t, 1, map[string]string{"cleanup.policy": "compact"})
	p.failComparisons()
	p.fill(1, 3, 40_000)
	p.linkAsKafka()
	p.awaitEqual(0)
	p.restart(p.target)
	if keys := p.keys(); keys != nil {
		t.Errorf("%+v", keys)
	}
}

// Each side has compacted what the other has not, in many segments and partitions.
func TestComparesSegments(t *testing.T) {
	const partitions = 3
	p := newPair(t, partitions, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "1000"})
	fill := func() {
		for round := range 20 {
			for i := range int32(partitions) {
				p.write(i, string(rune('a'+round))+strings.Repeat("x", 10_000), "z1", "y-")
			}
			p.RunFor(2 * time.Second)
		}
	}
	fill()
	p.failComparisons()
	p.link(0)
	fill()
	p.RunFor(6 * time.Minute) // until the mirror compacts
	p.restart(p.target)
	if n := p.doubted(); n != partitions {
		t.Fatalf("%d partitions are doubted", n)
	}
	p.source.Net.OnFrame = nil
	p.await("equal keys", func() bool { return p.doubted() == 0 })
}
